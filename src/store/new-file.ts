/**
 * Fills a staged bbolt file, either by a rewrite or by a copy with edits, then syncs and verifies it. A file must be
 * verified before it is committed.
 */
import { fstatSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Disk } from '../base/fs/disk.ts';
import { type FileSource, openFile, readAt, type Source } from '../base/fs/source.ts';
import { finalPath } from '../base/fs/temporary-name.ts';
import { WriteBehind } from '../base/fs/write-behind.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { compareBytes } from '../base/bytes/order.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, type ErrorCode, ignoreDamage } from '../errors.ts';
import { type BulkOutput, type BulkResult } from '../format/bolt/bulk.ts';
import { BoltFile } from '../format/bolt/file.ts';
import type { PageRun } from '../format/bolt/free-pages.ts';
import type { Meta } from '../format/bolt/meta.ts';
import { editBolt } from '../format/bolt/tx.ts';
import {
  assertSameRows,
  boltOutput,
  type CopiedRows,
  type Edits,
  HARDWARE_HINT,
  readWritten,
  type RewriteTarget,
  verifyWrittenEqual,
} from './rewrite.ts';

const FILE_MODE = 0o600;
/** Read size in bytes. Two chunks fit the CPU cache of one core. */
const CHUNK_SIZE = 256 << 10;

/** Pause between two syncs of a copy that another thread is making. */
const SYNC_PAUSE_MS = 10;

export interface NewFile {
  disk: Disk;
  /** Descriptor, open for reading and writing. The creator closes it. */
  fd: number;
  path: string;
}

/** Returns an output that writes to the file. */
export function outputTo({ disk, fd }: NewFile): BulkOutput {
  return { write: (bytes, position) => disk.write(fd, bytes, position) };
}

/**
 * Returns a rewrite target that fills `file` with a packed database, syncs it and verifies it. With `hasTrailer` it
 * appends the SHA-256 of a backup, which `sizeBytes` does not include.
 */
export function boltTarget(
  file: NewFile,
  { hasTrailer = false } = {},
): RewriteTarget<BulkResult & { sha256: Uint8Array | undefined }> {
  return (source) => {
    const behind = new WriteBehind(file.disk, file.fd);
    const output = boltOutput(behind)(source);
    return {
      writer: output.writer,
      abandon: () => behind[Symbol.asyncDispose](),
      async finish(awaitRows, pacer) {
        const written = await output.finish(awaitRows, pacer);
        const sha256 = hasTrailer
          ? await startSha256({ path: file.path, length: written.sizeBytes }).result
          : undefined;
        if (sha256) writeTrailer(file, sha256, written.sizeBytes);
        await whileSyncing(file, async (result) => {
          const read = await readWritten(result, pacer);
          assertSameRows(result.name, { read, written: await awaitRows() });
        });
        await behind.end();
        return { ...written, sha256 };
      },
    };
  };
}

/** Writes the SHA-256 of a backup at `position`. Throws unless it reads back. */
export function writeTrailer({ disk, fd, path }: NewFile, sha256: Uint8Array, position: number): void {
  disk.write(fd, sha256, position);
  using source = openFile(path);
  const isWhole = source.size >= position + sha256.length;
  if (!isWhole || compareBytes(readAt(source, position, sha256.length), sha256) !== 0)
    throw readBackMismatch(path);
}

/** Creates a file, runs `fill` and closes it. The caller removes the file on failure. */
export async function createFile<T>(
  disk: Disk,
  path: string,
  fill: (file: NewFile) => Promise<T>,
): Promise<T> {
  const fd = disk.create(path, FILE_MODE);
  try {
    return await fill({ disk, fd, path });
  } finally {
    disk.close(fd);
  }
}

/** Like {@link createFile}, for several files that are open at the same time. */
export async function createFiles<T>(
  [first, ...others]: ReadonlyArray<Pick<NewFile, 'disk' | 'path'>>,
  fill: (files: NewFile[]) => Promise<T>,
): Promise<T> {
  if (!first) return await fill([]);
  return await createFile(first.disk, first.path, (file) =>
    createFiles(others, (rest) => fill([file, ...rest])),
  );
}

/** The original of a byte-for-byte copy: the first `sizeBytes` of `source`. */
export interface Copied {
  source: Source;
  sizeBytes: number;
}

/** Copies the first `sizeBytes` of `source` into the file. The caller must still sync it. */
export async function fillWithCopy(
  { disk, fd }: NewFile,
  source: Source,
  sizeBytes: number,
  pacer: Pacer,
): Promise<Copied> {
  const copied = { source, sizeBytes };
  await using behind = new WriteBehind(disk, fd);
  await forEachChunk(copied, pacer, (chunk, offset) => behind.write(chunk, offset));
  await behind.end();
  return copied;
}

/**
 * Copies all of `source` into the file, on another thread if that pays off. The disk writes during the copy, but the caller must
 * still sync the file.
 */
export async function fillWithWholeCopy(file: NewFile, source: FileSource, pacer: Pacer): Promise<void> {
  const { disk, fd } = file;
  const copying = disk.startCopy(source.fd, fd, pacer.signal);
  const ended = Promise.allSettled([copying]);
  try {
    while (!(await Promise.race([ended, delay(SYNC_PAUSE_MS)]))) await disk.startDataSync(fd);
  } finally {
    await ended;
  }
  pacer.check();
  if (!(await copying)) await fillWithCopy(file, source, source.size, pacer);
  if (fstatSync(fd).size !== source.size) throw readBackMismatch(file.path);
}

async function forEachChunk(
  { source, sizeBytes }: Copied,
  pacer: Pacer,
  visit: (chunk: Uint8Array, offset: number) => void,
): Promise<void> {
  const chunk = new Uint8Array(Math.min(CHUNK_SIZE, sizeBytes));
  for (let offset = 0; offset < sizeBytes; offset += chunk.length) {
    const part = chunk.subarray(0, Math.min(chunk.length, sizeBytes - offset));
    source.readInto(offset, part);
    visit(part, offset);
    if (pacer.isDue()) await pacer.yieldIfDue(offset + part.length, sizeBytes);
  }
}

/** Applies edits to a copied or locked database by appending pages and writing one meta page. They must clear no bucket. */
export function editFile(
  { disk, path }: Pick<NewFile, 'disk' | 'path'>,
  edits: Edits,
  options: { pacer: Pacer; onReleased?: (runs: readonly PageRun[]) => void },
): Promise<Meta> {
  const edit: Parameters<typeof editBolt>[2] = (tx) => {
    for (const [label, { rows }] of edits) {
      const bucket = tx.ensureBucket(Buffer.from(label));
      for (const [name, value] of rows ?? []) {
        const key = Buffer.from(name, 'latin1');
        if (value === undefined) bucket.delete(key);
        else bucket.put(key, value);
      }
    }
  };
  return editBolt(disk, path, edit, { ...options, isAppendOnly: true });
}

/** Remembers the writes of a small change, so that they can be read back. */
export class RecordedWrites {
  /** The disk to write through. */
  readonly disk: Disk;
  readonly #writes: Array<{ bytes: Uint8Array; position: number }> = [];

  /** Calls `onWrite` before each write. */
  constructor(disk: Disk, onWrite?: (position: number) => void) {
    const write: Disk['write'] = (fd, bytes, position) => {
      onWrite?.(position);
      this.#writes.push({ bytes: Uint8Array.from(bytes), position });
      disk.write(fd, bytes, position);
    };
    this.disk = { ...disk, write };
  }

  /** Returns whether the database has every written byte, and the rows of the edits. */
  readsBack(path: string, edits: Edits): boolean {
    using source = openFile(path);
    try {
      verifyWrittenEdits({ path }, edits);
      return this.#writes.every(
        ({ bytes, position }) => compareBytes(readAt(source, position, bytes.length), bytes) === 0,
      );
    } catch (error) {
      return ignoreDamage(error) ?? false;
    }
  }
}

/** Syncs the file and reads it back as a database. Throws unless hash and record count match. */
export function verifyWritten(file: NewFile, written: CopiedRows, pacer: Pacer): Promise<void> {
  return whileSyncing(file, (source) => verifyWrittenEqual(source, written, pacer));
}

/** Syncs the file and reads back its bytes. Throws unless they equal the original, which must still be open. */
export function verifyWrittenCopy(file: NewFile, copied: Copied, pacer: Pacer): Promise<void> {
  const buffer = new Uint8Array(CHUNK_SIZE);
  return whileSyncing(file, (written) =>
    forEachChunk(copied, pacer, (chunk, offset) => {
      const found = buffer.subarray(0, chunk.length);
      written.readInto(offset, found);
      if (compareBytes(found, chunk) !== 0) throw readBackMismatch(written.name);
    }),
  );
}

/**
 * Syncs the file and runs `read` at the same time. Waits for the sync even if `read` fails, because the file must stay
 * open until the sync ends.
 */
export async function whileSyncing(
  { disk, fd, path }: NewFile,
  read: (source: Source) => Promise<unknown>,
): Promise<void> {
  const synced = disk.startSync(fd);
  synced.catch(() => {});
  try {
    using source = openFile(path);
    await read(source);
  } finally {
    await synced.catch(() => {});
  }
  await synced;
}

/** Throws unless every edited row has its new value and every removed row is absent. */
export function verifyWrittenEdits({ path }: Pick<NewFile, 'path'>, edits: Edits): void {
  using source = openFile(path);
  const bolt = new BoltFile(source);
  for (const [label, { rows }] of edits) {
    const bucket = bolt.bucket(label);
    for (const [name, value] of rows ?? []) {
      const found = bucket && bolt.get(bucket, Buffer.from(name, 'latin1'));
      const isRight =
        value === undefined || found === undefined ? value === found : compareBytes(value, found) === 0;
      if (!isRight) throw readBackMismatch(source.name);
    }
  }
}

export function readBackMismatch(path: string, code: ErrorCode = 'defrag.failed'): CorruptError {
  const file = finalPath(path);
  return new CorruptError(code, `the new ${file} does not read back as it was written`, {
    where: { file },
    hint: HARDWARE_HINT,
  });
}

/** Copies a file byte for byte, syncs it and verifies it. */
export async function copyFile(disk: Disk, from: string, to: string, pacer: Pacer): Promise<void> {
  using source = openFile(from);
  await createFile(disk, to, (file) => copyAndCompare(file, source, pacer));
}

/** Like {@link copyFile}, for two open files. */
export async function copyAndCompare(file: NewFile, source: FileSource, pacer: Pacer): Promise<void> {
  await fillWithWholeCopy(file, source, pacer);
  await verifyWrittenCopy(file, { source, sizeBytes: source.size }, pacer);
}
