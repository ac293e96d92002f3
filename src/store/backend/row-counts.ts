/**
 * Row counts of the large buckets of a LevelDB. LevelDB can silently drop the rows of a damaged table, so the counts
 * are written with every change, and a full scan of a bucket checks them.
 */
import { Pacer } from '../../base/work/pacer.ts';
import { encodeBucket, levelKeyOf, type LevelRow } from '../../format/level/rows.ts';
import type { Changes } from './changes.ts';
import { type LevelView, rowCountOf } from './level-files.ts';

/** The buckets whose rows are counted. They are large because they have one row per change or per lease. */
export const LARGE_BUCKETS = ['key', 'lease'];
/** Keys of this bucket arrive in ascending order, so most are known to be new without a lookup. */
const ASCENDING_BUCKET = 'key';
/** Number of rows counted between two checks of the pacer. */
const PACED_ROWS = 256;

interface Count {
  rows: number;
  /** Upper bound of the keys, in `latin1`; undefined if it is not known yet. */
  last: string | undefined;
}

export class RowCounts {
  readonly #counts: ReadonlyMap<string, Count>;

  private constructor(counts: ReadonlyMap<string, Count>) {
    this.#counts = counts;
  }

  /** Reads the stored counts, and counts the rows of buckets that have none. Throws `CorruptError`. */
  static async of(view: LevelView, buckets: readonly string[]): Promise<RowCounts> {
    const counts = new Map<string, Count>();
    const pacer = new Pacer();
    for (const bucket of buckets) {
      let rows = rowCountOf(view.directory, bucket);
      if (rows === undefined) {
        rows = 0;
        for (const _ of view.scan(bucket))
          if (++rows % PACED_ROWS === 0 && pacer.isDue()) await pacer.yieldIfDue();
      }
      counts.set(bucket, { rows, last: undefined });
    }
    return new RowCounts(counts);
  }

  /**
   * Returns the counts after `changes` are applied. The callback `has` returns whether a row with the given LevelDB key
   * exists. `hasFrom` returns whether a bucket has any row at or after the given key.
   */
  async after(
    changes: Changes,
    has: (levelKey: Uint8Array) => boolean,
    hasFrom: (bucket: string, key: Uint8Array) => boolean,
  ): Promise<RowCounts> {
    const next = new Map(this.#counts);
    const pacer = new Pacer();
    let done = 0;
    for (const [bucket, changed, names] of changes.all()) {
      const count = next.get(bucket);
      if (!count) continue;
      let { rows, last } = count;
      for (const name of names) {
        if (++done % PACED_ROWS === 0 && pacer.isDue()) await pacer.yieldIfDue();
        const isPut = changed.get(name) !== undefined;
        const key = Buffer.from(name, 'latin1');
        if (isPut && bucket === ASCENDING_BUCKET) {
          if (last === undefined && !hasFrom(bucket, key)) last = '';
          if (last !== undefined && name > last) {
            last = name;
            rows++;
            continue;
          }
        }
        if (has(levelKeyOf(bucket, key)) !== isPut) rows += isPut ? 1 : -1;
      }
      next.set(bucket, { rows, last });
    }
    return new RowCounts(next);
  }

  /** Yields the marker rows of the buckets whose count differs from `before`. */
  *marksSince(before: RowCounts): Generator<LevelRow> {
    for (const [bucket, { rows }] of this.#counts)
      if (rows !== before.#counts.get(bucket)?.rows) yield encodeBucket(bucket, rows);
  }
}
