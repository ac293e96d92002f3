/** Applies pieces to a backup of `backup --follow`, and judges the result by the next backup. */
import type { FollowedFiles, FollowedBackup } from '../../backups/streams.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { CorruptError, isInaccessible, RefusedError, ToolError } from '../../errors.ts';
import type { OpenedInput } from '../../input/input.ts';
import { openRecovery, type Recovery } from '../../recovery/recover-opening.ts';
import { GatheredLeaves } from '../../store/backend/gathered-leaves.ts';
import { openDatabase } from '../../store/database.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import { compactRevisionOf, readMarks } from '../../store/mvcc/marks.ts';

export interface OpenedBackup extends FollowedBackup {
  input: OpenedInput;
}

export interface ReplayRequest {
  destination: FollowedFiles;
  base: OpenedBackup;
  /** Without it, all pieces are applied. */
  next: OpenedBackup | undefined;
  wals: readonly OpenedInput[];
  /** The last entry that the pieces lead to. */
  reach: number;
}

/**
 * Returns the revision of the result, or undefined if the pieces do not lead to the next backup. Throws `backup.pieces`
 * for damage, and `recover.doubt` if nothing confirms the last pieces.
 */
export async function replayPieces(request: ReplayRequest, context: Context): Promise<number | undefined> {
  const { base, next, wals, reach } = request;
  const until = next && { index: Math.min(reach, next.index) };
  using recovery = await openRecovery([base.input, ...wals], { until }, context).catch((error: unknown) =>
    excuseError(error, request),
  );
  if (!recovery) return undefined;
  const { revision, losses } = recovery.report;
  const [loss] = losses;
  if (!next) {
    if (!loss) return revision;
    if (loss.kind === 'history' && !hasBreak(request)) throw misfit(request, loss.message);
    throw unproven(request, loss.message);
  }
  // Entries that change nothing make no piece, so the pieces can end before a backup with their last revision.
  if (reach < next.index && revision < next.revision) return undefined;
  const difference = await findDifference(recovery, next, context);
  if (difference === undefined) return revision;
  if (hasBreak(request) && (loss || reach < next.index)) return undefined;
  throw misfit(request, difference);
}

/** Returns whether a stream has begun in between. A restore can keep the cluster id, and uses the indexes again. */
function hasBreak({ destination, base, next }: ReplayRequest): boolean {
  const endMs = next?.timeMs ?? Infinity;
  return destination.streams.some(
    ([first]) => first!.sequence === 0 && base.timeMs < first!.timeMs && first!.timeMs <= endMs,
  );
}

/** Throws unless a break explains the error of a recovery. */
function excuseError(error: unknown, request: ReplayRequest): undefined {
  const isAboutData = error instanceof CorruptError || error instanceof RefusedError;
  if (!isAboutData || isInaccessible(error)) throw error;
  if (!hasBreak(request)) throw misfit(request, error.message);
  if (!request.next) throw unproven(request, error.message);
  return undefined;
}

/** Both states are hashed as if they had the later compaction, which a member can still be carrying out. */
async function findDifference(
  { rows, report }: Recovery,
  next: OpenedBackup,
  { signal }: Context,
): Promise<string | undefined> {
  using database = openDatabase(next.input.database);
  const states = [new GatheredLeaves(rows, { name: 'the replay', buckets: ['key', 'meta'] }), database.bolt];
  if (report.revision !== next.revision)
    return `the replay has revision ${report.revision}, and that backup ${next.revision}`;
  const compactRevision = Math.max(...states.map((state) => compactRevisionOf(readMarks(state))));
  const options = { revision: 0, compactRevision, pacer: new Pacer({ signal }) };
  const replayed = await hashKv(states[0]!, options);
  const stored = await hashKv(states[1]!, options);
  if (replayed.hash === stored.hash) return undefined;
  return `at revision ${next.revision}, the replay has HashKV ${replayed.hash}, and that backup ${stored.hash}`;
}

function misfit({ base, next }: ReplayRequest, reason: string): CorruptError {
  const fault = next ? `do not lead from ${base.path} to ${next.path}` : `do not continue ${base.path}`;
  return new CorruptError('backup.pieces', `the pieces ${fault}: ${reason}`);
}

function unproven({ base }: ReplayRequest, reason: string): ToolError {
  return new ToolError('recover.doubt', `nothing confirms the pieces after ${base.path}: ${reason}`);
}
