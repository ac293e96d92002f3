/** Lists the destination of `backup --follow`, and joins its pieces into directories of WAL segments. */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { catalog } from '../backups/catalog.ts';
import { shortenDigest } from '../backups/name.ts';
import { PIECES_FOLDER } from '../backups/piece-name.ts';
import { findWay, findWayOnward, findWayToEnd, planRoute, type Point } from '../backups/route.ts';
import {
  type FollowedFiles,
  groupStreams,
  type Piece,
  splitAtGaps,
  type PieceStream,
} from '../backups/streams.ts';
import { ioError } from '../base/fs/io-error.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { Context } from '../context.ts';
import { CorruptError, throwDamage, ToolError } from '../errors.ts';
import { formatSegmentName } from '../format/wal/name.ts';
import { type BackupList, listBackups, LISTINGS_AT_ONCE } from './backup-list.ts';
import { childPath } from './folder-entry.ts';
import { listFolder } from './folder.ts';
import { OpenedInput } from './input.ts';
import { mayHavePieces } from './operand.ts';
import { ScratchDirectory } from './scratch-directory.ts';
import { findStreamSource } from './sources.ts';

/** Zeros after the last record, as etcd leaves them. Without any, a segment looks truncated. */
const PREALLOCATED_BYTES = 8192;
const [FILE_MODE, DIRECTORY_MODE] = [0o600, 0o700];

/** Lists the pieces in a folder of backups. Throws `io.` and `s3.` errors. */
export async function listStreams(folder: string, context: Context): Promise<PieceStream[]> {
  const path = childPath(folder, PIECES_FOLDER);
  const entries = await listFolder(path, context);
  return groupStreams(entries.map(({ name, sizeBytes }) => ({ path: childPath(path, name), sizeBytes })));
}

/** Returns undefined unless the folder has pieces. Throws like {@link listStreams}. */
export async function readDestination(
  list: BackupList,
  context: Context,
): Promise<FollowedFiles | undefined> {
  if (!list.hasPieces) return undefined;
  const backups = [...(list.older ?? []), ...list.backups];
  return { series: catalog(backups), streams: await listStreams(list.path, context) };
}

/** Like {@link readDestination}, for an operand. An operand that cannot be listed is left to its reader. */
export async function findDestination(path: string, context: Context): Promise<FollowedFiles | undefined> {
  if (!mayHavePieces(path)) return undefined;
  return await readDestination(await listBackups(path, {}, context), context);
}

export interface JoinedPieces extends Disposable {
  /** One directory for each run of pieces without a gap. */
  wals: OpenedInput[];
  /** The pieces that are left out, each with the reason. */
  unread: Array<{ piece: Piece; message: string }>;
}

/** Unpacks the pieces; the caller disposes of the result. Throws `bundle.identity`, and `io.` and `s3.` errors. */
export async function joinPieces(streams: readonly PieceStream[], context: Context): Promise<JoinedPieces> {
  const pieces = streams.flat();
  const { disk, signal, progress, names } = context;
  const pacer = new Pacer({ signal, progress: progress?.('reading the pieces', { isPreparation: true }) });
  using held = new DisposableStack();
  const scratch = held.adopt(new ScratchDirectory(PIECES_FOLDER), (directory) => directory.remove());
  const paths = new Map<Piece, string>();
  const unread: JoinedPieces['unread'] = [];
  const totalBytes = pieces.reduce((sum, { seal }) => sum + seal.sizeBytes, 0);
  let doneBytes = 0;
  for (let at = 0; at < pieces.length; at += LISTINGS_AT_ONCE) {
    const batch = pieces.slice(at, at + LISTINGS_AT_ONCE);
    const contents = await Promise.all(batch.map((piece) => readPiece(piece, context).catch(toDamage)));
    for (const [i, content] of contents.entries()) {
      const piece = batch[i]!;
      const path = join(scratch.path, String(at + i));
      if (content instanceof ToolError) unread.push({ piece, message: content.message });
      else paths.set(piece, writeSegment(path, content, context));
      doneBytes += piece.seal.sizeBytes;
    }
    await pacer.yieldIfDue(doneBytes, totalBytes);
  }
  const runs = streams.flatMap((stream) => splitAtGaps(stream.filter((piece) => paths.has(piece))));
  const wals = runs.map((run, number) => {
    const directory = join(scratch.path, `stream ${number}`);
    const first = run[0]!;
    disk.makeDirectory(directory, DIRECTORY_MODE);
    for (const piece of run) {
      // Only the segment with the first entry of a cluster has the sequence number 0.
      const sequence = piece.sequence + (first.firstIndex === 1 ? 0 : 1);
      const path = join(directory, formatSegmentName({ sequence, index: sequence && piece.firstIndex }));
      disk.rename(paths.get(piece)!, path);
    }
    names.add(directory, `stream ${first.streamId} of ${first.source}`);
    return Object.assign(new OpenedInput(directory, {}, context), { isOfPieces: true });
  });
  const owned = held.move();
  return { wals, unread, [Symbol.dispose]: () => owned.dispose() };
}

/**
 * Joins the pieces from the backup before a point up to the end of its history. Before the first such backup, they begin at the oldest
 * that they continue. The result has the point as an entry, if the pieces date its time.
 */
export async function joinPiecesSince(
  destination: FollowedFiles | undefined,
  until: Point | undefined,
  context: Context,
): Promise<(JoinedPieces & { until: Point | undefined }) | undefined> {
  const newest = destination && findWayToEnd(destination);
  if (!newest) return undefined;
  const way = until && 'deletedKey' in until ? undefined : until ? findWay(destination, until) : newest;
  const onward = findWayOnward(destination, way?.bases[0]);
  if (!onward) return undefined;
  const base = onward.bases[0]!;
  const { streams } = planRoute(onward, base);
  const route = until && way?.isAtEnd ? planRoute(way, base) : undefined;
  // Without a piece to compare it with, the entry could be that of a member of another history.
  const holdsEnd = ({ firstIndex, lastIndex }: Piece): boolean =>
    firstIndex <= route!.lastIndex && route!.lastIndex <= lastIndex;
  const isDated =
    route?.losses.length === 0 && route.revisionMin <= base.revision && streams.flat().some(holdsEnd);
  const joined = await joinPieces(streams, context);
  return { ...joined, until: isDated ? { index: route.lastIndex } : until };
}

function toDamage(error: unknown): ToolError {
  if (error instanceof CorruptError || (error instanceof ToolError && error.code === 'io.not-found'))
    return error;
  throw error;
}

/** Returns the segment in a piece. */
async function readPiece(piece: Piece, context: Context): Promise<Uint8Array> {
  const { path, seal } = piece;
  const stored =
    (piece.sizeBytes ?? seal.sizeBytes) === seal.sizeBytes ? await readStored(piece, context) : undefined;
  if (stored?.length !== seal.sizeBytes || shortenDigest(hash('sha256', stored, 'buffer')) !== seal.digest)
    throw new CorruptError('backup.altered', `${path} does not have the size and the digest in its name`);
  const { readParts } = await import('../format/archive/reader.ts');
  const options = { input: Readable.from([stored]), identities: context.identities, report: throwDamage };
  const chunks: Uint8Array[] = [];
  for await (const part of readParts(path, options))
    for await (const chunk of part.chunks) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

async function readStored({ path, sizeBytes }: Piece, context: Context): Promise<Uint8Array> {
  const source = findStreamSource(path);
  if (source) return Buffer.concat(await Array.fromAsync(await source.open(path, context, sizeBytes)));
  return await readFile(path).catch((error: unknown) => {
    throw ioError(error, { operation: 'read', path });
  });
}

function writeSegment(path: string, content: Uint8Array, { disk }: Context): string {
  const fd = disk.create(path, FILE_MODE);
  try {
    disk.write(fd, content, 0);
    disk.truncate(fd, content.length + PREALLOCATED_BYTES);
  } finally {
    disk.close(fd);
  }
  return path;
}
