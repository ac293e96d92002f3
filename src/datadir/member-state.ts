/** The data from a member's files that determines how a server starts from them. */
import type { SegmentName } from '../format/wal/name.ts';
import type { SchemaState } from '../store/schema/state.ts';
import type { Version } from '../store/versions.ts';
import type { ClusterLog } from './cluster-log.ts';
import type { EffectiveWal } from './effective-wal.ts';
import type { Snap } from './snap-reader.ts';
import { type SnapPoint, predictStart } from './start.ts';

export interface MemberState {
  schema: SchemaState;
  log: ClusterLog;
  segments: readonly SegmentName[];
  /** Snapshot records in WAL order. */
  records: readonly SnapPoint[];
  /** Commit index of the last HardState. */
  commit: number;
  /** Whether a HardState was read. */
  hasState?: boolean | undefined;
  /** Index of the first entry after the last gap in the WAL. A raft snapshot from the leader leaves a gap. */
  firstIndex?: number | undefined;
  /** Index of the last WAL entry. */
  lastIndex: number;
  /** Term of the last entry that the database has applied, if the WAL holds it. */
  appliedTerm?: number | undefined;
  /** The .snap files in descending order of their names, which is the order in which servers try them. */
  snaps: readonly Snap[];
  /** All names in snap/. */
  snapNames: readonly string[];
}

/**
 * Returns the index of the snapshot that a server would start from, or a string with the reason why it cannot start.
 * The versions stored in the data are not checked.
 */
export function startIndex(version: Version, { schema, ...member }: MemberState): number | string {
  const start = predictStart(version, {
    ...member,
    consistentIndex: schema.consistentIndex,
  });
  return start.obstacle ?? start.index;
}

/** Returns the .snap file for the snapshot record at `index`. Index 0 has no file. */
export function snapAt(
  index: number,
  { snaps, records }: Pick<MemberState, 'snaps' | 'records'>,
): Snap | undefined {
  if (index === 0) return undefined;
  return snaps.find(
    (snap) =>
      snap.index === index && records.some((record) => record.index === index && record.term === snap.term),
  );
}

/** Combines what was read from the database, the WAL and the snap directory. */
export function buildMemberState(
  schema: SchemaState,
  wal: EffectiveWal,
  { snaps, snapNames }: Pick<MemberState, 'snaps' | 'snapNames'>,
): MemberState {
  const { cluster: log, segments, records, commit, reader } = wal;
  const appliedTerm = wal.termAt(schema.consistentIndex ?? 0);
  return {
    schema,
    log,
    segments,
    records,
    commit,
    hasState: reader.state !== undefined,
    firstIndex: wal.firstIndex,
    lastIndex: reader.lastIndex ?? 0,
    appliedTerm,
    snaps,
    snapNames,
  };
}
