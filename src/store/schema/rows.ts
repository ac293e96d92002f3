/** Reads all rows of the small buckets, which are all buckets except `key` and `lease`. */
import { setU64be } from '../../base/bytes/writer.ts';
import { withCommas } from '../../base/text/humanize.ts';
import { CorruptError, UnsupportedError, type Where } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import type { Page } from '../../format/bolt/page.ts';
import { type BucketName, BUCKETS } from './buckets.ts';

/**
 * Maximum number of rows read from a small bucket, as a guard against damaged files. No real cluster has this many
 * users, roles or members.
 */
const ROWS_MAX = 1_000_000;

/** Throws `schema.rows` if the rows that were read from a small bucket leave no room for another one. */
export function assertRoomForRow(rows: readonly Row[], bucket: string): void {
  // A client that leaks leases can leave any number of them.
  if (rows.length < ROWS_MAX || bucket === 'lease') return;
  const message = `bucket ${bucket} has more than the limit of ${withCommas(ROWS_MAX)} rows`;
  throw new UnsupportedError('schema.rows', message, { where: { bucket } });
}

export interface Row {
  key: Uint8Array;
  value: Uint8Array;
  /** Id of the page that holds the row. It is absent for rows that were read through a view. */
  pageId?: number;
  /** Byte offset of the key in the file; absent if the row is not in a file. */
  offset?: number;
}

/** Returns the location of a row, for findings. */
export function placeOf({ pageId, offset }: Row): Where {
  return {
    ...(pageId === undefined ? {} : { page: pageId }),
    ...(offset === undefined ? {} : { offset }),
  };
}

export class RowCollector {
  readonly rows: Required<Row>[] = [];
  readonly #bucket: string;

  constructor(bucket: string) {
    this.#bucket = bucket;
  }

  leaf(page: Page): void {
    // Skip sparse (partly loaded) pages. Only pages of revisions are sparse, and a small bucket has no revisions.
    if (page.isSparse) return;
    // A buffer of its own for each key and value would double the memory.
    const kept = page.detach();
    for (let i = 0; i < page.count; i++) {
      assertRoomForRow(this.rows, this.#bucket);
      this.rows.push({
        key: kept.key(i),
        value: kept.value(i),
        pageId: page.id,
        offset: page.fileOffset(page.keyStart(i)),
      });
    }
  }
}

/** Returns all rows of a small bucket; none if it does not exist. */
export function readRows(bolt: BoltFile, name: BucketName): Required<Row>[] {
  const bucket = bolt.bucket(name);
  if (!bucket) return [];
  const collector = new RowCollector(name);
  const leaves = bolt.leaves(bucket);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) collector.leaf(leaf);
  return collector.rows;
}

export const SMALL_BUCKETS = BUCKETS.filter((name) => name !== 'key' && name !== 'lease');

/** Returns the rows of all small buckets of a file, by bucket. */
export function readSmallRows(bolt: BoltFile): Map<string, Row[]> {
  return new Map(SMALL_BUCKETS.map((name) => [name, readRows(bolt, name)]));
}

/** Decodes an index, stored as a big-endian u64. Throws `CorruptError` for a wrong size or a value above 2^53. */
export function indexOf(value: Uint8Array, what: string): number {
  const number = value.length === 8 ? Buffer.from(value).readBigUInt64BE() : undefined;
  if (number === undefined || number > BigInt(Number.MAX_SAFE_INTEGER)) {
    throw new CorruptError(
      'schema.meta',
      `${what} is ${number ?? `${value.length} bytes long, expected 8`}`,
      {
        where: { field: what },
      },
    );
  }
  return Number(number);
}

/** Encodes an index as a big-endian u64. */
export function encodeIndex(index: number): Uint8Array {
  const bytes = new Uint8Array(8);
  setU64be(bytes, 0, index);
  return bytes;
}
