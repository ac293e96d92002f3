/** Reads etcd from k3s and RKE2, which write its configuration file at each start. */
import { isThere } from '../../bytes/disk/directory.ts';
import type { Host } from '../host.ts';
import type { Root } from '../root.ts';
import { readLaunch } from '../settings/launch.ts';
import { readPodProgram } from './static-pod.ts';

export const RANCHER_UNITS = { k3s: 'k3s', rke2: 'rke2-server' } as const;
export type RancherKind = keyof typeof RANCHER_UNITS;

export const rancherServerDirectory = (kind: string): string => `/var/lib/rancher/${kind}/server`;

/** Returns the servers that keep their data in etcd. The directory `tls/etcd` also exists with SQLite. */
export function readRancherServers(root: Root): Host[] {
  const kinds = Object.keys(RANCHER_UNITS) as RancherKind[];
  return kinds
    .filter((kind) => root.read(`${rancherServerDirectory(kind)}/db/etcd/config`) !== undefined)
    .map((kind) => hostOf(root, kind));
}

function hostOf(root: Root, kind: RancherKind): Host {
  const server = rancherServerDirectory(kind);
  const config = `${server}/db/etcd/config`;
  const pod = readPodProgram(root.read(`${server}/../agent/pod-manifests/etcd.yaml`) ?? '', 'etcd', root);
  const { version, account } = typeof pod === 'string' ? {} : pod;
  const [caFile, certFile, keyFile] = ['server-ca.crt', 'client.crt', 'client.key'].map((name) =>
    root.resolve(`${server}/tls/etcd/${name}`),
  ) as [string, string, string];
  const unit = RANCHER_UNITS[kind];
  // The unit of RKE2 leaves the pod of etcd running.
  const stop = [`systemctl stop ${unit}`, ...(kind === 'rke2' ? ['rke2-killall.sh'] : [])];
  return {
    kind,
    root,
    source: root.resolve(config),
    settings: readLaunch({ args: ['--config-file', config], environment: {} }, (file) => root.resolve(file)),
    view: { root, workingDirectory: server, mounts: [] },
    version,
    account,
    clients: isThere(certFile) ? [{ isApiServer: true, caFile, certFile, keyFile }] : [],
    service: { stop, start: [`systemctl start ${unit}`], files: [] },
    log: kind === 'rke2' ? { podDirectory: root.resolve('/var/log/pods') } : { unit },
  };
}
