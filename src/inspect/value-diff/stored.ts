/** Helpers for stored values that may be too large to load at once. */
import { compareBytes } from '../../base/bytes/order.ts';
import { PART_SIZE } from '../keys/shown-key.ts';

export interface StoredValue {
  /** Size in bytes. */
  size: number;
  /**
   * The value in parts of {@link PART_SIZE} bytes. The parts can be iterated only once, and each part is valid until
   * the next is read.
   */
  parts: Iterable<Uint8Array>;
}

/** Returns the offset of the first differing or missing byte, or undefined if the values are equal. */
export function firstDifference(
  before: Iterable<Uint8Array>,
  after: Iterable<Uint8Array>,
): number | undefined {
  const [left, right] = [before[Symbol.iterator](), after[Symbol.iterator]()];
  for (let at = 0; ; at += PART_SIZE) {
    const [a, b] = [left.next().value, right.next().value] as (Uint8Array | undefined)[];
    if (!a || !b) return a || b ? at : undefined;
    if (compareBytes(a, b) === 0) continue;
    let i = 0;
    while (i < a.length && a[i] === b[i]) i++;
    return at + i;
  }
}

/** Copies the whole value into a new buffer. */
export function readWhole({ size, parts }: StoredValue): Uint8Array {
  const bytes = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
