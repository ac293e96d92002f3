/**
 * Finds the periods in which any moment can be restored, from a listing alone. It asks `route.ts` for each moment at which
 * the answer can change.
 */
import type { StoredBackup } from './catalog.ts';
import { isIntactPiece, listLostPieces, type PieceLoss } from './lost-pieces.ts';
import { findEndMs, findWay, planRoute, type PieceRoute } from './route.ts';
import { type FollowedFiles, splitAtGaps, type PieceStream } from './streams.ts';

/**
 * - `lost`: a piece is missing or altered.
 * - `undated`: the pieces have the writes, but were stored late. A revision can be restored.
 * - `break`: no pieces continue the last backup, as after a stop of the job or a restore.
 */
export type GapReason = 'lost' | 'undated' | 'break';

/** A period with both of its ends. */
export interface TimeSpan {
  startMs: number;
  endMs: number;
  state: 'restorable' | GapReason;
}

/** Returns the runs of intact pieces without a gap, in the order of their first entries. */
export function listIntactRuns({ streams }: PieceRoute): PieceStream[] {
  const runs = streams.flatMap((stream) => splitAtGaps(stream.filter(isIntactPiece)));
  return runs.sort((a, b) => a[0]!.firstIndex - b[0]!.firstIndex);
}

/** Returns the last entry that those runs lead to from `index`. The audit links two files only by an entry that both have. */
export function findReach(runs: readonly PieceStream[], index: number): number {
  return runs.reduce(
    (reach, run) => (run[0]!.firstIndex <= reach ? Math.max(reach, run.at(-1)!.lastIndex) : reach),
    index,
  );
}

/** Returns the windows and the gaps between them, in order. A loss is also listed outside of those. */
export function listSpans(destination: FollowedFiles): TimeSpan[] {
  const { series, streams } = destination;
  const losses = listLostPieces(destination);
  const backups = series.flatMap(({ past }) => past);
  const backupTimes = backups.map(({ timeMs }) => timeMs);
  const pieceTimes = streams.flat().map(({ timeMs }) => timeMs);
  const turns = new Set([...backupTimes, ...streams.flatMap((stream) => listTurns(stream, backups))]);
  const lastMs = findEndMs(destination);
  const times = [...new Set([...backupTimes, ...pieceTimes])].filter((timeMs) => timeMs <= lastMs);
  times.sort((a, b) => a - b);
  const spans: TimeSpan[] = [];
  for (const [at, startMs] of times.entries()) {
    const last = spans.at(-1);
    const goesOn = last?.state === 'restorable' && !turns.has(startMs);
    const state = goesOn ? last.state : judgeMoment(startMs, destination, losses);
    const endMs = (times[at + 1] ?? startMs + 1) - 1;
    if (last?.state === state) last.endMs = endMs;
    else spans.push({ startMs, endMs, state });
  }
  const isShown = ({ state }: TimeSpan): boolean => state === 'restorable' || state === 'lost';
  return spans.slice(spans.findIndex(isShown), spans.findLastIndex(isShown) + 1);
}

/** Returns the times at which a stream can end a window. An intact piece that follows another on time only extends it. */
function listTurns(stream: PieceStream, backups: readonly StoredBackup[]): number[] {
  const turns: number[] = [];
  let reachedMs = -Infinity;
  for (const [at, piece] of stream.entries()) {
    const before = stream[at - 1];
    const isNext = before?.sequence === piece.sequence - 1 && isIntactPiece(before) && isIntactPiece(piece);
    const isOnTime = !piece.isLate && piece.timeMs > reachedMs;
    const followsBackup = backups.some(
      ({ timeMs, index = -1 }) =>
        (reachedMs <= timeMs && timeMs < piece.timeMs) ||
        (piece.firstIndex <= index + 1 && index < piece.lastIndex),
    );
    if (!isNext || !isOnTime || followsBackup) turns.push(reachedMs, piece.timeMs);
    reachedMs = Math.max(reachedMs, piece.timeMs);
  }
  return [...turns, reachedMs];
}

function judgeMoment(
  timeMs: number,
  destination: FollowedFiles,
  losses: readonly PieceLoss[],
): TimeSpan['state'] {
  const way = findWay(destination, { timeMs });
  if (!way) return 'break';
  const route = planRoute(way, way.bases[0]!);
  const { base, lastIndex } = route;
  const revisionMin = Math.max(route.revisionMin, way.end?.revision ?? 0);
  const hasRevision =
    base.revision >= revisionMin ||
    route.streams.some((stream) => stream.some(({ revisionMax = 0 }) => revisionMax >= revisionMin));
  const runs = listIntactRuns(route);
  // The audit also reports a run from before the backup, if nothing links the two.
  const startIndex = Math.min(base.index, runs[0]?.[0]?.firstIndex ?? Infinity);
  const isLinked = findReach(runs, startIndex) === lastIndex;
  if (route.losses.length === 0 && hasRevision && isLinked) return way.isAtEnd ? 'restorable' : 'undated';
  const isOnRoute = ({ piece, firstIndex }: PieceLoss): boolean =>
    piece.clusterId === base.clusterId && firstIndex <= lastIndex + 1 && piece.lastIndex >= startIndex;
  return losses.some(isOnRoute) ? 'lost' : 'break';
}
