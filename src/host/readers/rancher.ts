/** Reads etcd from k3s and RKE2, which write its configuration file at each start. */
import { posix } from 'node:path';
import { isThere } from '../../bytes/disk/directory.ts';
import { parseYaml } from '../../format/yaml.ts';
import type { Host } from '../host.ts';
import type { Root } from '../root.ts';
import { readLaunch } from '../settings/launch.ts';
import { readPodProgram } from './static-pod.ts';
import { readUnitCommand } from './unit.ts';

export const RANCHER_UNITS = { k3s: 'k3s', rke2: 'rke2-server' } as const;
export type RancherKind = keyof typeof RANCHER_UNITS;

/** A setting of k3s or RKE2, and the file on this machine that has it. */
interface RancherSetting {
  text: string;
  source: string;
}

/** Returns a setting from the flags of the unit, or else from the last configuration file that has it. */
export function readRancherSetting(
  root: Root,
  kind: RancherKind,
  flags: readonly [name: string, letter: string],
): RancherSetting | undefined {
  const [name, letter] = flags;
  const unit = readUnitCommand(root, `${RANCHER_UNITS[kind]}.service`);
  const words = unit?.words.flatMap((word) => (word.startsWith('-') ? word.split(/=(.*)/s, 2) : word)) ?? [];
  const at = words.findLastIndex((word) => word === `--${name}` || word === `-${letter}`);
  const given = at < 0 ? undefined : words[at + 1];
  if (given) return { text: given, source: unit!.source };
  const config = `/etc/rancher/${kind}/config.yaml`;
  const dropIns = root.list(`${config}.d`).filter((file) => /\.ya?ml$/.test(file));
  const found = [config, ...dropIns.map((file) => `${config}.d/${file}`)].flatMap((path) => {
    const text = valueIn(root.read(path), name);
    return text ? { text, source: root.resolve(path) } : [];
  });
  return found.at(-1);
}

/** Returns undefined for an invalid file, because the error of the parser would quote it. */
function valueIn(config: string | undefined, name: string): string | undefined {
  try {
    const value =
      config && (parseYaml(config, { logLevel: 'error' }) as Record<string, unknown> | null)?.[name];
    return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the path on the host of the directory with the data and the certificates. */
export function rancherServerDirectory(root: Root, kind: RancherKind): string {
  const dataDir = readRancherSetting(root, kind, ['data-dir', 'd'])?.text ?? `/var/lib/rancher/${kind}`;
  return posix.resolve('/', dataDir, 'server');
}

/** Returns the servers that keep their data in etcd. The directory `tls/etcd` also exists with SQLite. */
export function readRancherServers(root: Root): Host[] {
  const kinds = Object.keys(RANCHER_UNITS) as RancherKind[];
  return kinds
    .filter((kind) => root.read(`${rancherServerDirectory(root, kind)}/db/etcd/config`) !== undefined)
    .map((kind) => hostOf(root, kind));
}

function hostOf(root: Root, kind: RancherKind): Host {
  const server = rancherServerDirectory(root, kind);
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
