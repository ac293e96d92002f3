/** Finds the end of the database in a file, and the SHA-256 after it, also if the file was cut off or extended. */
import { findNonzeroByte } from '../base/fs/chunks.ts';
import { readAt, type Source } from '../base/fs/source.ts';
import { plural } from '../base/text/humanize.ts';
import type { Finding } from '../errors.ts';
import { type Backup, readBackup, TRAILER_SIZE } from '../format/backup/trailer.ts';
import { FORMAT_VERSION, MAGIC, PAGE_HEADER } from '../format/bolt/layout.ts';
import type { Metas } from '../format/bolt/meta.ts';

const CHUNK_SIZE = 1 << 16;

export interface FileParts extends Backup {
  /** Set if the file continues after its database, but ends with neither a whole page nor its SHA-256. */
  damage?: Finding;
  /** Whether a page or more of data follows the SHA-256, as if a job has appended a later backup. */
  mayHoldMore?: boolean;
}

/** Splits a backup or a database. Reads at most 64 bytes, and any padding after the SHA-256. */
export function readFileParts(source: Source, metas: Metas): FileParts {
  const { size, name: file } = source;
  const end = metas.live.highWaterMark * metas.pageSize;
  // A truncated file has lost its digest, even if its size fits one.
  if (size <= end) return { databaseSize: size };

  const digestEnd = end + TRAILER_SIZE;
  const digest = size > digestEnd ? findDigestAt(source, end, metas) : undefined;
  if (digest) {
    const mayHoldMore = size - digestEnd >= metas.pageSize && !isPadding(source, digestEnd);
    const damage: Finding = {
      code: 'backup.size',
      severity: 'lossy',
      where: { file, offset: digestEnd },
      message: `the backup has ${plural(size - digestEnd, 'byte')} after its SHA-256`,
      hint: mayHoldMore
        ? `the rest may be a later backup: split the file after ${digestEnd} bytes, and verify both parts`
        : `use a copy of its first ${digestEnd} bytes`,
    };
    return { databaseSize: end, digest, damage, mayHoldMore };
  }

  const parts = readBackup(source);
  if (parts.digest && isWrittenByMember(file, metas)) return { databaseSize: size };
  const rest = size % metas.pageSize;
  if (parts.digest || rest === 0) return parts;
  const damage: Finding = {
    code: 'backup.size',
    severity: 'lossy',
    where: { file, offset: size - rest },
    message: `the file ends ${rest} bytes into a page: it was cut off, or a backup lost a part of its SHA-256 trailer`,
    hint: 'fetch the file again from its source',
  };
  return { ...parts, damage };
}

/**
 * Returns whether etcd has committed to this database of a member. If that began as a copy of a backup, its old SHA-256
 * stays until the file grows. Both meta pages of an unchanged backup have the same root page.
 */
function isWrittenByMember(path: string, { slots: [{ meta: first }, { meta: second }] }: Metas): boolean {
  return (
    /(?:^|\/)snap\/db$/.test(path) &&
    first !== undefined &&
    second !== undefined &&
    first.root !== second.root
  );
}

/**
 * Returns the digest that follows the high-water mark of a backup, at offset `end`. The database of a member continues
 * there with zeros, or with a page of an unfinished commit.
 */
function findDigestAt(source: Source, end: number, { slots }: Metas): Uint8Array | undefined {
  const [{ meta: first }, { meta: second }] = slots;
  const isBackup = first && second && first.root === second.root && first.txid === second.txid + 1n;
  if (!isBackup) return undefined;
  const bytes = readAt(source, end, TRAILER_SIZE);
  const isPage = PAGE_HEADER.decode(bytes, 0).id === BigInt(first.highWaterMark);
  return isPage || bytes.every((byte) => byte === 0) ? undefined : bytes;
}

/** Returns whether a meta page lies behind the high-water mark, as if a job has appended another database. */
export function holdsSecondDatabase(source: Source, { live, pageSize }: Metas): boolean {
  const start = Buffer.from(Uint32Array.of(MAGIC, FORMAT_VERSION, pageSize).buffer);
  for (let at = live.highWaterMark * pageSize; at < source.size; at += CHUNK_SIZE) {
    const chunk = readAt(source, at, Math.min(CHUNK_SIZE + start.length, source.size - at));
    if (Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).includes(start)) return true;
  }
  return false;
}

/** Returns whether the file has only zeros from `start` on. */
function isPadding(source: Source, start: number): boolean {
  for (let at = start; at < source.size; at += CHUNK_SIZE)
    if (findNonzeroByte(readAt(source, at, Math.min(CHUNK_SIZE, source.size - at))) !== -1) return false;
  return true;
}
