/** Checks of the place of the data, and of its disk. */
import { type StatsFs, statfsSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDirectory, nearestExisting } from '../../../base/fs/directory.ts';
import { identityIfVisible, isSameFile } from '../../../base/fs/open-file-holders.ts';
import { humanizeBytes, plural } from '../../../base/text/humanize.ts';
import { ToolError } from '../../../errors.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../../format/datadir.ts';
import { SEGMENT_SIZE } from '../../../format/wal/layout.ts';
import { groupMemberFiles } from '../../../datadir/file-sizes.ts';
import { findStrayEntry, memberDatabasePath } from '../../../datadir/paths.ts';
import { readMemberSummary } from '../../../datadir/summary.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import {
  dataDirOf,
  dataPlaceOf,
  type Host,
  hostWalDirOf,
  runsInContainer,
  unmountedPaths,
} from '../../host.ts';
import { readRunningHost } from '../../machine.ts';
import { describeMissingMount, findUnmounted } from '../../mounts.ts';
import { listOpenFiles, readProcessFile } from '../../processes.ts';
import { linkAt } from '../../root.ts';
import type { LocalFix, UsageRow } from '../facts.ts';
import { isUnusedRestore } from '../gather/nearby.ts';
import { describeRows, USAGE_ROW_COUNT } from '../space.ts';
import { type LocalCheck, warningIf } from './check.ts';

/** Room for a few segments. A defragmentation, and a database from the leader, each need a second copy on top. */
const RESERVE_BYTES = 4 * SEGMENT_SIZE;
/** Room for one large request in the database. */
const GROWTH_BYTES = 1 << 20;
/** At its start, etcd allocates its next WAL segment in this file, or reuses the file. */
const SPARE_SEGMENT = '0.tmp';
const STAT_BLOCK_BYTES = 512;
const EXT4_MAGIC = 0xef53;
/** ext4 keeps 2 % of the device (fs/ext4/super.c). That is a larger share of the blocks that statfs reports. */
const EXT4_KEPT = { share: 0.025, blocksMax: 4096 };

/** A file that has left the volume of a container has no name there, so only its kind of lock identifies it. */
const OPEN_PARTS = {
  database: { lock: 'FLOCK', pattern: /\/snap[^/]*\/db[^/]*$/ },
  WAL: { lock: 'OFDLCK', pattern: /\.wal$/ },
};

/** Returns the open files of a part, each with its link below `/proc`. */
function listOpenParts(pid: number, part: keyof typeof OPEN_PARTS): Array<{ link: string; name: string }> {
  const { lock, pattern } = OPEN_PARTS[part];
  const hasLock = (link: string): boolean =>
    readProcessFile(link.replace('/fd/', '/fdinfo/'))?.includes(` ${lock} `) ?? false;
  return listOpenFiles(pid)
    .map(({ link, target }) => ({ link, name: target.replace(/ \(deleted\)$/, '') }))
    .filter(({ name, link }) => pattern.test(name) || (name === '/' && hasLock(link)));
}

function saveFix(pid: number | undefined): LocalFix | undefined {
  const path = pid === undefined ? undefined : listOpenParts(pid, 'database').at(-1)?.link;
  return path === undefined ? undefined : { kind: 'save', path };
}

/** The kubelet creates a container at each start. Docker keeps one until it is removed or recreated. */
export const checkDataVolume: LocalCheck = ({ host, machine }) => ({
  proof: unmountedPaths(host, ['data-dir', 'wal-dir']),
  fix: saveFix(machine?.pid),
  level: warningIf(runsInContainer(host)),
});

/** etcd keeps its database and its last WAL segments open, and serves from them whatever happens to their paths. */
export const checkDetached: LocalCheck = ({ host, machine, data }) => {
  const pid = machine?.pid;
  if (pid === undefined || data.accessError !== undefined) return undefined;
  // A unit can have mounts that its settings do not show. The next container of a pod gets the paths of the host.
  const [running, roots] =
    host.kind === 'systemd' ? [readRunningHost(pid) ?? host, ['', `/proc/${pid}/root`]] : [host, ['']];
  const expectedPaths = {
    database: () => memberDatabasePath(join(dataDirOf(running), MEMBER_DIRECTORY)),
    WAL: (name: string) => join(hostWalDirOf(running), basename(name)),
  };
  const proof = (['database', 'WAL'] as const).flatMap((part) => {
    const files = listOpenParts(pid, part);
    const isAttached = files.some(({ link, name }) =>
      roots.some((root) => isSameFile(link, root + expectedPaths[part](name))),
    );
    if (files.length === 0 || isAttached) return [];
    const { link, name } = files.at(-1)!;
    return `the ${part} that process ${pid} writes to ${isSameFile(link, name) ? `is now ${name}` : 'was deleted or moved'}`;
  });
  return { proof, fix: saveFix(pid) };
};

export const checkMount: LocalCheck = ({ host, data }) => {
  const missing = findUnmounted(host);
  // The line in fstab can be out of date.
  const isInUse = data.hasKeyWrites === true && (data.revision ?? 0) > EMPTY_STORE_REVISION;
  if (missing)
    return {
      proof: [`${describeMissingMount(missing)}, although ${missing.unit ?? '/etc/fstab'} lists it`],
      level: warningIf(isInUse),
    };
  const paths = [dataDirOf(host), join(dataDirOf(host), MEMBER_DIRECTORY), hostWalDirOf(host)];
  const dangling = paths.filter(
    (path) => linkAt(path) && !identityIfVisible(path) && data.accessError === undefined,
  );
  return { proof: dangling.map((path) => `${path} is a link to ${linkAt(path)}, which does not exist`) };
};

export const checkStrandedWal: LocalCheck = ({ host, data, own }) => {
  const memberDir = join(dataDirOf(host), MEMBER_DIRECTORY);
  const [inside, walDir] = [join(memberDir, WAL_DIRECTORY), hostWalDirOf(host)];
  if (data.accessError !== undefined || !isDirectory(inside) || isSameFile(inside, walDir)) return undefined;
  const stranded = readMemberSummary({ memberDir, walDir: inside });
  const isNewWal =
    data.isBootstrapped === true && !data.hasKeyWrites && (data.revision ?? 0) > EMPTY_STORE_REVISION;
  // A restore writes one entry for each member, and one without --wal-dir leaves the old WAL in use.
  const { consistentIndex = Infinity, members = [] } = data.schema ?? {};
  const isOldWal =
    data.wal === 'used' &&
    stranded.wal === 'unused' &&
    consistentIndex <= members.length &&
    !own.status?.reads;
  if (stranded.memberId === undefined || !(data.wal === 'absent' || isNewWal || isOldWal)) return undefined;
  return {
    proof: [
      `${inside} has a WAL`,
      `${walDir} has ${data.wal === 'absent' ? 'none' : 'one that does not fit the database'}`,
    ],
  };
};

export const checkStrayEntry: LocalCheck = ({ host, data }) => {
  // A v2 proxy has no WAL, and owns the directory `proxy`.
  if (data.accessError !== undefined || data.wal === 'absent') return undefined;
  const stray = findStrayEntry(join(dataDirOf(host), MEMBER_DIRECTORY), hostWalDirOf(host));
  return stray && { proof: [`${stray.path}: ${stray.obstacle}`] };
};

/** A restore that was copied into place has the ids of the data in use. */
export const checkUnusedRestores: LocalCheck = ({ host, data, nearby }) => {
  const isInPlace = (clusterId: bigint | undefined): boolean =>
    clusterId === data.clusterId && !data.isBootstrapped;
  const lines = nearby
    .filter((one) => !one.isGivenUp && isUnusedRestore(one.data) && !isInPlace(one.data.clusterId))
    .map((one) => `${one.memberDir} is a restore at revision ${one.data.revision ?? 0}`);
  const origin = host.kind === 'kubeadm' ? ', by the hostPath of its volume' : '';
  return {
    proof:
      lines.length > 0 ? [...lines, `etcd uses ${join(dataDirOf(host), MEMBER_DIRECTORY)}${origin}`] : [],
  };
};

interface DiskSpace {
  /** A directory of etcd on the file system. */
  path: string;
  holdsWal: boolean;
  /** Bytes that etcd's user may still write. It is 0 if no inode is left. */
  freeBytes: number;
  usedBytes: number;
  lacksInodes: boolean;
}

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

/** Returns the space for the WAL, and for the database. A directory that this process cannot see is left out. */
export function readDiskSpace(host: Host): DiskSpace[] {
  return [hostWalDirOf(host), dataDirOf(host)].flatMap((directory, at) => {
    try {
      const path = nearestExisting(directory);
      const stats = statfsSync(path);
      const freeBlocks = host.account?.uid ? stats.bavail : freeBlocksOfRoot(stats);
      const lacksInodes = stats.files > 0 && stats.ffree === 0;
      const freeBytes = lacksInodes ? 0 : freeBlocks * stats.bsize;
      const usedBytes = (stats.blocks - stats.bfree) * stats.bsize;
      return { path, holdsWal: at === 0, lacksInodes, freeBytes, usedBytes };
    } catch {
      return [];
    }
  });
}

const describeSpace = ({ path, freeBytes, lacksInodes }: DiskSpace): string =>
  `the file system of ${path} has ${lacksInodes ? 'no free inode' : `${humanizeBytes(freeBytes)} free`}`;

/** Returns the largest users of a disk. Returns none if it lacks inodes, or if the files of etcd are unreadable. */
function listLargestUsers(host: Host, disk: DiskSpace): UsageRow[] {
  if (disk.lacksInodes) return [];
  try {
    const { dataDir, walDir } = dataPlaceOf(host);
    const device = identityIfVisible(disk.path)?.dev;
    const own = groupMemberFiles(dataDir, walDir)
      .filter(({ path }) => identityIfVisible(path)?.dev === device)
      .map(({ name, use, sizeBytes }) => ({
        name: use === 'unused' ? join(dataDir, name) : name,
        use,
        sizeBytes,
      }));
    const restBytes = own.reduce((rest, { sizeBytes }) => rest - sizeBytes, disk.usedBytes);
    const rest = { name: 'the rest of that file system', use: 'outside', sizeBytes: restBytes } as const;
    const rows = restBytes > 0 ? [...own, rest] : own;
    return rows.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, USAGE_ROW_COUNT);
  } catch (error) {
    if (error instanceof ToolError) return [];
    throw error;
  }
}

function proveLackOfSpace(host: Host, disk: DiskSpace, need: string): { proof: string[]; usage: UsageRow[] } {
  const usage = listLargestUsers(host, disk);
  return { proof: [describeSpace(disk), need, ...describeRows(usage)], usage };
}

function findFullDisk(host: Host): DiskSpace | undefined {
  const spare = join(hostWalDirOf(host), SPARE_SEGMENT);
  const spareBytes = identityIfVisible(spare) ? statSync(spare).blocks * STAT_BLOCK_BYTES : 0;
  const neededBytes = ({ holdsWal }: DiskSpace): number =>
    GROWTH_BYTES + (holdsWal ? Math.max(0, SEGMENT_SIZE - spareBytes) : 0);
  return readDiskSpace(host).find((disk) => disk.freeBytes < neededBytes(disk));
}

export const checkFullDisk: LocalCheck = ({ host }) => {
  const full = findFullDisk(host);
  if (!full) return undefined;
  const need = `etcd needs ${humanizeBytes(SEGMENT_SIZE)} for its next WAL segment, and room for its database to grow`;
  // A running etcd exits at the next write that enlarges its database.
  return {
    ...proveLackOfSpace(host, full, need),
    level: full.freeBytes < GROWTH_BYTES ? 'cause' : undefined,
  };
};

export const checkLowDisk: LocalCheck = ({ host, data }) => {
  const neededBytes = ({ holdsWal }: DiskSpace): number =>
    RESERVE_BYTES + (holdsWal ? 0 : (data.sizeBytes ?? 0));
  const low = readDiskSpace(host).findLast((disk) => disk.freeBytes < neededBytes(disk));
  if (!low || findFullDisk(host)) return undefined;
  const need = `etcd needs ${humanizeBytes(neededBytes(low))} for new WAL segments and a defragmentation`;
  return proveLackOfSpace(host, low, need);
};

/** etcd keeps its next segment open as `0.tmp` or `1.tmp`. Source: etcd v3.6 server/storage/wal/file_pipeline.go. */
export const checkNextSegment: LocalCheck = ({ machine, own }) => {
  if (machine?.pid === undefined || !own.metrics?.hasLeader) return undefined;
  const paths = listOpenFiles(machine.pid).map(({ target }) => target);
  const isLacking =
    paths.some((path) => path.endsWith('.wal')) && !paths.some((path) => /\/[01]\.tmp$/.test(path));
  return { proof: isLacking ? [`process ${machine.pid} has no .tmp file open, as after a full disk`] : [] };
};

/** Finds a disk on which a tenth of the syncs stall. `slowness.ts` has the warnings about a merely slow one. */
export const checkStallingDisk: LocalCheck = ({ own }) => {
  const { syncs = [] } = own.status?.timings ?? {};
  const stalling = syncs.filter(({ stallCount, count }) => stallCount > 1 && stallCount >= count / 10);
  const proof = stalling.map(
    ({ part, stallCount, count }) =>
      `${stallCount} of ${plural(count, 'sync')} of the ${part} took more than a second`,
  );
  return { proof };
};
