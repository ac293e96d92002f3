/**
 * Maps buckets to LevelDB's single key space. Each key starts with the bucket name and a zero byte, so rows sort by
 * bucket and then by key, as in bbolt. Each value starts with a CRC-32C of key and value, because LevelDB can return
 * corrupt data without an error.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import { readU32 } from './layout.ts';
import type { LevelRange } from './merge.ts';

const CHECKSUM_SIZE = 4;
/** Size in bytes of the row count in a bucket marker. */
const COUNT_SIZE = 8;
const NOTHING = new Uint8Array();

export interface LevelRow {
  key: Uint8Array;
  value: Uint8Array;
}

/** A row of a bucket. A row with an empty key is the bucket marker. `key` is a view. */
export interface BucketRow extends LevelRow {
  bucket: string;
}

/** Encodes a row. `bucket` must be latin1 without a zero byte. */
export function encodeRow(bucket: string, key: Uint8Array, value: Uint8Array): LevelRow {
  const levelKey = levelKeyOf(bucket, key);
  const levelValue = new Uint8Array(CHECKSUM_SIZE + value.length);
  levelValue.set(value, CHECKSUM_SIZE);
  new DataView(levelValue.buffer).setUint32(0, crc32c(value, crc32c(levelKey)), true);
  return { key: levelKey, value: levelValue };
}

/** Encodes the marker row of a bucket. The marker records that the bucket exists and may hold its row count. */
export function encodeBucket(bucket: string, rowCount?: number): LevelRow {
  if (rowCount === undefined) return encodeRow(bucket, NOTHING, NOTHING);
  const count = new Uint8Array(COUNT_SIZE);
  new DataView(count.buffer).setBigUint64(0, BigInt(rowCount), true);
  return encodeRow(bucket, NOTHING, count);
}

/** Returns the row count in a bucket marker, or undefined if it has none. */
export function decodeRowCount(value: Uint8Array): number | undefined {
  if (value.length !== COUNT_SIZE) return undefined;
  return Number(new DataView(value.buffer, value.byteOffset).getBigUint64(0, true));
}

/** Key of the row in which a later version of this mapping stores its number, in decimal. It sorts before all buckets. */
export const VERSION_KEY = Buffer.from('\0version', 'latin1');
/** The first version, which has no such row. */
export const ROWS_VERSION = 1;

/** Returns the LevelDB key of a row. */
export function levelKeyOf(bucket: string, key: Uint8Array): Uint8Array {
  const levelKey = new Uint8Array(bucket.length + 1 + key.length);
  for (let i = 0; i < bucket.length; i++) levelKey[i] = bucket.charCodeAt(i);
  levelKey.set(key, bucket.length + 1);
  return levelKey;
}

/** Verifies the checksum of a row and returns a view of its value. Throws `level.row.checksum`. */
export function decodeValue(levelKey: Uint8Array, levelValue: Uint8Array): Uint8Array {
  const value = levelValue.subarray(CHECKSUM_SIZE);
  const found = crc32c(value, crc32c(levelKey));
  if (levelValue.length >= CHECKSUM_SIZE && readU32(levelValue, 0) === found) return value;
  const stored =
    levelValue.length < CHECKSUM_SIZE ? 'no CRC' : `CRC 0x${readU32(levelValue, 0).toString(16)}`;
  throw new CorruptError(
    'level.row.checksum',
    `the row ${showBytes(levelKey)} has ${stored}, but hashes to 0x${found.toString(16)}`,
    { where: { field: showBytes(levelKey) } },
  );
}

/** Splits a row into its parts. Throws `CorruptError`. */
export function decodeLevelRow({ key: levelKey, value: levelValue }: LevelRow): BucketRow {
  const value = decodeValue(levelKey, levelValue);
  const bucket = bucketOf(levelKey);
  return { bucket, key: levelKey.subarray(bucket.length + 1), value };
}

/** Returns the bucket name of a row. Throws `level.row.bucket`. */
export function bucketOf(levelKey: Uint8Array): string {
  const end = levelKey.indexOf(0);
  if (end >= 0) return Buffer.from(levelKey.buffer, levelKey.byteOffset, end).toString('latin1');
  throw new CorruptError('level.row.bucket', `the row ${showBytes(levelKey)} names no bucket`, {
    where: { field: showBytes(levelKey) },
  });
}

/** Returns the LevelDB key range of a bucket's rows, excluding its marker. `to` is exclusive. */
export function bucketRange(
  bucket: string,
  { from, to }: LevelRange = {},
): { from: Uint8Array; to: Uint8Array } {
  // Keys are never empty, so the smallest possible key is a single zero byte.
  const first = levelKeyOf(bucket, from?.length ? from : Uint8Array.of(0));
  if (to) return { from: first, to: levelKeyOf(bucket, to) };
  const end = levelKeyOf(bucket, NOTHING);
  end[bucket.length] = 1;
  return { from: first, to: end };
}
