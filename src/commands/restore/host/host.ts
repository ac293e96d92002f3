/** Adapts a restore to the host on which it runs. */
import { join } from 'node:path';
import { isDirectory, resolveLinks } from '../../../base/fs/directory.ts';
import { option } from '../../../base/text/shell.ts';
import { RefusedError, ToolError } from '../../../errors.ts';
import { listServices, matchesInstallation, openRoot } from '../../../host/find.ts';
import {
  dataDirOf,
  describeUnmanaged,
  hasEditableService,
  type Host,
  hostWalDirOf,
  ownerOf,
  selectorOf,
  settingPath,
} from '../../../host/host.ts';
import { advertisedUrlsOf, movedUrlsOf, peerListenUrlsOf } from '../../../host/listeners.ts';
import { listInterfaces, readHostVersion } from '../../../host/machine.ts';
import { findUnmounted, describeMissingMount } from '../../../host/mounts.ts';
import { findOtherInstallation } from '../../../host/readers/distribution.ts';
import {
  hasRancherUnit,
  RANCHER_UNITS,
  type RancherKind,
  rancherServerDirectory,
} from '../../../host/readers/rancher.ts';
import type { Root } from '../../../host/root.ts';
import { settingText } from '../../../host/settings/launch.ts';
import type { Context } from '../../../context.ts';
import { formatMinor, knownVersion, type Version } from '../../../store/versions.ts';
import type { HandoverOptions } from './handover.ts';
import type { HostService, RestoreRequest } from '../request.ts';

/** Returns the installations of the host whose settings are known, or the options for k3s or RKE2. */
export async function prepareHost(
  options: RestoreRequest,
  context: Context,
): Promise<HostService[] | HandoverOptions> {
  const root = openRoot(options.root);
  const all = ifReadable(() => listServices(root)) ?? [];
  const selected = all.filter((host) => matchesInstallation(host, options.installation));
  // One container selects the other members in its network too.
  const networks = selected
    .flatMap(({ network }) => network?.names ?? [])
    .filter((name) => name !== 'bridge' && name !== 'podman');
  const hosts = all.filter(
    (host) => selected.includes(host) || host.network?.names.some((name) => networks.includes(name)),
  );
  const { target } = options;
  const isAllMembers = 'allMembers' in target;
  const directory = isAllMembers ? target.allMembers : target.dataDir;
  const folder = directory ?? '.';
  const kinds = Object.keys(RANCHER_UNITS) as RancherKind[];
  const isTarget = (kind: RancherKind): boolean =>
    [
      `/rancher/${kind}/server`,
      ...hosts
        .filter((host) => host.kind === kind)
        .map((host) => resolveLinks(join(host.source, '../../..'))),
    ].some((server) => `${resolveLinks(folder)}/`.includes(`${server}/db/`));
  const isInstalled = (kind: RancherKind): boolean =>
    hosts.length === 0 ? hasServer(root, kind) : hosts.some((host) => host.kind === kind);
  const owner = kinds.find(isTarget);
  if (owner !== undefined)
    throw new RefusedError(
      'restore.handover',
      `cannot write to ${resolveLinks(folder)}: ${owner} manages server/db itself`,
      {
        hint: 'restore with --all-members and a directory elsewhere, and follow the printed steps',
      },
    );
  const kind = isAllMembers || directory === undefined ? kinds.find(isInstalled) : undefined;
  if (kind !== undefined) {
    const host = hosts.find((candidate) => candidate.kind === kind);
    if (host) assertMounted(host);
    if (describesMembers(options))
      context.notice?.(`the flags for members have no effect, because ${kind} creates its members itself`);
    return { ...options, kind, root, folder, imageVersion: host && (await readKnownVersion(host)) };
  }
  if (!isAllMembers) for (const host of hosts) assertWalInPlace(host, target);
  if (root.isForeign) return [];
  const other = hosts.length === 0 && ifReadable(() => findOtherInstallation(root));
  if (other) context.notice?.(`${other.message}, which the printed steps do not fit: ${other.hint}`);
  const known = hosts.filter(
    (host) => !host.unresolved && !host.dataOnlyHint && host.settings.values.size > 0,
  );
  return await Promise.all(known.map((host) => describeService(host, { isSelected: all.length > 1 })));
}

function describesMembers(options: RestoreRequest): boolean {
  const { target, initialCluster, initialClusterToken, learner = [], owner } = options;
  const ofTarget = 'allMembers' in target ? [] : Object.values(target);
  return [...ofTarget, initialCluster, initialClusterToken, ...learner, owner].some(Boolean);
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
  if (
    dataDir === undefined ||
    host.unresolved ||
    host.dataOnlyHint ||
    resolveLinks(dataDir) !== resolveLinks(dataDirOf(host))
  )
    return;
  const wanted = hostWalDirOf(host);
  if (resolveLinks(walDir || join(dataDir, 'member/wal')) === resolveLinks(wanted)) return;
  throw new RefusedError(
    'restore.target-exists',
    `the etcd of this host would start from ${dataDir} with the WAL in ${wanted}, not with the restored one`,
    { hint: 'restore with --all-members; the printed steps stop etcd, and then put both in place' },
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

async function readKnownVersion(host: Host): Promise<Version | undefined> {
  const version = await readHostVersion(host);
  return version && knownVersion(formatMinor(version));
}

/** Returns the URLs at which a backup may list this member, or undefined if the settings have none. */
function listPeerUrls(host: Host): string[] | undefined {
  const addresses = listInterfaces().map(({ address }) => address);
  const listening = { host, machine: { addresses, unboundUrls: [] } };
  const advertised = advertisedUrlsOf(listening);
  return advertised.length > 0
    ? [...advertised, ...movedUrlsOf(listening, peerListenUrlsOf(listening))]
    : undefined;
}

async function describeService(host: Host, { isSelected }: { isSelected: boolean }): Promise<HostService> {
  const { root, settings } = host;
  const dataDir = dataDirOf(host);
  const selector = selectorOf({ ...host, dataDir });
  return {
    selector,
    flags: [
      ...(root.path === '/' ? [] : [option('root', root.path)]),
      ...(isSelected ? [option('installation', selector)] : []),
    ],
    isManaged: describeUnmanaged(host) === undefined,
    canRestoreMember: hasEditableService(host),
    name: settingText(settings, 'name'),
    peerUrls: listPeerUrls(host),
    quotaBytes: Number(settings.values.get('quota-backend-bytes')?.text) || undefined,
    dataDir,
    owner: ownerOf(host),
    walDir: settingPath(host, 'wal-dir'),
    version: await readKnownVersion(host),
  };
}
