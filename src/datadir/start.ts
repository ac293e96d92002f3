/**
 * Determines the snapshot from which a given etcd version would start, or why it cannot.
 *
 * Up to 3.6 a server starts from the newest .snap file that has a committed snapshot record in the WAL. 3.7 starts from
 * the last such record itself. `upgrade.ts` checks the versions stored in the data. Source: etcd v3.6 and v3.7
 * server/etcdserver/bootstrap.go; confirmed with real servers.
 */
import { receivedName } from '../format/snap/file.ts';
import type { SegmentName } from '../format/wal/name.ts';
import { TRAITS, type Version } from '../store/versions.ts';

/** Position of a raft snapshot in the WAL. */
export interface SnapPoint {
  term: number;
  index: number;
}

export interface Directory {
  segments: readonly SegmentName[];
  /** Snapshot records in WAL order. Includes {0, 0} if segment 0 exists. */
  records: readonly SnapPoint[];
  /** Commit index of the last HardState. */
  commit: number;
  /** Whether a HardState was read. Without one, `commit` is not known. */
  hasState?: boolean | undefined;
  /** .snap files that decode, newest name first. */
  snaps: readonly SnapPoint[];
  /** Index of the first entry after the last gap in the WAL. A raft snapshot from the leader leaves a gap. */
  firstIndex?: number | undefined;
  /** Index of the last WAL entry. */
  lastIndex: number;
  /** Consistent index of the database; undefined if it has applied no entry. */
  consistentIndex: number | undefined;
  /** Names of the files in snap/. They are used to look for a database received from a leader (`<index>.snap.db`). */
  snapNames: readonly string[];
}

/** `index` is the snapshot to start from; 0 means the beginning of the WAL. */
export type Start = { index: number; obstacle?: undefined } | { index?: undefined; obstacle: string };

export function predictStart(version: Version, directory: Directory): Start {
  const point = chooseSnap(version, directory);
  const obstacle = obstacleAt(point.index, directory) ?? lackOfVoters(version, directory);
  return obstacle === undefined ? { index: point.index } : { obstacle };
}

/** Term of a raft snapshot written by `snapshot restore`. A server never uses it: the first leader has term 2. */
export const RESTORE_TERM = 1;
const BEGINNING: SnapPoint = { term: 0, index: 0 };

function chooseSnap(version: Version, directory: Directory): SnapPoint {
  if (!TRAITS[version].readsSnapFile) return committedRecords(directory).at(-1) ?? BEGINNING;
  return findStartSnap(directory.snaps, directory) ?? BEGINNING;
}

type Recorded = Pick<Directory, 'records' | 'commit'>;

/** Returns the snapshot records that a server may start from. */
export function committedRecords({ records, commit }: Recorded): SnapPoint[] {
  return records.filter(({ index }) => index <= commit);
}

/** Returns the first of the .snap files that has a committed record in the WAL. */
export function findStartSnap<T extends SnapPoint>(snaps: readonly T[], wal: Recorded): T | undefined {
  const records = committedRecords(wal);
  return snaps.find((snap) => records.some(({ index, term }) => index === snap.index && term === snap.term));
}

function obstacleAt(index: number, directory: Directory): string | undefined {
  const { segments, consistentIndex = 0, snapNames, firstIndex = 1, lastIndex } = directory;
  if (!segments.some((segment) => segment.index <= index)) {
    return `it would read the WAL from index ${index}, but the oldest segment begins at ${segments[0]?.index ?? 'none'}`;
  }
  if (!directory.records.some((record) => record.index === index)) {
    return `the WAL holds no record of the snapshot at ${index}`;
  }
  if (index > consistentIndex) {
    const received = receivedName(index);
    const reach = consistentIndex > 0 ? `only reaches ${consistentIndex}` : 'shows no applied entry';
    if (!snapNames.includes(received)) {
      return `its snapshot is at ${index}, but the database ${reach}, and ${received} is missing`;
    }
  }
  if (directory.commit > Math.max(lastIndex, index)) {
    return `the WAL is committed up to entry ${directory.commit}, but ends at ${lastIndex}`;
  }
  if (index + 1 < firstIndex)
    return `it would read the WAL from index ${index}, but entry ${firstIndex - 1} is missing`;
  return undefined;
}

/** Up to 3.6, raft learns its voters from committed entries. Without any, the server waits forever. */
function lackOfVoters(
  version: Version,
  { commit, hasState, consistentIndex = 0 }: Directory,
): string | undefined {
  if (!hasState || commit > 0 || consistentIndex === 0 || !TRAITS[version].readsSnapFile) return undefined;
  return `the database has applied entry ${consistentIndex}, but the WAL commits no entry, not even a member`;
}

/** Default of `--quota-backend-bytes` (etcd v3.6 server/storage/quota.go). */
export const DEFAULT_QUOTA = 2 * 1024 ** 3;
