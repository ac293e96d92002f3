/** Adapts a restore to the host on which it runs. */
import { statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isDirectory, realPathOf } from '../../bytes/disk/directory.ts';
import { argument, sh, type ShellText } from '../../bytes/text/shell.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { listNearbyMemberDirs } from '../../host/doctor/gather/nearby.ts';
import {
  findOtherInstallation,
  type HostOptions,
  listServices,
  matchesInstallation,
  openRoot,
} from '../../host/find.ts';
import {
  writtenMsOf,
  dataDirOf,
  type Host,
  hostWalDirOf,
  isRancher,
  settingPath,
  unmountedPaths,
} from '../../host/host.ts';
import { advertisedUrlsOf, movedUrlsOf, peerListenUrlsOf } from '../../host/listeners.ts';
import { readRuns } from '../../host/log.ts';
import { listInterfaces, readHostVersion } from '../../host/machine.ts';
import { findUnmounted, describeMissingMount } from '../../host/mounts.ts';
import {
  hasRancherUnit,
  RANCHER_UNITS,
  type RancherKind,
  rancherServerDirectory,
} from '../../host/readers/rancher.ts';
import { STOP_MS_MAX } from '../../host/readers/static-pod.ts';
import type { Root } from '../../host/root.ts';
import { afterStop, startCommands, stopCommands } from '../../host/service.ts';
import { isSwitchedOn, settingList } from '../../host/settings/launch.ts';
import type { Context } from '../../input/context.ts';
import { memberDatabaseOf } from '../../member/paths.ts';
import { formatMinor, knownVersion, type Version } from '../../store/versions.ts';
import type { HandoverOptions } from './handover.ts';
import type { RestoreOptions } from './restore.ts';
import type { HostService } from './restore/next-steps.ts';

const TIMEOUT_MS = 2000;

type Options = RestoreOptions & HostOptions & Pick<HandoverOptions, 'environment'>;

/**
 * Returns the service of the host's etcd, if there is exactly one. For k3s and RKE2 it throws `restore.handover`, unless
 * the target is a data directory of its own elsewhere.
 */
export async function prepareHost(
  path: string,
  options: Options,
  context: Context,
): Promise<HostService | undefined> {
  const root = openRoot(options.root);
  const hosts = (ifReadable(() => listServices(root)) ?? []).filter((host) =>
    matchesInstallation(host, options.installation),
  );
  const { target } = options;
  const isAllMembers = 'allMembers' in target;
  const directory = isAllMembers ? target.allMembers : target.dataDir;
  const kinds = Object.keys(RANCHER_UNITS) as RancherKind[];
  const isTarget = (kind: RancherKind): boolean =>
    directory !== undefined &&
    [
      `/rancher/${kind}/server`,
      ...hosts.filter((host) => host.kind === kind).map((host) => realPathOf(join(host.source, '../../..'))),
    ].some((server) => `${realPathOf(directory)}/`.includes(`${server}/db/`));
  const isInstalled = (kind: RancherKind): boolean =>
    hosts.length === 0 ? hasServer(root, kind) : hosts.some((host) => host.kind === kind);
  const kind =
    kinds.find(isTarget) ?? (isAllMembers || directory === undefined ? kinds.find(isInstalled) : undefined);
  if (kind !== undefined) {
    const { planHandover } = await import('./handover.ts');
    const { targetVersion } = options;
    const host = hosts.find((one) => one.kind === kind);
    if (host) assertMounted(host);
    const hostVersion = host && (await knownVersionOf(host));
    if (options.bump)
      context.notice?.(`--bump-revision has no effect, because ${kind} restores the backup itself`);
    throw await planHandover(path, { ...options, kind, root, targetVersion, hostVersion }, context);
  }
  if (!isAllMembers) for (const host of hosts) assertWalInPlace(host, target);
  // The steps of a service would control this machine, and copy to the mount point on the other hosts.
  if (root.isForeign) return undefined;
  const other = hosts.length === 0 && ifReadable(() => findOtherInstallation(root));
  if (other) context.notice?.(`${other.message}, which the printed steps do not fit: ${other.hint}`);
  if (hosts.length > 1)
    context.notice?.(
      `for the steps of this host, pass --installation with one of: ${hosts.map(({ source }) => source).join(', ')}`,
    );
  const [host] = hosts;
  const isUsable = hosts.length === 1 && !host!.unresolved && host!.settings.values.size > 0;
  return isUsable ? await serviceOf(host!, options) : undefined;
}

/** The disk can have later data than the backup, and would hide the restored data. */
function assertMounted(host: Host): void {
  const missing = findUnmounted(host);
  if (!missing) return;
  throw new RefusedError(
    'restore.handover',
    `nothing was restored: ${describeMissingMount(missing)}, and may have the current data of ${host.kind}`,
    { hint: 'run etcdkit doctor first' },
  );
}

/** A failing service can start at any time. It would apply another WAL to a database that is restored in place. */
function assertWalInPlace(
  host: Host,
  { dataDir, walDir }: { dataDir?: string | undefined; walDir?: string | undefined },
): void {
  if (dataDir === undefined || host.unresolved || realPathOf(dataDir) !== realPathOf(dataDirOf(host))) return;
  const wanted = hostWalDirOf(host);
  if (realPathOf(walDir || join(dataDir, 'member/wal')) === realPathOf(wanted)) return;
  throw new RefusedError(
    'restore.target-exists',
    `the etcd of this host would start from ${dataDir} with the WAL in ${wanted}, not with the restored one`,
    { hint: 'restore to a new directory; the printed steps stop etcd, and then put both in place' },
  );
}

function hasServer(root: Root, kind: RancherKind): boolean {
  try {
    return (
      hasRancherUnit(root, kind) || root.list(`${rancherServerDirectory(root, kind)}/..`).includes('server')
    );
  } catch (error) {
    if (error instanceof ToolError) return isDirectory(root.resolve(`/var/lib/rancher/${kind}/server`));
    throw error;
  }
}

/** A restore must also work for a user who may not read the settings. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

async function knownVersionOf(host: Host): Promise<Version | undefined> {
  const version = await readHostVersion(host, TIMEOUT_MS);
  return version && knownVersion(formatMinor(version));
}

/** Returns the URLs at which a backup may list this member, or undefined if the settings have none. */
function peerUrlsOf(host: Host): string[] | undefined {
  const addresses = listInterfaces().map(({ address }) => address);
  const listening = { host, machine: { addresses, unboundUrls: [] } };
  const advertised = advertisedUrlsOf(listening);
  return advertised.length > 0
    ? [...advertised, ...movedUrlsOf(listening, peerListenUrlsOf(listening))]
    : undefined;
}

async function serviceOf(host: Host, { installation }: HostOptions): Promise<HostService> {
  const { service, settings } = host;
  const quotaBytes = Number(settings.values.get('quota-backend-bytes')?.text);
  return {
    version: await knownVersionOf(host),
    restorer: isRancher(host) ? host.kind : undefined,
    stop: stopCommandsOf(host),
    start: startCommands(afterStop(service!.control)),
    name: settings.values.get('name')?.text,
    peerUrls: peerUrlsOf(host),
    forcedBy: isSwitchedOn(settings, 'force-new-cluster')
      ? settings.values.get('force-new-cluster')!.origin
      : undefined,
    quotaBytes: quotaBytes > 0 ? quotaBytes : undefined,
    fault: faultOf(host),
    doubt: installation && resolve(installation) === host.source ? undefined : await doubtAboutManifest(host),
    dataDir: dataDirOf(host),
    walDir: settingPath(host, 'wal-dir'),
    owner: chownArgumentOf(host),
  };
}

/** A user has the same name on all hosts, but often another number. chown knows only the names of this machine. */
function chownArgumentOf({ account, root }: Host): string | undefined {
  if (!account || account.uid === 0) return undefined;
  return account.name && root.path === '/' ? `${account.name}:` : `${account.uid}:${account.gids[0]}`;
}

/** Returns commands for every host of this kind, whether its etcd runs, is stopped or has no data. */
function stopCommandsOf(host: Host): ShellText[] {
  const { control } = host.service!;
  const database = argument(memberDatabaseOf(join(dataDirOf(host), 'member')));
  const port = /:\d+$/.exec(settingList(host.settings, 'listen-peer-urls')[0] ?? '')?.[0];
  // An etcd whose data was moved or deleted keeps only its port, and one that is ending keeps only its lock.
  const waits = [
    ...(port
      ? [
          sh`timeout 120 sh -c ${argument(sh`while ss -Hltn sport = ${argument(port)} | grep LISTEN; do sleep 2; done`)}`,
        ]
      : []),
    sh`test ! -e ${database} || flock --verbose -w 120 ${database} true`,
  ];
  if (control.kind !== 'pod') return [...stopCommands(control), ...waits];
  const manifest = argument(control.manifest);
  return [
    ...(control.isParked ? [sh`mkdir -p ${argument(dirname(control.parkedPath))}`] : []),
    sh`test ! -e ${manifest} || mv -b ${manifest} ${argument(control.parkedPath)}`,
    ...waits,
  ];
}

/** Returns why the next start would not use what the steps put into the data directory. */
function faultOf(host: Host): string | undefined {
  if (host.manifestFault?.kind === 'doubled') return 'the kubelet has several manifests of etcd';
  const missing = findUnmounted(host);
  return missing ? describeMissingMount(missing) : unmountedPaths(host, ['data-dir', 'wal-dir'])[0];
}

/** Returns the evidence that a manifest outside of the kubelet's directory is not the one that ran last. */
async function evidenceOfOldCopy(host: Host): Promise<string | undefined> {
  const writtenMs = writtenMsOf(dataDirOf(host));
  // Operators rename the data directory before a restore, and it then counts as a newer one.
  const siblings = writtenMs === 0 ? [] : listNearbyMemberDirs(host).map(dirname);
  const newer = siblings.find((dataDir) => writtenMsOf(dataDir) > writtenMs);
  if (newer !== undefined) return `${newer} has newer data than its directory`;
  // A manifest also moves with its directory. A rename changes the ctime of that, and a new entry its mtime too.
  const folder = statSync(dirname(host.source));
  const movedMs = Math.max(
    statSync(host.source).ctimeMs,
    folder.ctimeMs > folder.mtimeMs ? folder.ctimeMs : 0,
  );
  const runs = await readRuns(host, TIMEOUT_MS);
  if (writtenMs > movedMs + STOP_MS_MAX || runs.some(({ startedMs }) => startedMs > movedMs))
    return 'etcd has run since it was put there';
  return host.manifestFault?.kind === 'moved' && host.manifestFault.isCertain
    ? undefined
    : 'it has another name';
}

async function doubtAboutManifest(host: Host): Promise<string | undefined> {
  const evidence = host.manifestFault?.kind === 'moved' ? await evidenceOfOldCopy(host) : undefined;
  return (
    evidence &&
    `${host.source} may be an old copy: ${evidence}. Move the current manifest to /etc/kubernetes, or confirm this one with --installation ${argument(host.source)}`
  );
}
