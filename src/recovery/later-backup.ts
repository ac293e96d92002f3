/**
 * Takes a point from the backup after it. The audit cannot link the first writes after a restore to the backup before them,
 * so their pieces only name the revision. The later backup must have the same rows there as their replay.
 */
import { findNextBackup, type PieceRoute } from '../backups/route.ts';
import { type FollowedFiles, splitAtGaps } from '../backups/streams.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { Context } from '../context.ts';
import { ignoreDataError, ToolError } from '../errors.ts';
import { type OpenedInput, openInput } from '../input/input.ts';
import { ACCESS_BUCKETS, findDifferentRow } from './evidence/comparison.ts';
import type { LossKind } from './evidence/losses.ts';
import { openRecovery, type Recovery } from './recover-opening.ts';

/** The losses that equal rows refute. With any other, the revision itself may be too low. */
const DOUBTS: ReadonlySet<LossKind> = new Set(['unproven', 'values', 'history']);

export interface LaterBackup extends Disposable {
  base: OpenedInput;
  recovery: Recovery;
}

interface ReplayPlace {
  destination: FollowedFiles;
  route: PieceRoute;
  /** The time of the piece that ends the replay. */
  timeMs: number;
}

/** Returns whether all pieces are there, and only their link to the backup is in doubt. */
export function lacksOnlyLink({ report, wal }: Recovery, route: PieceRoute): boolean {
  const isWhole = route.streams.every((stream) => splitAtGaps(stream).length === 1);
  const hasOnlyDoubts = report.losses.length > 0 && report.losses.every(({ kind }) => DOUBTS.has(kind));
  return wal?.isRestored === true && isWhole && hasOnlyDoubts;
}

/** Returns undefined unless the audit vouches for a later backup at the revision of the replay, and both are equal. */
export async function openLaterBackup(
  replay: Recovery,
  { destination, route, timeMs }: ReplayPlace,
  context: Context,
): Promise<LaterBackup | undefined> {
  const { revision } = replay.report;
  const next = findNextBackup(destination, route.base, { revision, timeMs });
  if (next) return await openIfEqual(next.path, replay, context).catch(ignoreUnusable);
  context.notice?.(
    `Warning: no backup confirms revision ${revision} of the restored cluster; a running job stores one within six intervals`,
  );
  return undefined;
}

const ignoreUnusable = (error: unknown): undefined =>
  error instanceof ToolError && error.code === 'mvcc.compacted' ? undefined : ignoreDataError(error);

async function openIfEqual(
  path: string,
  { report, rows }: Recovery,
  context: Context,
): Promise<LaterBackup | undefined> {
  using held = new DisposableStack();
  const base = held.use(await openInput(path, {}, context));
  const options = { until: { revision: report.revision }, isEarlier: true };
  const recovery = held.use(await openRecovery([base], options, context));
  if (recovery.report.verdict !== 'CONSISTENT') return undefined;
  const pacer = new Pacer({ signal: context.signal });
  if (await findDifferentRow(recovery.rows, rows, [...ACCESS_BUCKETS, 'key'], pacer)) return undefined;
  const owned = held.move();
  return { base, recovery, [Symbol.dispose]: () => owned.dispose() };
}
