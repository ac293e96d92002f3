/**
 * Sets of keys as unions of intervals, for permission checks. etcd may deny an interval that ends before it begins.
 * Source: etcd v3.6 pkg/adt/interval_tree.go.
 */
import { ascending, latin1 } from '../../base/bytes/order.ts';

/** The `latin1` keys in `[begin, end)`. An empty `end` is unbounded. */
export interface KeyInterval {
  begin: string;
  end: string;
}

const TO_THE_END = '\0';

/**
 * Converts the key range of a request or permission to an interval. An empty `rangeEnd` selects a single key, and a
 * single zero byte means that there is no upper bound.
 */
export function intervalOf(key: Uint8Array, rangeEnd: Uint8Array | undefined): KeyInterval {
  const begin = latin1(key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return pointOf(begin);
  const end = latin1(rangeEnd);
  return { begin, end: end === TO_THE_END ? '' : end };
}

/** Returns the interval of a single `latin1` key. */
export function pointOf(key: string): KeyInterval {
  return { begin: key, end: `${key}\0` };
}

/** Compares bounds. The empty string sorts after everything else. */
function isBefore(a: string, b: string): boolean {
  return a !== '' && (b === '' || a < b);
}

function meets(asked: KeyInterval, held: KeyInterval): boolean {
  const isLeft = isBefore(asked.begin, held.begin) && !isBefore(held.begin, asked.end);
  return !isLeft && isBefore(asked.begin, held.end);
}

export class KeyIntervals {
  /** The intervals of the set, sorted by `begin`. */
  readonly #held: readonly KeyInterval[];

  constructor(intervals: readonly KeyInterval[]) {
    this.#held = intervals.toSorted((a, b) => ascending(a.begin, b.begin));
  }

  /** Returns whether an interval contains the `latin1` key. */
  has(key: string): boolean {
    const point = pointOf(key);
    return this.#held.some((held) => meets(point, held));
  }

  /** Returns whether the union of the intervals covers `asked`. */
  covers(asked: KeyInterval): boolean {
    let begin: string | undefined;
    let end = '';
    for (const held of this.#held) {
      if (!meets(asked, held)) continue;
      if (begin === undefined) ({ begin, end } = held);
      else if (isBefore(end, held.begin)) return false;
      else if (isBefore(end, held.end)) ({ end } = held);
    }
    return begin !== undefined && !isBefore(asked.begin, begin) && !isBefore(end, asked.end);
  }
}
