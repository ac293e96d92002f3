/** Facts about the files of a member that do not depend on their content: permissions, free space and times. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, lstatSync, type Stats, type StatsFs, statfsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isDirectory, listNames, nearestExisting, realPathOf } from '../../bytes/disk/directory.ts';
import { parseSnapName } from '../../format/snap/file.ts';
import { parseSegmentName } from '../../format/wal/name.ts';
import {
  generatedPairDirectories,
  listensWithTls,
  type PairFile,
  readRevocationList,
  type RevocationList,
} from '../certificates.ts';
import {
  dataDirOf,
  etcdDataDirOf,
  type Host,
  hostWalDirOf,
  localPathIn,
  mountOf,
  settingPath,
  writtenMsOf,
} from '../host.ts';
import { logFilesOf, logPathsOf } from '../log.ts';
import { findMissingMount, type MissingMount } from '../mounts.ts';
import { readProcessFile } from '../processes.ts';
import { type Account, linkAt, type UntrustedLink } from '../root.ts';
import { isSwitchedOn, settingList, settingText } from '../settings/launch.ts';

/** At its start, etcd allocates its next WAL segment in this file, or reuses the file. */
const SPARE_SEGMENT = '0.tmp';
/** The directories in which kubeadm and the packages of etcd put the data directory. */
const USUAL_PARENTS = ['/var/lib', '/var/lib/etcd'];
const EXT4_MAGIC = 0xef53;
/** ext4 keeps 2 % of the device (fs/ext4/super.c). That is a larger share of the blocks that statfs reports. */
const EXT4_KEPT = { share: 0.025, blocksMax: 4096 };
/** Newer kernels leave a failed ext4 at `rw`, and add one of the last two. */
const FAILURE_OPTIONS = ['ro', 'emergency_ro', 'shutdown'];
const STAT_BLOCK_BYTES = 512;
const BITS = { r: 4, w: 2, x: 1 } as const;
type Permission = keyof typeof BITS;

export interface Denial {
  path: string;
  /** The part of the tree that needs the permission. `parent` is a directory on the way to one of the others. */
  part: 'data' | 'file' | 'parent';
  permission: Permission;
  /** The owner and the mode, as in `0:0 with mode 700`. */
  owner: string;
  /** Whether the mode gives the group any permission. */
  isShared: boolean;
  ownerUid: number;
  /** The directory `snap`, with a final slash, if it is a link and holds the path. `chown -R` would skip it. */
  linkedTree?: string;
  /** A link that leads to the path or through it, and that root does not own. */
  untrustedLink?: UntrustedLink;
}

/** Returns the first link on the way to `path` that root does not own, also behind links of root. */
function findUntrustedLink(path: string, seen = new Set<string>()): UntrustedLink | undefined {
  if (seen.has(path)) return undefined;
  seen.add(path);
  const above = findUntrustedLink(dirname(path), seen);
  const target = linkAt(path);
  if (above || target === undefined) return above;
  const { uid } = lstatSync(path);
  if (uid !== 0) return { path, target, uid };
  // Normalizing would hide a link before `..`, and a final slash would follow one.
  const next = target.startsWith('/') ? target : `${dirname(path)}/${target}`;
  return findUntrustedLink(next.replace(/(?<=.)\/+$/, ''), seen);
}

function statIfVisible(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** Returns the files that etcd's user cannot use. Files that this process cannot see are skipped. */
export function findDenials(host: Host, pairs: readonly PairFile[]): Denial[] {
  const { account, view, settings, stateDirectory } = host;
  if (!account || account.uid === 0) return [];
  const [dataDir, snapDir, walDir] = [dataDirOf(host), snapDirOf(host), hostWalDirOf(host)];
  const directories = [dataDir, join(dataDir, 'member'), snapDir, walDir];
  const own = pairs.filter(({ role }) => role !== 'API server' && role !== 'operator');
  const files = [
    ...own.flatMap((one) => [one.path, one.keyPath, one.authorities?.path]),
    settings.file,
  ].flatMap((one) => (one === undefined || host.credentialFiles?.includes(one) ? [] : one));
  // The kubelet mounts a volume as root, so the directories above it do not matter. RKE2 mounts each path by itself.
  const tops = [view.root.path, ...view.mounts.map(({ outside }) => dirname(view.root.resolve(outside)))];
  const parentsOf = (path: string): string[] =>
    host.kind === 'rke2' || tops.includes(dirname(path)) || path === dirname(path)
      ? []
      : [...parentsOf(dirname(path)), dirname(path)];
  const generated = generatedPairDirectories(host).map(({ path }) => path);
  const used = [dataDir, ...dataPathsOf(host), ...files];
  // A link leads through the directories above its target. The kubelet follows those of a volume.
  const targets = view.mounts.length > 0 ? [] : used.map((path) => view.root.follow(path));
  const ownDirectories = directories.flatMap((path) => [path, view.root.follow(path)]);
  const opened = filesOpenedAtStart(snapDir, walDir);
  const needs: Array<readonly [Denial['part'], Permission[], string[]]> = [
    [
      'parent',
      ['x'],
      [...used, ...targets].flatMap(parentsOf).filter((path) => !ownDirectories.includes(path)),
    ],
    ['data', ['r', 'w', 'x'], directories],
    ['data', ['r', 'w'], opened.written],
    ['data', ['r'], opened.read],
    ['data', ['w'], [SPARE_SEGMENT, '1.tmp'].map((name) => join(walDir, name))],
    ['data', ['x'], generated.map((path) => dirname(path))],
    ['data', ['w', 'x'], generated],
    ['data', ['r'], generated.map((path) => join(path, 'key.pem'))],
    ['file', ['r'], files],
    // etcd tests a directory by writing this file.
    ['file', ['w'], [dataDir, join(dataDir, 'member')].map((path) => join(path, '.touch'))],
    ['file', ['w'], logFilesOf(host)],
  ];
  const isHandedOver = (path: string): boolean =>
    stateDirectory !== undefined &&
    `${path}/`.startsWith(`${stateDirectory}/`) &&
    statIfVisible(stateDirectory)?.uid !== account.uid;
  return needs.flatMap(([part, permissions, paths]) =>
    [...new Set(paths)].flatMap((path) => {
      const stat = isHandedOver(path) ? undefined : statIfVisible(path);
      const permission =
        stat &&
        permissions.find((one) => !isGranted(stat, account, one) && !isGrantedByAcl(path, account, one));
      const ways =
        part === 'parent' ? used.filter((one) => view.root.follow(one).startsWith(`${path}/`)) : [];
      const untrustedLink =
        permission &&
        ([path, ...ways].map((one) => findUntrustedLink(one)).find(Boolean) ??
          view.root.untrustedLinkTo(path));
      return permission
        ? {
            path,
            part,
            permission,
            owner: `${stat.uid}:${stat.gid} with mode ${(stat.mode & 0o777).toString(8)}`,
            ownerUid: stat.uid,
            ...(linkAt(snapDir) && `${path}/`.startsWith(`${snapDir}/`) && { linkedTree: `${snapDir}/` }),
            ...(untrustedLink && { untrustedLink }),
            isShared: (stat.mode & 0o070) !== 0,
          }
        : [];
    }),
  );
}

/** Returns the directories of the data that are absent, and that etcd's user may not create. */
export function findUncreatable(host: Host): string[] {
  const { account, view, stateDirectory } = host;
  if (!account || account.uid === 0 || view.mounts.length > 0) return [];
  return [dataDirOf(host), settingPath(host, 'wal-dir')].flatMap((path) => {
    if (path === undefined || accessError(path, constants.F_OK) !== 'ENOENT') return [];
    if (view.root.untrustedLinkTo(path)) return [];
    if (stateDirectory !== undefined && `${path}/`.startsWith(`${stateDirectory}/`)) return [];
    const parent = nearestExisting(path);
    return isGranted(statSync(parent), account, 'w') || isGrantedByAcl(parent, account, 'w') ? [] : path;
  });
}

/** Returns the absent files in `log-outputs` that etcd cannot create. Only its rotation creates their directories. */
export function findUncreatableLogs(host: Host): string[] {
  const { account, settings, view, root } = host;
  const volumes = view.mounts.map(({ outside }) => root.resolve(outside));
  if (host.mayCreateDirectories || isSwitchedOn(settings, 'enable-log-rotation')) return [];
  return logPathsOf(host).filter((path) => {
    if (accessError(path, constants.F_OK) !== 'ENOENT' || volumes.includes(dirname(path))) return false;
    const parent = statIfVisible(dirname(path));
    return (
      !parent ||
      (!!account?.uid && !isGranted(parent, account, 'w') && !isGrantedByAcl(dirname(path), account, 'w'))
    );
  });
}

/** etcd builds a new WAL beside `wal-dir` and renames it, so its user must be able to write to the parent. */
export function isWalParentClosed(host: Host): boolean {
  const [{ account }, walDir] = [host, settingPath(host, 'wal-dir')];
  if (!account || account.uid === 0 || walDir === undefined || walDir.startsWith(`${dataDirOf(host)}/`))
    return false;
  const stat = statIfVisible(dirname(walDir));
  return (
    stat !== undefined && !isGranted(stat, account, 'w') && !isGrantedByAcl(dirname(walDir), account, 'w')
  );
}

/** Returns the links among the files of a pod whose targets its container lacks. */
export function findBrokenLinks({ view, settings }: Host): Array<{ path: string; target: string }> {
  const member = join(etcdDataDirOf(settings), 'member');
  const files = [...settings.values].flatMap(([name, { text }]) => (name.endsWith('-file') ? text : []));
  const wal = settingText(settings, 'wal-dir') ? [] : [join(member, 'wal')];
  return [member, join(member, 'snap'), join(member, 'snap/db'), ...wal, ...files].flatMap((inside) => {
    if (!mountOf(view, dirname(inside))) return [];
    const path = join(localPathIn(view, dirname(inside)), basename(inside));
    const target = linkAt(path);
    const isBroken =
      target !== undefined && !mountOf(view, resolve(view.workingDirectory, dirname(inside), target));
    return isBroken ? { path, target } : [];
  });
}

function revocationListsOf(host: Host): string[] {
  return (['peer', 'client'] as const)
    .filter((side) => listensWithTls(host, side))
    .flatMap((side) => settingPath(host, `${side}-crl-file`) ?? []);
}

/** Returns the readable revocation lists. etcd reads them at each connection. */
export function readRevocationLists(host: Host): RevocationList[] {
  return [...new Set(revocationListsOf(host))].flatMap((path) => readRevocationList(path) ?? []);
}

/** Returns the revocation lists and the keys for tokens that the settings name, and that do not exist. */
export function findMissingFiles(host: Host): string[] {
  const { settings, view } = host;
  const keys = settingList(settings, 'auth-token').flatMap(
    (option) => /^(?:pub|priv)-key=(.+)/.exec(option)?.[1] ?? [],
  );
  const isMissing = (path: string): boolean => accessError(path, constants.F_OK) === 'ENOENT';
  // A value that is not an absolute path may be the secret itself.
  const nameOf = (key: string): string =>
    key.startsWith('/') ? localPathIn(view, key) : 'the key file in auth-token';
  return [
    ...revocationListsOf(host).filter(isMissing),
    ...keys.filter((key) => isMissing(localPathIn(view, key))).map(nameOf),
  ];
}

const listIfVisible = (path: string): string[] =>
  isDirectory(path) && accessError(path, constants.R_OK) === undefined ? listNames(path) : [];

/** etcd reads all segments and its newest raft snapshot, and opens the segments from that snapshot on for writing. */
function filesOpenedAtStart(snapDir: string, walDir: string): Record<'read' | 'written', string[]> {
  const snap = listIfVisible(snapDir).findLast((name) => parseSnapName(name));
  const snapIndex = parseSnapName(snap ?? '')?.index;
  const names = listIfVisible(walDir).filter((name) => parseSegmentName(name));
  const first = names.findLastIndex((name) => parseSegmentName(name)!.index <= (snapIndex ?? 0));
  const segments = names.map((name) => join(walDir, name));
  return {
    read: [...segments.slice(0, first), ...(snap ? [join(snapDir, snap)] : [])],
    written: [join(snapDir, 'db'), ...segments.slice(first)],
  };
}

function isGranted({ uid, gid, mode }: Stats, account: Account, permission: Permission): boolean {
  const shift = uid === account.uid ? 6 : account.gids.includes(gid) ? 3 : 0;
  return ((mode >> shift) & BITS[permission]) !== 0;
}

/** Node cannot read an ACL, so root asks the kernel as etcd's user. */
function isGrantedByAcl(path: string, { uid, gids: [gid] }: Account, permission: Permission): boolean {
  if (process.getuid?.() !== 0) return false;
  return (
    spawnSync('/usr/bin/test', [`-${permission}`, `./${basename(path)}`], { cwd: dirname(path), uid, gid })
      .status === 0
  );
}

/** Returns the code of the error, or undefined if this process has the access. */
function accessError(path: string, mode: number): string | undefined {
  try {
    accessSync(path, mode);
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}

const snapDirOf = (host: Host): string => join(dataDirOf(host), 'member/snap');

/** Returns the paths of the data that a link or a mount can put on a disk of their own. */
function dataPathsOf(host: Host): string[] {
  const [snapDir, walDir] = [snapDirOf(host), hostWalDirOf(host)];
  const segments = childrenOf(walDir).filter((path) => parseSegmentName(basename(path)));
  return [snapDir, join(snapDir, 'db'), walDir, ...segments];
}

/** Returns the planned mount that holds the data or the WAL, and is not mounted. */
export const findUnmounted = (host: Host): MissingMount | undefined =>
  findMissingMount(host.root, dataPathsOf(host));

/** Returns a link on the way to the data or the WAL whose target is missing. etcd exits at it. */
export function findDanglingLink(host: Host): { path: string; target: string } | undefined {
  const isMissing = (path: string): boolean => accessError(path, constants.F_OK) === 'ENOENT';
  const missingPartsOf = (path: string): string[] =>
    isMissing(path) ? [...missingPartsOf(dirname(path)), path] : [];
  const path = dataPathsOf(host)
    .flatMap(missingPartsOf)
    .find((one) => linkAt(one));
  return path === undefined ? undefined : { path, target: host.root.follow(path) };
}

export interface DiskSpace {
  /** A directory of etcd on the file system. */
  path: string;
  holdsWal: boolean;
  /** Bytes that etcd's user may still write. It is 0 if no inode is left. */
  freeBytes: number;
  /** Bytes that are already allocated for the next WAL segment, or for a database that the leader is sending. */
  spareBytes: number;
  sizeBytes: number;
  lacksInodes: boolean;
  /** Whether the mount of this process is read-only. That of etcd can be another one. */
  isReadOnly: boolean;
  /** The option that shows that the file system takes no writes through any mount. */
  failure?: string | undefined;
}

const childrenOf = (path: string): string[] =>
  accessError(path, constants.R_OK) === undefined && isDirectory(path)
    ? listNames(path).map((name) => join(path, name))
    : [];

/** etcd receives the database of the leader under a temporary name, and then renames it (api/snap/db.go). */
const listIncomingDatabases = (dataDir: string): string[] =>
  childrenOf(join(dataDir, 'member/snap')).filter((path) => /(?:\/tmp\d+|\.snap\.db)$/.test(path));

/** On ext4, root may use more blocks than other users, but not those that the file system keeps for its metadata. */
export function freeBlocksOfRoot({
  type,
  bavail,
  bfree,
  blocks,
}: Omit<StatsFs, 'bsize' | 'files' | 'ffree'>): number {
  const kept = Math.min(EXT4_KEPT.blocksMax, Math.ceil(blocks * EXT4_KEPT.share));
  return type === EXT4_MAGIC ? Math.max(bavail, bfree - kept) : bavail;
}

/** Returns the option of a failed file system at a real path. `mountInfo` has the format of proc_pid_mountinfo(5). */
export function findMountFailure(path: string, mountInfo: string): string | undefined {
  const mounts = Array.from(mountInfo.matchAll(/^(?:\S+ ){4}(\S+) .* (\S+)$/gm), ([, point, options]) => ({
    point: join(point!.replaceAll('\\040', ' '), '/'),
    options: options!.split(','),
  }));
  const holding = mounts.filter(({ point }) => `${path}/`.startsWith(point));
  const innermost = holding.sort((a, b) => a.point.length - b.point.length).at(-1);
  return innermost?.options.find((option) => FAILURE_OPTIONS.includes(option));
}

/** Returns the space for the WAL, and for the database. */
export function readDiskSpace(host: Host): DiskSpace[] {
  const [dataDir, database] = [dataDirOf(host), join(snapDirOf(host), 'db')];
  const device = statIfVisible(database)?.dev;
  const hasOwnDisk = device !== undefined && device !== statIfVisible(dataDir)?.dev;
  return [hostWalDirOf(host), hasOwnDisk ? dirname(realPathOf(database)) : dataDir].flatMap(
    (directory, at) => {
      if (accessError(directory, constants.F_OK) === 'EACCES') return [];
      const path = nearestExisting(directory);
      const stats = statfsSync(path);
      const { bavail, bsize, blocks, files, ffree } = stats;
      const freeBlocks = (host.account?.uid ?? 0) === 0 ? freeBlocksOfRoot(stats) : bavail;
      const lacksInodes = files > 0 && ffree === 0;
      const isReadOnly = accessError(path, constants.W_OK) === 'EROFS';
      const spares = at === 0 ? [join(directory, SPARE_SEGMENT)] : listIncomingDatabases(dataDir);
      const spareBytes = spares.reduce(
        (sum, one) => sum + (statIfVisible(one)?.blocks ?? 0) * STAT_BLOCK_BYTES,
        0,
      );
      return {
        path,
        holdsWal: at === 0,
        lacksInodes,
        freeBytes: lacksInodes ? 0 : freeBlocks * bsize,
        spareBytes,
        sizeBytes: blocks * bsize,
        isReadOnly,
        failure: findMountFailure(realPathOf(path), readProcessFile('/proc/self/mountinfo') ?? ''),
      };
    },
  );
}

/** Times in milliseconds since 1970. Each is 0 if it is unknown. */
export interface FileTimes {
  walCreatedMs: number;
  /** Last write to the database. */
  dataChangedMs: number;
  /** Last edit of the file that defines etcd, and its last edit or move. */
  sourceChangedMs: number;
  sourceMovedMs: number;
  /** The directories near the data directory, or in the usual places, whose databases were written later. */
  newerSiblings: string[];
  /** All other member directories in those places, also renamed ones in the data directory. */
  nearbyMemberDirs: string[];
  /** The nearby ones whose databases were last written before the WAL was created. */
  olderMemberDirs: string[];
  /** The nearby ones whose WALs were created after this one. */
  youngerMemberDirs: string[];
}

/** `isSkeleton` means that the data directory holds only what a failed first start leaves, so that any other data is newer. */
export function readFileTimes(host: Host, { isSkeleton }: { isSkeleton: boolean }): FileTimes {
  const timeOf = (path: string, name: 'birthtimeMs' | 'mtimeMs' | 'ctimeMs'): number =>
    accessError(path, constants.F_OK) === undefined ? statSync(path)[name] : 0;
  const [dataDir, parent] = [dataDirOf(host), dirname(dataDirOf(host))];
  const dataChangedMs = writtenMsOf(dataDir);
  const memberDir = join(dataDir, 'member');
  // A copy that preserves times is created after its last change.
  const isCopy = timeOf(memberDir, 'birthtimeMs') > timeOf(memberDir, 'mtimeMs');
  const walCreatedMs = isCopy ? timeOf(memberDir, 'mtimeMs') : timeOf(hostWalDirOf(host), 'birthtimeMs');
  const usual = USUAL_PARENTS.flatMap((path) => childrenOf(host.root.resolve(path)));
  const siblings = [...new Set([...childrenOf(parent), parent, ...childrenOf(dataDir), ...usual])].filter(
    (path) => path !== dataDir && writtenMsOf(path) > 0,
  );
  const nearbyMemberDirs = [...siblings.map((path) => join(path, 'member')), ...childrenOf(dataDir)].filter(
    (path) => path !== memberDir && timeOf(join(path, 'snap/db'), 'mtimeMs') > 0,
  );
  // A manifest also moves with its directory. A rename changes the ctime of that, and a new entry its mtime too.
  const folder = dirname(host.source);
  const mayBeRenamed = host.manifestFault?.kind === 'moved' && basename(folder).includes('manifests');
  const isRenamed = mayBeRenamed && timeOf(folder, 'ctimeMs') > timeOf(folder, 'mtimeMs');
  return {
    walCreatedMs,
    dataChangedMs,
    sourceChangedMs: timeOf(host.source, 'mtimeMs'),
    sourceMovedMs: Math.max(timeOf(host.source, 'ctimeMs'), isRenamed ? timeOf(folder, 'ctimeMs') : 0),
    newerSiblings: siblings.filter((path) => isSkeleton || writtenMsOf(path) > dataChangedMs),
    nearbyMemberDirs,
    youngerMemberDirs: nearbyMemberDirs.filter(
      (path) => timeOf(join(path, 'wal'), 'birthtimeMs') > walCreatedMs,
    ),
    olderMemberDirs: nearbyMemberDirs.filter(
      (path) => timeOf(join(path, 'snap/db'), 'mtimeMs') < walCreatedMs,
    ),
  };
}
