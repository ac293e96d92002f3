/**
 * Reads the output of `etcdctl snapshot save`: a database followed by its 32-byte SHA-256 digest. The size of a
 * database is always a multiple of 512, so the file size shows whether the digest is present. Source: etcd v3.6
 * client/v3/snapshot, etcdutl/snapshot.
 */
import { createHash } from 'node:crypto';
import { compareBytes } from '../../base/bytes/order.ts';
import { readAt, type Source } from '../../base/fs/source.ts';
import { CorruptError, ToolError } from '../../errors.ts';

/** Size of the digest in bytes. */
export const TRAILER_SIZE = 32;

/** The message of `backup.digest`. */
export const DIGEST_MISMATCH =
  'the content does not match the SHA-256 in the trailer: some byte of the file was changed';

const ALIGNMENT = 512;
const CHUNK_SIZE = 4 << 20;

/** The two parts of a backup. */
export interface Backup {
  /** Size of the database in bytes. It starts at offset 0. */
  databaseSize: number;
  /** The stored digest; undefined for a plain database. */
  digest?: Uint8Array;
}

/** Returns whether a file of `size` bytes ends with a digest. */
export function hasTrailer(size: number): boolean {
  return size % ALIGNMENT === TRAILER_SIZE;
}

/** Splits a file into database and digest by its size alone, as etcdutl does. Reads only the digest. */
export function readBackup(source: Source): Backup {
  if (!hasTrailer(source.size)) return { databaseSize: source.size };
  const databaseSize = source.size - TRAILER_SIZE;
  return { databaseSize, digest: readAt(source, databaseSize, TRAILER_SIZE) };
}

/** Computes the SHA-256 of a file's prefix incrementally. `done` is the number of bytes hashed so far. */
export class Digester {
  readonly #source: Source;
  readonly #size: number;
  readonly #hash = createHash('sha256');
  readonly #buffer: Uint8Array;
  done = 0;

  constructor(source: Source, size: number) {
    this.#source = source;
    this.#size = size;
    this.#buffer = new Uint8Array(Math.min(CHUNK_SIZE, size));
  }

  /** Hashes the next few megabytes. Returns false if no bytes are left. */
  step(): boolean {
    const chunk = this.#buffer.subarray(0, Math.min(this.#buffer.length, this.#size - this.done));
    if (chunk.length === 0) return false;
    this.#source.readInto(this.done, chunk);
    this.#hash.update(chunk);
    this.done += chunk.length;
    return true;
  }

  /** Returns the digest. Call it once, after the last step. */
  digest(): Uint8Array {
    return this.#hash.digest();
  }
}

/** Returns the SHA-256 of the first `size` bytes. It blocks, so use a {@link Digester} for large files. */
export function digestOf(source: Source, size: number): Uint8Array {
  const digester = new Digester(source, size);
  while (digester.step());
  return digester.digest();
}

/** Throws `backup.digest-missing` or `backup.digest`, with etcdutl's message as `upstream`. */
export function checkDigest(source: Source, { digest, databaseSize }: Backup, computed: Uint8Array): void {
  const where = { file: source.name };
  if (!digest) {
    throw new ToolError('backup.digest-missing', 'the file does not end with a SHA-256 digest', {
      where,
      upstream: 'snapshot missing hash but --skip-hash-check=false',
    });
  }
  if (compareBytes(digest, computed) === 0) return;
  throw new CorruptError('backup.digest', DIGEST_MISMATCH, {
    where: { ...where, offset: databaseSize },
    upstream: `expected sha256 [${digest.join(' ')}], got [${computed.join(' ')}]`,
  });
}
