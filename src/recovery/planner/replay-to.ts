/**
 * Moves a base to the point that a recovery aims at: forwards through the WAL, or back to an older revision.
 *
 * If a restored member has compacted the point of `--until`, its WAL is applied to the backup of the restore, and the
 * result is PARTIAL.
 */
import { limitYoungGeneration } from '../../base/bytes/garbage.ts';
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { listVoterIds } from '../../datadir/membership.ts';
import { type Replay, replayEntries } from '../../datadir/replay.ts';
import { resolveUntil } from '../evidence/until.ts';
import type { Applier } from '../../store/apply/applier.ts';
import { type Pair, readChanged } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { type IndexedRecords, indexRecords } from '../../store/mvcc/index-records.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { TRAITS, type Version } from '../../store/versions.ts';
import type { RecoveryBase } from './bases.ts';
import type { AppliedPoint, MergedWal } from './inputs/merged-wal.ts';
import type { Loss } from '../evidence/losses.ts';
import { withLostCompares } from './salvage/lost-writes.ts';
import type { Repaired } from './salvage/repair-history.ts';
import { replaceLostLeases } from './salvage/small-buckets.ts';

/** Number of entries from which a replay needs much memory. */
const MANY_ENTRIES = 10_000;

/** The last revision and the last entry to include. `Infinity` means no limit. */
export interface Goal {
  revision: number;
  index: number;
}

export interface ReplayJob {
  wal: MergedWal;
  goal: Goal;
  /** The etcd version of the data, and the version whose rules apply the WAL. */
  version: Version;
  targetVersion: Version;
  keepTail: boolean;
  keepsGaps: boolean;
  /** Leaves the records in place that a compaction in the WAL would delete. */
  keepsHistory?: boolean;
  pacer: Pacer;
}

export interface Replayed {
  base: RecoveryBase;
  rows: Overlay;
  revision: number;
  /** The last entry that `rows` reflect, if it is known. */
  point: AppliedPoint | undefined;
  /** Undefined if no entry was applied. */
  replay: Omit<Replay, 'lastIndex'> | undefined;
  /** Whether the goal was reached. */
  isAtGoal: boolean;
  losses: Loss[];
  warnings: string[];
}

/** Returns whether a state is past the goal. */
export function isPastGoal(
  { revision, point }: Pick<RecoveryBase, 'revision' | 'point'>,
  goal: Goal,
): boolean {
  return revision > goal.revision || (point?.index ?? 0) > goal.index;
}

/** Returns undefined if the base is past the goal, and a compaction has removed the history back to it. */
export async function replayTo(
  base: RecoveryBase,
  job: ReplayJob,
  salvaged?: IndexedRecords & Repaired,
): Promise<Replayed | undefined> {
  if (isPastGoal(base, job.goal)) return await rollBack(base, job);
  const { wal, goal, version, targetVersion, keepTail, keepsHistory, pacer } = job;
  const rows = new Overlay(base.rows);
  const losses: Loss[] = [];
  let { point, revision } = base;
  const isAtGoal = (): boolean => revision >= goal.revision || (point?.index ?? 0) >= goal.index;
  function* select({ cluster, keys }: Applier): Generator<WalEntry> {
    for (const entry of wal.entriesAfter(base.point!, {
      voters: () => listVoterIds(cluster.members()),
      keepTail,
    })) {
      yield salvaged ? withLostCompares(entry, salvaged) : entry;
      point = { index: entry.index, term: entry.term };
      revision = keys.revision;
      if (isAtGoal()) return;
    }
  }
  const onMalformed = ({ message }: Error, index: number): void =>
    void losses.push({ kind: 'later-writes', message: `entry ${index} cannot be applied: ${message}` });
  const options = {
    version: targetVersion,
    hasTerm: TRAITS[version].storesTerm,
    indexed: salvaged,
    keepsHistory,
    // Only the entries after a member's own database may never have been applied by a running member.
    keepsTxnReads: base.kind !== 'database',
    onMalformed,
    pacer,
  };
  const isContinued = point !== undefined && !isAtGoal() && wal.continues(point);
  if (isContinued && wal.lastIndex - point!.index > MANY_ENTRIES) limitYoungGeneration();
  const replay = isContinued ? await replayEntries(rows, select, options) : undefined;
  return { base, rows, revision, point, replay, isAtGoal: isAtGoal(), losses, warnings: [] };
}

/** Drops the records after the goal. The other buckets have no history, so they stay as they are. */
async function rollBack(base: RecoveryBase, { wal, goal, pacer }: ReplayJob): Promise<Replayed | undefined> {
  const index = base.point?.index;
  const entries = (): Iterable<WalEntry> => wal.entriesIn(0, index ?? wal.lastIndex);
  const subject = { ...base, index, entries, isFromStart: wal.isFromStart, pacer };
  // The hint for a complete WAL is to run a recovery, which has already tried that WAL.
  const orNothing = (error: unknown): Pick<Goal, 'revision'> => {
    if (wal.isFromStart && error instanceof ToolError && error.code === 'recover.until')
      return { revision: -Infinity };
    throw error;
  };
  const { revision } =
    goal.index < Infinity ? await resolveUntil({ index: goal.index }, subject).catch(orNothing) : goal;
  if (revision < base.compactRevision) return undefined;
  const rows = new Overlay(new AtRevision(base.rows, revision));
  const { keys } = await indexRecords(rows, pacer);
  const warnings = [
    `leases, users and roles have no history, so they are those of revision ${base.revision}`,
    ...replaceLostLeases(rows, keys.leased()),
  ];
  return { base, rows, revision, point: undefined, replay: undefined, isAtGoal: true, losses: [], warnings };
}

/** Yields the records that the WAL has added to the base. */
export function* addedRecords({ base, rows }: Replayed): Generator<Pair> {
  const first = latin1(encodeRevision(base.revision + 1, 0));
  const names = rows.layering('key').changedKeys.filter((name) => name >= first);
  yield* readChanged(rows, 'key', names);
}
