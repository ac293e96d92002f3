/** Finds the etcd of a host. If there are several, it lists them instead of guessing. */
import { dirname, join, relative, resolve } from 'node:path';
import { isDirectory, resolveLinks } from '../base/fs/directory.ts';
import { isLockedByOther } from '../base/fs/lock.ts';
import { identityIfVisible, isSameFile, findWriterPids } from '../base/fs/open-file-holders.ts';
import { argument, sh } from '../base/text/shell.ts';
import { ToolError } from '../errors.ts';
import { memberDatabasePath } from '../datadir/paths.ts';
import { step } from '../base/text/step.ts';
import { dataDirOf, findMisleadingLink, hasEditableService, type Host, runsInContainer } from './host.ts';
import { findProgram } from './program.ts';
import { isSidecar, readContainers } from './readers/container.ts';
import { findOtherInstallation, readDistributions } from './readers/distribution.ts';
import { readMemberProcess, readProcesses } from './readers/process.ts';
import { readRancherServers } from './readers/rancher.ts';
import { apiServerOf, readStaticPods, readStoppedPod } from './readers/static-pod.ts';
import { isUnitMasked, launcherOfUnit, readUnits } from './readers/unit.ts';
import { defaultRootPath, Root } from './root.ts';
import { settingText } from './settings/launch.ts';

/** The options that select the etcd of a host. */
export interface HostOptions {
  /** Directory below which the files of the host lie. Defaults to `/`. */
  root?: string | undefined;
  /** Selects one of several installations, by its kind, its data directory, the path that defines it, its container, or its service of Compose. */
  installation?: string | undefined;
}

/** Returns the installations that systemd, the kubelet or a container engine starts. Throws `io.` errors. */
export const listServices = (root: Root): Host[] => readServices(root).services;

/** `areIdle` is true if the services are only leftovers, such as the unit of a package. */
function readServices(root: Root): { services: Host[]; areIdle: boolean } {
  const units = readUnits(root);
  const native = listNativeServices(root, units);
  const containers = readContainers(root).filter((one, _, all) => !isSidecar(one, [...native, ...all]));
  const used = [...native, ...containers.filter(({ isInUse }) => isInUse)];
  if (native.length > 0) return { services: used, areIdle: false };
  return { services: containers.length > 0 ? containers : units, areIdle: used.length === 0 };
}

/** Returns the static pods, and the units that are in use or have data. */
function listNativeServices(root: Root, units: ReturnType<typeof readUnits>): Host[] {
  const others = [...readRancherServers(root), ...readStaticPods(root)];
  // A package can leave a unit that is never used.
  const used = units.filter(
    (unit) => unit.isEnabled || isLockedByOther(memberDatabasePath(`${dataDirOf(unit)}/member`)),
  );
  if (others.length + used.length > 0) return [...others, ...used];
  const withData = units.filter((unit) => isDirectory(`${dataDirOf(unit)}/member`));
  const stopped = readStoppedPod(root, withData);
  return stopped.length > 0 ? stopped : withData;
}

/** Returns whether `member restore` would find one etcd here. It asks no container engine, and no process. */
export function canRestoreMember(rootPath?: string): boolean {
  try {
    const root = new Root(rootPath ?? defaultRootPath());
    const [host, ...others] = root.isForeign ? [] : listNativeServices(root, readUnits(root));
    return host?.service !== undefined && others.length === 0 && hasEditableService(host);
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}

/** Returns the root. It is foreign if it is a copy of this machine, whose etcd runs. Throws `io.not-a-directory`. */
export function openRoot(path = defaultRootPath()): Root {
  const root = new Root(path);
  try {
    const isCopy = root.path !== '/' && !root.isForeign && listServices(root).some(runsOutsideRoot);
    return new Root(path, { isCopy });
  } catch (error) {
    if (error instanceof ToolError) return root;
    throw error;
  }
}

/** Returns whether an etcd with the peer port of the host has the same path open on this machine, but another file. */
function runsOutsideRoot(host: Host): boolean {
  const database = memberDatabasePath(`${dataDirOf(host)}/member`);
  const original = join('/', relative(host.root.path, database));
  const identity = isSameFile(original, database) ? undefined : identityIfVisible(original);
  const portsOf = (one: Host | undefined): string | undefined =>
    one && settingText(one.settings, 'listen-peer-urls');
  const writers = identity ? findWriterPids(identity) : [];
  return writers.some((pid) => portsOf(readMemberProcess(new Root(), pid)) === portsOf(host));
}

/** Returns whether `HostOptions.installation` selects the host. */
export const matchesInstallation = (host: Host, installation: string | undefined): boolean =>
  installation === undefined ||
  [host.kind, host.source, host.compose?.service].includes(installation) ||
  [host.source, dataDirOf(host)].includes(resolve(installation));

/** Returns the selected services, or else the running members, or else the data of a distribution. */
function listHosts(root: Root, installation: string | undefined): Host[] {
  const select = (hosts: Host[]): Host[] => hosts.filter((host) => matchesInstallation(host, installation));
  const { services: all, areIdle } = readServices(root);
  const services = select(all);
  // Among several containers, a process would hide the stopped ones.
  const isChoice = services.length > 1 && services.some(runsInContainer);
  const vague = isChoice ? undefined : services.find(({ unresolved }) => unresolved !== undefined);
  if (services.length > 0 && !vague && !areIdle) return services;
  const processes = readProcesses(root);
  const others = select(processes.length > 0 ? processes : readDistributions(root));
  // A process can be the first start of an idle unit.
  const isOfService = (host: Host): boolean => services.some((one) => dataDirOf(one) === dataDirOf(host));
  if (vague && others.length === 0) throw unresolvedError(`${vague.source} ${vague.unresolved}`, vague);
  return vague || !others.every(isOfService) ? others : services;
}

/**
 * Returns all members of the host, or else its only etcd. Several definitions of the same data are not several
 * members. Throws like {@link findHost}.
 */
export function findMembers({ root: path, installation }: HostOptions): Host[] {
  const root = openRoot(path);
  const hosts = listHosts(root, installation);
  const known = hosts.filter((host) => !host.unresolved && !host.manifestFault && !host.settings.fileFault);
  const areMembers = hosts.length > 1 && new Set(known.map(dataDirOf)).size === hosts.length;
  return areMembers
    ? hosts.map((host) => ({ ...host, isSelected: true }))
    : [pickHost(hosts, { root, installation, isClient: false })];
}

/**
 * Returns the etcd of the host. With `isClient`, stopped manifests with the same data count as one, because nothing will
 * start them. Throws `host.` and `io.` errors.
 */
export function findHost({ root: path, installation }: HostOptions = {}, { isClient = false } = {}): Host {
  const root = openRoot(path);
  return pickHost(listHosts(root, installation), { root, installation, isClient });
}

function pickHost(
  hosts: Host[],
  { root, installation, isClient }: { root: Root; installation: string | undefined; isClient: boolean },
): Host {
  const [first, ...rest] = hosts;
  if (first?.kind === 'process' && first.settings.fileFault !== undefined && rest.length === 0)
    throw new ToolError(
      'host.unresolved',
      `etcd runs as ${first.source}, but its settings are unknown: ${first.settings.errors.join('; ')}`,
      {
        hint: 'put that file back before etcd restarts',
      },
    );
  const isSameMember = (host: Host): boolean =>
    host.manifestFault?.kind === 'moved' && dataDirOf(host) === dataDirOf(first!);
  if (first && rest.every((host) => isClient && isSameMember(host)))
    return { ...first, isSelected: installation !== undefined };
  if (hosts.length === 0 && installation !== undefined)
    throw new ToolError(
      'host.none',
      `no static pod, unit, container or running process of etcd matches ${installation}`,
      {
        hint: step(
          'without --installation, they are listed; for a data directory alone, run',
          sh`etcdkit verify DIR`,
        ),
      },
    );
  if (hosts.length === 0) throw findOtherInstallation(root) ?? explainAbsence(root) ?? noEtcd(root);
  const stateOf = (host: Host): string =>
    host.manifestFault?.kind === 'invalid'
      ? host.manifestFault.reason
      : (host.unresolved ?? `data in ${dataDirOf(host)}`);
  const lines = hosts.map(
    (host) => `  --installation ${argument(host.source)}   (${host.kind}, ${stateOf(host)})`,
  );
  throw new ToolError('host.several', `this host has ${hosts.length} installations of etcd`, {
    hint: ['select one:', ...lines],
  });
}

/** Throws `host.unresolved` if the paths of the data would lead to other files than those of etcd. */
export function assertDataReachable(host: Host): void {
  const link = findMisleadingLink(host);
  if (!link) return;
  const relativeTarget = relative(resolveLinks(dirname(link.path)), link.target);
  const remedy =
    host.view.mounts.length > 0
      ? step('check the data alone, by its real paths', sh`etcdkit verify MEMBER_DIR --wal-dir WAL_DIR`)
      : `run etcdkit in a chroot at ${host.view.root.path}, or make the link relative: ${relativeTarget}`;
  throw new ToolError(
    'host.unresolved',
    `the link ${link.path} leads etcd to ${link.target}, but leads elsewhere from here`,
    { hint: remedy },
  );
}

function unresolvedError(reason: string, host?: Host): ToolError {
  const hasData = host && isDirectory(`${dataDirOf(host)}/member`);
  const verify = sh`etcdkit verify ${hasData ? argument(dataDirOf(host)) : sh`DIR`}`;
  return new ToolError('host.unresolved', `${reason}, and no running etcd shows its settings`, {
    hint: step('read the log of etcd, and check its data alone', verify),
  });
}

/** Returns whether this is a running machine that shows no sign of etcd. Settings that cannot be read may hide one. */
export function isBareHost(root: Root): boolean {
  try {
    const hasEtcd = listHosts(root, undefined).length > 0;
    return !hasEtcd && !root.isForeign && !findOtherInstallation(root) && !explainAbsence(root);
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}

/** Returns the error for a host whose settings show why no etcd was found. */
function explainAbsence(root: Root): ToolError | undefined {
  const launcher = launcherOfUnit(root);
  if (launcher) return unresolvedError(`${launcher.source} starts ${launcher.program}`);
  const servers = (apiServerOf(root)?.servers ?? []).map((url) => URL.parse(url)?.host ?? '');
  if (servers.length > 0)
    return new ToolError('host.none', `this host has no etcd: its API server uses ${servers.join(', ')}`, {
      hint: 'run etcdkit doctor on those hosts',
    });
  if (isUnitMasked(root))
    return new ToolError('host.none', 'the unit etcd.service is masked, so systemd does not start it', {
      hint: 'unless that is intended, run systemctl unmask etcd, and then etcdkit doctor',
    });
  return undefined;
}

function noEtcd(root: Root): ToolError {
  const where = root.path === '/' ? 'on this host' : `below ${root.path}`;
  const hints = [
    step('run this as root on the host of a member; for a data directory alone, run', sh`etcdkit verify DIR`),
    step(
      'if Docker runs etcd, start the engine; after docker compose down, run',
      sh`docker compose up --no-start`,
    ),
  ];
  return new ToolError('host.none', `there is no static pod, unit, container or process of etcd ${where}`, {
    hint: hints.slice(0, findProgram(root, 'docker') ? 2 : 1),
  });
}

/** Returns the paths in a manifest or a configuration file that does not parse. Any of them may be the data directory. */
function pathsInUnreadable({ root, source, manifestFault, settings }: Host): string[] {
  const file = manifestFault?.kind === 'invalid' ? source : settings.fileFault && settings.file;
  const paths = (file && root.read(file)?.match(/\/[^\s"',]+/g)) || [];
  return paths.map((path) => root.resolve(path));
}

/** Returns the etcd whose settings name the data at `path`. */
export function hostUsing(path: string, root: Root): Host | undefined {
  try {
    const uses = (dataDir: string): boolean =>
      ['', '/member', '/member/snap', '/member/snap/db'].some((part) => isSameFile(dataDir + part, path));
    const services = listServices(root);
    return (
      services.find((host) => !host.unresolved && uses(dataDirOf(host))) ??
      services.find((host) => pathsInUnreadable(host).some(uses)) ??
      readProcesses(root).find((host) => uses(dataDirOf(host)))
    );
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}
