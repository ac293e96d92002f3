/** Finds the pieces that are missing or altered, from a listing alone. A lost end of a stream looks like a stop of the job. */
import { plural } from '../base/text/humanize.ts';
import { timeText } from '../base/text/time.ts';
import type { Series } from './catalog.ts';
import { listRecent } from './retention.ts';
import {
  type FollowedFiles,
  isFollowed,
  listExpiredPieces,
  listPiecesFrom,
  type Piece,
  type PieceStream,
} from './streams.ts';

export interface PieceLoss {
  kind: 'missing' | 'altered';
  /** The altered piece, or the one after the missing ones. */
  piece: Piece;
  /** The first entry that is lost and was needed. */
  firstIndex: number;
  message: string;
}

/** Returns false if the size or the digest of a piece contradicts its name. */
export function isIntactPiece({ seal, sizeBytes = seal.sizeBytes, digest = seal.digest }: Piece): boolean {
  return sizeBytes === seal.sizeBytes && digest === seal.digest;
}

/** Returns the streams without the pieces that their job has yet to prune. */
export function listKeptStreams({ series: all, streams }: FollowedFiles): PieceStream[] {
  const expired = new Set(
    all.flatMap((series) => listExpiredPieces({ series, kept: series.backups }, streams, { scope: 'own' })),
  );
  return streams
    .map((stream) => stream.filter((piece) => !expired.has(piece)))
    .filter(({ length }) => length > 0);
}

/** Returns the losses within the kept periods. */
export function listLostPieces(destination: FollowedFiles): PieceLoss[] {
  return listKeptStreams(destination).flatMap((stream) =>
    stream.flatMap((piece, at) => [
      ...(at === 0 ? findLostStart(stream, destination.series) : findHole(stream[at - 1]!, piece)),
      ...findAlteration(piece),
    ]),
  );
}

function findAlteration(piece: Piece): PieceLoss[] {
  if (isIntactPiece(piece)) return [];
  const message = `${piece.path} does not have the size and the digest in its name`;
  return [{ kind: 'altered', piece, firstIndex: piece.firstIndex, message }];
}

function findHole(before: Piece, piece: Piece): PieceLoss[] {
  const count = piece.sequence - before.sequence - 1;
  if (count <= 0) return [];
  const period = `between ${timeText(before.timeMs)} and ${timeText(piece.timeMs)}`;
  const message = `${plural(count, 'piece')} ${count === 1 ? 'is' : 'are'} missing from source ${piece.source}, ${period}`;
  return [{ kind: 'missing', piece, firstIndex: before.lastIndex + 1, message }];
}

/** A stream that begins after a recent backup has lost its start, unless a run of `backup prune` would leave just these pieces. */
function findLostStart(stream: PieceStream, all: readonly Series[]): PieceLoss[] {
  const piece = stream[0]!;
  if (piece.sequence === 0) return [];
  const recent = all
    .filter(({ source }) => source === piece.source)
    .flatMap(({ past }) => listRecent(past.filter(isFollowed), { scope: 'own' }))
    .filter(({ clusterId }) => clusterId === piece.clusterId);
  const base = recent.findLast(({ index, timeMs }) => index < piece.firstIndex && timeMs < piece.timeMs);
  if (!base) return [];
  const absent = { ...piece, lastIndex: piece.firstIndex - 1, revisionMax: base.revision };
  if (recent.some((backup) => listPiecesFrom([absent, ...stream], backup)[0] === piece)) return [];
  const message = `the pieces between ${base.path} and ${piece.path} are missing`;
  return [{ kind: 'missing', piece, firstIndex: 0, message }];
}
