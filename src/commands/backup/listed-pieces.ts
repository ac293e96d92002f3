/** The pieces of `backup --follow` in the results of `backup ls` and `backup prune`. */
import type { Series } from '../../backups/catalog.ts';
import type { PieceLoss } from '../../backups/lost-pieces.ts';
import type { Retention, RetentionRules, RetentionScope } from '../../backups/retention.ts';
import { listExpiredPieces, type PieceStream } from '../../backups/streams.ts';
import type { GapReason, TimeSpan } from '../../backups/windows.ts';

/** A period in which any moment can be restored. */
export interface ListedWindow {
  /** Its first moment. */
  startAt: string;
  /** Its last moment. */
  endAt: string;
}

/** A period in which no time names a state. */
export interface ListedGap extends ListedWindow {
  /** `lost`: a piece is missing or altered. `undated`: the pieces were stored late, so pass a revision. `break`: no pieces continue the last backup. */
  reason: GapReason;
}

/** A loss within the kept periods. */
export interface ListedPieceLoss {
  /** Whether pieces are missing, or one contradicts its name. */
  kind: 'missing' | 'altered';
  /** Path of the altered piece, or of the one after the missing ones. */
  path: string;
}

/** The pieces of a destination. */
export interface ListedPieces {
  /** Number of pieces. */
  pieceCount: number;
  /** Their size. */
  sizeBytes: number;
  /** Number of pieces that the rules would prune. */
  expiredCount: number;
  /** The windows, the oldest first. As for a restore, the files of all sources count. */
  windows: ListedWindow[];
  /** The gaps between them. */
  gaps: ListedGap[];
  /** The missing and the altered pieces. */
  losses: ListedPieceLoss[];
}

/** Returns the number of pieces that go with the expired backups. */
export function countExpiredPieces(
  planned: ReadonlyArray<readonly [Series, Retention]>,
  streams: readonly PieceStream[],
  rules: RetentionRules & { scope: RetentionScope },
): number {
  return planned.flatMap(([series, retention]) => {
    const kept = series.backups.filter((backup) => retention.get(backup)!.length > 0);
    return listExpiredPieces({ series, kept }, streams, rules);
  }).length;
}

export function toListedPieces(
  streams: readonly PieceStream[],
  { spans, losses, expiredCount }: { spans: TimeSpan[]; losses: PieceLoss[]; expiredCount: number },
): ListedPieces {
  const pieces = streams.flat();
  return {
    pieceCount: pieces.length,
    sizeBytes: pieces.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0),
    expiredCount,
    windows: spans.filter(({ state }) => state === 'restorable').map(toListedWindow),
    gaps: spans.flatMap((span) =>
      span.state === 'restorable' ? [] : { ...toListedWindow(span), reason: span.state },
    ),
    losses: losses.map(({ kind, piece }) => ({ kind, path: piece.path })),
  };
}

function toListedWindow({ startMs, endMs }: TimeSpan): ListedWindow {
  return { startAt: new Date(startMs).toISOString(), endAt: new Date(endMs).toISOString() };
}
