/**
 * Puts and deletes that are held in memory on top of the stored rows. Keys are sorted on demand, unless they already
 * arrived in ascending order, as revisions do.
 */
import { ascending, compareRuns, fromLatin1, latin1 } from '../../base/bytes/order.ts';
import type { Edits } from '../rewrite.ts';
import type { Pair, ScanRange } from './backend.ts';
import { type HeldValue, readHeld } from './spilled-values.ts';

/** Values by `latin1` key; undefined marks a deleted row. */
export type Rows<Value extends HeldValue = Uint8Array> = Map<string, Value | undefined>;

class BucketChanges<Value extends HeldValue> {
  readonly rows: Rows<Value> = new Map();
  /** Keys of `rows`. */
  readonly #names: string[] = [];
  #isSorted = true;

  set(name: string, value: Value | undefined): void {
    const { rows } = this;
    const count = rows.size;
    rows.set(name, value);
    if (rows.size === count) return;
    const last = this.#names.at(-1);
    if (last !== undefined && name < last) this.#isSorted = false;
    this.#names.push(name);
  }

  /** Returns the sorted keys. The array is valid until a row is added. */
  names(): readonly string[] {
    if (!this.#isSorted) this.#names.sort(ascending);
    this.#isSorted = true;
    return this.#names;
  }

  namesIn({ from, to }: ScanRange): readonly string[] {
    const names = this.names();
    const start = from ? lowerBound(names, latin1(from)) : 0;
    const end = to ? lowerBound(names, latin1(to)) : names.length;
    return start < end ? names.slice(start, end) : [];
  }
}

export class Changes<Value extends HeldValue = Uint8Array> {
  readonly #buckets = new Map<string, BucketChanges<Value>>();
  #count = 0;

  /** Number of changed rows. */
  get count(): number {
    return this.#count;
  }

  /** Sets a row, or deletes it if `value` is undefined. */
  set(bucket: string, name: string, value: Value | undefined): void {
    let changes = this.#buckets.get(bucket);
    if (!changes) this.#buckets.set(bucket, (changes = new BucketChanges()));
    const { size } = changes.rows;
    changes.set(name, value);
    this.#count += changes.rows.size - size;
  }

  /** Returns the changed rows of a bucket, or undefined if there are none. */
  rowsOf(bucket: string): Rows<Value> | undefined {
    return this.#buckets.get(bucket)?.rows;
  }

  /** Yields each changed bucket with its rows and their sorted keys. */
  *all(): Generator<[bucket: string, rows: Rows<Value>, names: readonly string[]]> {
    for (const [bucket, changes] of this.#buckets) yield [bucket, changes.rows, changes.names()];
  }

  /** Returns the changes as edits for a rewrite. */
  edits(): Edits {
    const read = (rows: Rows<Value>): Rows =>
      new Map(rows.entries().map(([name, value]) => [name, readHeld(value)]));
    return new Map([...this.#buckets].map(([bucket, { rows }]) => [bucket, { rows: read(rows) }]));
  }

  /**
   * Returns the rows of `base` with the changes applied. `base` must yield the unchanged rows of `bucket` in `range`.
   */
  over(base: Iterable<Pair>, bucket: string, range: ScanRange): Iterable<Pair> {
    const changes = this.#buckets.get(bucket);
    const names = changes?.namesIn(range) ?? [];
    return names.length === 0 ? base : merged(base, names, changes!.rows);
  }
}

function* merged(base: Iterable<Pair>, names: readonly string[], rows: Rows<HeldValue>): Generator<Pair> {
  let next = 0;
  let nextKey = fromLatin1(names[0]!) as Uint8Array | undefined;
  for (const pair of base) {
    if (!nextKey || compareRuns(pair.key, 0, pair.key.length, nextKey, 0, nextKey.length) < 0) {
      yield pair;
      continue;
    }
    const name = latin1(pair.key);
    for (; next < names.length && names[next]! <= name; next++) {
      const row = changedRow(names[next]!, rows);
      if (row) yield row;
    }
    nextKey = next < names.length ? fromLatin1(names[next]!) : undefined;
    if (names[next - 1] !== name) yield pair;
  }
  for (; next < names.length; next++) {
    const row = changedRow(names[next]!, rows);
    if (row) yield row;
  }
}

/** Returns undefined for a deleted row. */
function changedRow(name: string, rows: Rows<HeldValue>): Pair | undefined {
  const value = readHeld(rows.get(name));
  return value && { key: fromLatin1(name), value };
}

function lowerBound(names: readonly string[], name: string): number {
  let low = 0;
  for (let high = names.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (names[middle]! < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
