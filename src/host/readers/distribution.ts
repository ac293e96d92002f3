/** Reads the data of distributions whose settings only a running etcd shows. */
import { isThere } from '../../base/fs/directory.ts';
import { ToolError } from '../../errors.ts';
import { type Host, listDataDirs } from '../host.ts';
import type { Root } from '../root.ts';
import { readLaunch } from '../settings/launch.ts';
import { type RancherKind, rancherServerDirectory } from './rancher.ts';

interface Distribution {
  name: string;
  /** A path that shows the distribution. */
  marker: string;
  /** Makes the marker relative to the directory `server` of k3s or RKE2, which their settings can move. */
  rancher?: RancherKind;
  /** The data directory, or a folder above it. */
  data?: string;
  /** Its own tools. They must work while etcd is down. */
  hint: string;
}

const DISTRIBUTIONS: readonly Distribution[] = [
  {
    name: 'OpenShift',
    marker: '/etc/kubernetes/manifests/etcd-pod.yaml',
    data: '/var/lib/etcd',
    hint: 'read /var/log/pods/openshift-etcd_*, and use cluster-restore.sh for a restore',
  },
  {
    name: 'k0s',
    marker: '/var/lib/k0s',
    data: '/var/lib/k0s/etcd',
    hint: 'use journalctl -u k0scontroller, and k0s restore for a restore',
  },
  {
    name: 'Canonical Kubernetes',
    marker: '/var/snap/k8s/common/var/lib/etcd',
    data: '/var/snap/k8s/common/var/lib/etcd',
    hint: 'use snap logs k8s.etcd',
  },
  {
    name: 'Talos',
    marker: '/system/secrets/etcd',
    data: '/var/lib/etcd',
    hint: 'use talosctl logs etcd, and talosctl bootstrap --recover-from for a restore',
  },
  {
    name: 'the etcd image of Bitnami',
    marker: '/opt/bitnami/etcd',
    data: '/bitnami/etcd',
    hint: 'read the log of the container, and use ETCD_START_FROM_SNAPSHOT for a restore',
  },
  {
    name: 'k3s with SQLite, not etcd',
    marker: 'db/state.db',
    rancher: 'k3s',
    hint: 'use journalctl -u k3s',
  },
  {
    name: 'k3s without a configuration of etcd',
    marker: '.',
    rancher: 'k3s',
    hint: 'use journalctl -u k3s; a server that joins another one gets its data at its next start',
  },
  {
    name: 'RKE2 without a configuration of etcd',
    marker: '.',
    rancher: 'rke2',
    hint: 'use journalctl -u rke2-server; a server that joins another one gets its data at its next start',
  },
];

const listInstalled = (root: Root): Distribution[] =>
  DISTRIBUTIONS.filter(({ marker, rancher }) =>
    isThere(root.resolve(rancher ? `${rancherServerDirectory(root, rancher)}/${marker}` : marker)),
  );

/** Returns the error `host.none` with the tools of the host's distribution. Throws `io.` errors. */
export function findOtherInstallation(root: Root): ToolError | undefined {
  const [other] = listInstalled(root);
  return other && new ToolError('host.none', `this host runs ${other.name}`, { hint: other.hint });
}

/** Returns an installation for each data directory of a distribution. Throws `io.` errors. */
export function readDistributions(root: Root): Host[] {
  const view = { root, workingDirectory: '/', mounts: [] };
  return listInstalled(root).flatMap(({ name, data, hint }) =>
    (data === undefined ? [] : listDataDirs(view, data)).map((dataDir) => ({
      kind: 'distribution',
      root,
      source: name,
      settings: readLaunch({ args: [`--data-dir=${dataDir}`], environment: {} }, (file) => file),
      view,
      version: undefined,
      account: undefined,
      clients: [],
      service: undefined,
      unmanaged: `${name} manages it`,
      log: undefined,
      dataOnlyHint: hint,
    })),
  );
}
