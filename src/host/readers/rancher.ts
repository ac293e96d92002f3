/** Reads etcd from k3s and RKE2, which write its configuration file at each start. */
import { posix } from 'node:path';
import { isThere, resolveLinks } from '../../base/fs/directory.ts';
import { isLoopbackUrl } from '../../format/urls.ts';
import { parseGoYaml } from '../../format/yaml.ts';
import { dialUrlOf } from '../certificates.ts';
import type { Host, ServiceControl } from '../host.ts';
import { findMissingMount } from '../mounts.ts';
import { listOpenFiles, listPids, readProcessFile } from '../processes.ts';
import type { Root } from '../root.ts';
import { type EtcdSettings, readLaunch, settingList } from '../settings/launch.ts';
import { readPodProgram } from './static-pod.ts';
import { readUnitCommand } from './unit.ts';
import { expandWords } from './unit-syntax.ts';

export const RANCHER_UNITS = { k3s: 'k3s', rke2: 'rke2-server' } as const;
export type RancherKind = keyof typeof RANCHER_UNITS;

/** The short flag of each setting, and the end of the name of its variable. */
const SETTINGS = {
  config: { letter: 'c', variable: 'CONFIG_FILE' },
  'data-dir': { letter: 'd', variable: 'DATA_DIR' },
  'node-name': { variable: 'NODE_NAME' },
  'node-ip': { letter: 'i' },
  'flannel-iface': {},
  server: { letter: 's', variable: 'URL' },
  'datastore-endpoint': { variable: 'DATASTORE_ENDPOINT' },
  token: { letter: 't', variable: 'TOKEN' },
  'token-file': { variable: 'TOKEN_FILE' },
} as const;

/** The switches that have a variable, which is named after them. */
const SWITCHES = ['cluster-init', 'cluster-reset'];
/** The texts that Go reads as true. */
const TRUE_TEXT = /^(?:1|t|T|true|True|TRUE)$/;

const FORCING_WORD = /^-*(?:etcd-arg\+?=-*)?(force-new-cluster|cluster-reset)(?:=true)?$/;
const FOUNDING_WORD = /^-*(cluster-init)(?!=false$)/;

/** A setting of k3s or RKE2, and the file on this machine that has it. */
interface RancherSetting {
  text: string;
  source: string;
  /** Whether only the unit has it, so that a command in a shell does not get it. */
  isOfUnit: boolean;
}

/** Returns whether the host has the unit of a server. It need not have run yet. */
export const hasRancherUnit = (root: Root, kind: RancherKind): boolean =>
  readUnitCommand(root, `${RANCHER_UNITS[kind]}.service`)?.words.includes('server') ?? false;

/** Returns the unit of the server, with the values of the variables in its command. */
function readServerUnit(root: Root, kind: RancherKind): ReturnType<typeof readUnitCommand> {
  const unit = readUnitCommand(root, `${RANCHER_UNITS[kind]}.service`);
  return unit?.words.some((word) => word.includes('$'))
    ? { ...unit, words: expandWords(unit.words, unit.readVariables().environment) }
    : unit;
}

/**
 * Returns a setting from the flags of the unit, the last configuration file that has it, or else the variables of the unit.
 * An empty value overrides the others too, and counts as no setting.
 */
export function readRancherSetting(
  root: Root,
  kind: RancherKind,
  name: keyof typeof SETTINGS,
): RancherSetting | undefined {
  const { letter, variable }: { letter?: string; variable?: string } = SETTINGS[name];
  const unit = readServerUnit(root, kind);
  const words = unit?.words.flatMap((word) => (word.startsWith('-') ? word.split(/=(.*)/s, 2) : word)) ?? [];
  const at = words.findLastIndex((word) => [`--${name}`, `-${name}`, `-${letter}`].includes(word));
  const flag = at < 0 ? undefined : { text: words[at + 1] ?? '', source: unit!.source, isOfUnit: true };
  const inFiles = (): RancherSetting[] =>
    configFilesOf(root, kind).flatMap((path) => {
      const text = valueIn(root.read(path), name);
      return text === undefined ? [] : { text, source: root.resolve(path), isOfUnit: false };
    });
  const inVariable = (): RancherSetting | undefined => {
    if (!unit || !variable) return undefined;
    const { environment, sources } = unit.readVariables();
    const key = `${kind.toUpperCase()}_${variable}`;
    const text = environment[key];
    return text ? { text, source: sources.get(key) ?? unit.source, isOfUnit: true } : undefined;
  };
  const setting = name === 'config' ? (inVariable() ?? flag) : (flag ?? inFiles().at(-1) ?? inVariable());
  return setting?.text ? setting : undefined;
}

function configFilesOf(root: Root, kind: RancherKind): string[] {
  const config = readRancherSetting(root, kind, 'config')?.text ?? `/etc/rancher/${kind}/config.yaml`;
  const dropIns = root.list(`${config}.d`).filter((file) => /\.ya?ml$/i.test(file));
  return [config, ...dropIns.map((file) => `${config}.d/${file}`)];
}

/** Returns the token with which the service starts, unless it only uses the one that it has stored. */
export function readRancherToken(root: Root, kind: RancherKind): RancherSetting | undefined {
  const file = readRancherSetting(root, kind, 'token-file');
  return file
    ? { ...file, text: root.read(file.text) ?? '', source: root.resolve(file.text) }
    : readRancherSetting(root, kind, 'token');
}

function valueIn(config: string | undefined, name: string): string | undefined {
  const value = (parseGoYaml(config ?? '').value as Record<string, unknown> | null | undefined)?.[name];
  if (value === undefined) return undefined;
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** Returns a sentence for each configuration file at which k3s or RKE2 exits, before it starts etcd. */
function listConfigFaults(root: Root, kind: RancherKind): string[] {
  return configFilesOf(root, kind).flatMap((path) => {
    const { fault } = parseGoYaml(root.read(path) ?? '');
    return fault === undefined ? [] : `${root.resolve(path)}: ${fault}`;
  });
}

/** Returns the path on the host of the setting `data-dir`. */
export function rancherDataDirectory(root: Root, kind: RancherKind): string {
  return posix.resolve('/', readRancherSetting(root, kind, 'data-dir')?.text ?? `/var/lib/rancher/${kind}`);
}

/** Returns the path on the host of the directory with the data and the certificates. */
export function rancherServerDirectory(root: Root, kind: RancherKind): string {
  return posix.join(rancherDataDirectory(root, kind), 'server');
}

/** Returns the servers that keep their data in etcd. The directory `tls/etcd` also exists with SQLite. */
export function readRancherServers(root: Root): Host[] {
  const kinds = Object.keys(RANCHER_UNITS) as RancherKind[];
  return kinds
    .filter(
      (kind) =>
        hasEtcd(root, rancherServerDirectory(root, kind)) ||
        lacksDisk(root, kind) ||
        isFormerFounder(root, kind) ||
        hasBrokenConfig(root, kind),
    )
    .map((kind) => hostOf(root, kind));
}

/** The file that cannot be read may be the one that moves the data. */
function hasBrokenConfig(root: Root, kind: RancherKind): boolean {
  const hasSqlite = root.list(`${rancherServerDirectory(root, kind)}/db`).includes('state.db');
  return hasRancherUnit(root, kind) && !hasSqlite && listConfigFaults(root, kind).length > 0;
}

/** The first start of a server writes its token. */
function isFormerFounder(root: Root, kind: RancherKind): boolean {
  const server = rancherServerDirectory(root, kind);
  if (!root.list(server).includes('token') || root.list(`${server}/db`).includes('state.db')) return false;
  const hasOtherSource = (['server', 'datastore-endpoint'] as const).some((name) =>
    readRancherSetting(root, kind, name),
  );
  return hasRancherUnit(root, kind) && !hasOtherSource && listConfigFaults(root, kind).length === 0;
}

/** Returns whether a missing mount can hide the etcd of a server. */
function lacksDisk(root: Root, kind: RancherKind): boolean {
  const directory = `${rancherServerDirectory(root, kind)}/db`;
  if (!hasRancherUnit(root, kind) || root.list(directory).includes('state.db')) return false;
  return findMissingMount(root, [`${directory}/etcd`]) !== undefined;
}

/** etcd keeps running after its directory, which holds its configuration too, was deleted or renamed. */
function hasEtcd(root: Root, server: string): boolean {
  if (root.list(`${server}/db/etcd`).some((name) => name === 'config' || name === 'member')) return true;
  if (root.list(server).length === 0) return false;
  const config = root.resolve(`${server}/db/etcd/config`);
  return listPids().some((pid) => usesServerData(pid, config));
}

/** Returns whether a process has a database of the server open. That of RKE2 can have lost its path with its volume. */
export function usesServerData(pid: number, config: string): boolean {
  const paths = listOpenFiles(pid).flatMap(({ target }) => (target.includes('/snap/db') ? target : []));
  if (paths.length === 0) return false;
  const directory = posix.join(config, '../..');
  const places = [directory, resolveLinks(directory), resolveLinks(posix.dirname(config))];
  const hasConfig = readProcessFile(`/proc/${pid}/cmdline`)?.includes(`--config-file=${config}`) ?? false;
  return hasConfig || paths.some((path) => places.some((place) => path.startsWith(place)));
}

/** A start on a full disk leaves the file empty. The data and the name still have their fixed places. */
function readSettings(root: Root, dataDir: string): EtcdSettings {
  const config = `${dataDir}/config`;
  const settings = readLaunch({ args: ['--config-file', config], environment: {} }, (file) =>
    root.resolve(file),
  );
  if (settings.values.size > 0) return withPeerUrl(settings);
  const fileFault = settings.fileFault ?? 'it is empty';
  const values: EtcdSettings['values'] = new Map([
    ['data-dir', { text: dataDir, origin: config }],
    ['name', { text: root.read(`${dataDir}/name`)?.trim() || 'unknown', origin: config }],
  ]);
  return { ...settings, values, fileFault, errors: [`cannot read ${settings.file}: ${fileFault}`] };
}

/** Returns the switches that the variables of the unit turn on, as flags. */
function listSwitchVariables(root: Root, kind: RancherKind): Array<{ source: string; words: string[] }> {
  const unit = readServerUnit(root, kind);
  if (!unit) return [];
  const { environment, sources } = unit.readVariables();
  return SWITCHES.flatMap((name) => {
    const key = `${kind}_${name}`.replaceAll('-', '_').toUpperCase();
    return TRUE_TEXT.test(environment[key] ?? '')
      ? { source: sources.get(key) ?? unit.source, words: [name] }
      : [];
  });
}

/** Returns the name and the place of the first flag, key or variable that matches. */
function findSetting(root: Root, kind: RancherKind, pattern: RegExp): string | undefined {
  const unit = readServerUnit(root, kind);
  const files = configFilesOf(root, kind).map((path) => ({
    source: root.resolve(path),
    words: Object.entries(parseGoYaml(root.read(path) ?? '').value ?? {}).flatMap(([key, value]) =>
      [value].flat().map((one) => `${key}=${String(one)}`),
    ),
  }));
  return [...(unit ? [unit] : []), ...files, ...listSwitchVariables(root, kind)].flatMap(
    ({ source, words }) =>
      words.flatMap((word) => pattern.exec(word)?.[1] ?? []).map((name) => `${name} in ${source}`),
  )[0];
}

/** Returns whether a start without data would join another server. Source: k3s `pkg/cluster/managed.go`. */
function isKnownToJoin(root: Root, kind: RancherKind): boolean {
  const [program = '', command] = readServerUnit(root, kind)?.words ?? [];
  return (
    posix.basename(program) === kind &&
    command === 'server' &&
    listConfigFaults(root, kind).length === 0 &&
    readRancherSetting(root, kind, 'server') !== undefined &&
    Boolean(readRancherToken(root, kind)?.text.trim()) &&
    readRancherSetting(root, kind, 'datastore-endpoint') === undefined &&
    findSetting(root, kind, FOUNDING_WORD) === undefined &&
    findSetting(root, kind, FORCING_WORD) === undefined
  );
}

/** The file of etcd shows the last start. Only the settings of k3s or RKE2 show whether the next one joins or resets. */
function withNextStart(settings: EtcdSettings, root: Root, kind: RancherKind): EtcdSettings {
  const values = new Map(settings.values);
  values.set('initial-cluster-state', { text: isKnownToJoin(root, kind) ? 'existing' : 'new', origin: kind });
  values.delete('force-new-cluster');
  const origin = findSetting(root, kind, FORCING_WORD);
  if (origin !== undefined) values.set('force-new-cluster', { text: 'true', origin });
  return { ...settings, values };
}

/** After their first start, k3s and RKE2 have the peer URL of the host only among the listen URLs. */
function withPeerUrl(settings: EtcdSettings): EtcdSettings {
  const flag = 'initial-advertise-peer-urls';
  const text = settingList(settings, 'listen-peer-urls').find((url) => !isLoopbackUrl(dialUrlOf(url)));
  const listened = settings.values.get('listen-peer-urls');
  if (!text || !listened || settings.values.has(flag)) return settings;
  return { ...settings, values: new Map(settings.values).set(flag, { ...listened, text }) };
}

/** Returns the means by which the server is stopped and started. */
export function rancherControl(root: Root, kind: RancherKind): ServiceControl {
  const unit = RANCHER_UNITS[kind];
  return kind === 'rke2'
    ? { kind, unit, rancherDir: rancherDataDirectory(root, kind) }
    : { kind: 'unit', unit };
}

function hostOf(root: Root, kind: RancherKind): Host {
  const server = rancherServerDirectory(root, kind);
  const config = `${server}/db/etcd/config`;
  const pod = readPodProgram(root.read(`${server}/../agent/pod-manifests/etcd.yaml`) ?? '', 'etcd', root);
  const { version, release, account } = typeof pod === 'string' ? {} : pod;
  const [caFile, certFile, keyFile] = ['server-ca.crt', 'client.crt', 'client.key'].map((name) =>
    root.resolve(`${server}/tls/etcd/${name}`),
  ) as [string, string, string];
  const unit = RANCHER_UNITS[kind];
  return {
    kind,
    root,
    source: root.resolve(config),
    settings: withNextStart(readSettings(root, `${server}/db/etcd`), root, kind),
    view: { root, workingDirectory: server, mounts: [] },
    configFaults: listConfigFaults(root, kind),
    version,
    release,
    account,
    clients: isThere(certFile) ? [{ isApiServer: true, caFile, certFile, keyFile }] : [],
    service: { control: rancherControl(root, kind), files: [] },
    log: kind === 'rke2' ? { podDirectory: root.resolve('/var/log/pods') } : { unit },
  };
}
