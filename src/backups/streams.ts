/** Turns a listing of pieces into streams, and decides from the names alone which pieces a backup needs. */
import { basename } from 'node:path';
import type { ListedFile, Series, StoredBackup } from './catalog.ts';
import { isUsable } from './name.ts';
import { parsePieceName, type PieceName } from './piece-name.ts';
import { listRecent, type RetentionRules, type RetentionScope } from './retention.ts';

/** The audit compares this many revisions before the end of a backup with the WAL, to prove that both have one history. */
const COMMON_REVISIONS = 100;

export type Piece = PieceName & ListedFile;

/** The stored pieces of one stream, in order. There is at least one. */
export type PieceStream = readonly Piece[];

/** A backup of `backup --follow`. */
export type FollowedBackup = StoredBackup & { index: number };

/** The files of `backup --follow` in one folder, with the other backups there. */
export interface FollowedFiles {
  series: readonly Series[];
  streams: readonly PieceStream[];
}

export const isFollowed = (backup: StoredBackup): backup is FollowedBackup => backup.index !== undefined;

/** Returns the streams in the order of their first pieces. Files with other names are ignored. */
export function groupStreams(files: readonly ListedFile[]): PieceStream[] {
  const pieces = files.flatMap((file) => {
    const name = parsePieceName(basename(file.path));
    return name ? { ...file, ...name } : [];
  });
  pieces.sort((a, b) => a.sequence - b.sequence);
  const streams = Map.groupBy(pieces, ({ source, streamId }) => `${source} ${streamId}`);
  return [...streams.values()].sort((a, b) => a[0]!.timeMs - b[0]!.timeMs);
}

/** Splits pieces where one is missing. */
export function splitAtGaps<T extends PieceName>(pieces: readonly T[]): T[][] {
  const runs: T[][] = [];
  for (const [at, piece] of pieces.entries()) {
    if (pieces[at - 1]?.sequence !== piece.sequence - 1) runs.push([]);
    runs.at(-1)!.push(piece);
  }
  return runs;
}

/** Returns the pieces that continue a backup, with those that link them to it. */
export function listPiecesFrom(stream: PieceStream, { index, revision }: FollowedBackup): Piece[] {
  const isEarlier = ({ lastIndex, revisionMax = Infinity }: Piece): boolean =>
    lastIndex < index && revisionMax <= revision - COMMON_REVISIONS;
  return stream.slice(stream.findLastIndex(isEarlier) + 1);
}

/**
 * Returns the pieces of a series that no recent backup needs, the oldest first. `kept` are the backups that stay. Without a
 * usable one, all pieces stay.
 */
export function listExpiredPieces(
  { series, kept }: { series: Series; kept: readonly StoredBackup[] },
  streams: readonly PieceStream[],
  rules: RetentionRules & { scope: RetentionScope },
): Piece[] {
  const followed = kept.filter(isFollowed).filter((backup) => series.past.includes(backup));
  const [oldest] = listRecent(followed.filter(isUsable), rules);
  if (!oldest) return [];
  const clusterIds = new Set(series.backups.map(({ clusterId }) => clusterId));
  const isOwn = ({ source, clusterId }: Piece): boolean =>
    source === series.source && (series.rivals.length === 0 || clusterIds.has(clusterId));
  const own = streams.filter(([first]) => isOwn(first!));
  return own.flatMap((stream, at) => {
    const [first, next] = [stream[0]!, own[at + 1]?.[0]];
    const hasEndedBefore = next !== undefined && Math.max(next.timeMs, stream.at(-1)!.timeMs) < oldest.timeMs;
    if (hasEndedBefore) return stream;
    if (first.timeMs > oldest.timeMs || first.clusterId !== oldest.clusterId) return [];
    return stream.slice(0, stream.length - listPiecesFrom(stream, oldest).length);
  });
}
