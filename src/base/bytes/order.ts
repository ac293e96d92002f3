/** Compares byte strings in the order of etcd and bbolt, and formats them for messages. */

/** Largest typed array that V8 keeps inside its heap. */
const HEAP_ARRAY_SIZE_MAX = 64;

/**
 * Returns -1, 0 or 1 if `a` sorts before, equal to or after `b`. Use it instead of `Buffer.compare`, which moves a small
 * array out of the heap. If that starts a collection that deoptimizes the caller, Node.js 26 aborts.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  if (a.length > HEAP_ARRAY_SIZE_MAX && b.length > HEAP_ARRAY_SIZE_MAX) return Buffer.compare(a, b);
  return Math.sign(compareRuns(a, 0, a.length, b, 0, b.length));
}

/** The function behind `toString('latin1')`. It accepts any `Uint8Array`, which avoids allocating a `Buffer`. */
const { latin1Slice } = Buffer.prototype as unknown as {
  latin1Slice: (this: Uint8Array, start: number, end: number) => string;
};

/** Decodes bytes as `latin1`. The resulting strings sort in the same order as the bytes. */
export function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return latin1Slice.call(bytes, start, end);
}

/** Longest key that `fromLatin1` copies in a loop, which is faster than a call into Node for revision keys. */
const SHORT_SIZE_MAX = 32;

/** Reverses {@link latin1}. */
export function fromLatin1(name: string): Buffer {
  if (name.length > SHORT_SIZE_MAX) return Buffer.from(name, 'latin1');
  const bytes = Buffer.allocUnsafe(name.length);
  for (let i = 0; i < name.length; i++) bytes[i] = name.charCodeAt(i);
  return bytes;
}

/** Comparator for ids or `latin1` strings. */
export function ascending<T extends string | bigint>(a: T, b: T): number {
  return a < b ? -1 : Number(a > b);
}

/** Compares `a[aStart, aEnd)` with `b[bStart, bEnd)` without allocating. */
export function compareRuns(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const shared = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < shared; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

/** Like {@link compareRuns} within one buffer, but four bytes at a time. Only the sign of the result has a meaning. */
export function compareWithin(
  view: DataView,
  aStart: number,
  aSize: number,
  bStart: number,
  bSize: number,
): number {
  const shared = Math.min(aSize, bSize);
  let i = 0;
  while (i + 4 <= shared && view.getInt32(aStart + i, true) === view.getInt32(bStart + i, true)) i += 4;
  for (; i < shared; i++) {
    const difference = view.getUint8(aStart + i) - view.getUint8(bStart + i);
    if (difference !== 0) return difference;
  }
  return aSize - bSize;
}

/** Returns a `DataView` of a buffer. It keeps the last one, because readers reuse their buffer for many pages. */
export class ViewCache {
  #bytes: Uint8Array | undefined;
  #view: DataView = new DataView(new ArrayBuffer(0));

  of(bytes: Uint8Array): DataView {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    }
    return this.#view;
  }
}

/** Returns the first key after all keys that start with `prefix`, or an empty key if there is none. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  // Copy with the constructor, because `slice` would share the memory of `prefix` if it is a Buffer.
  const end = new Uint8Array(prefix);
  for (let i = end.length - 1; i >= 0; i--) {
    if (end[i]! < 0xff) {
      end[i]!++;
      return end.slice(0, i + 1);
    }
  }
  return new Uint8Array();
}

const LONGEST_SHOWN = 96;

/** Formats printable bytes as quoted text and other bytes as hex. Truncates long input. */
export function showBytes(bytes: Uint8Array): string {
  const shown = bytes.subarray(0, LONGEST_SHOWN);
  const rest = bytes.length > LONGEST_SHOWN ? `… (${bytes.length} bytes)` : '';
  for (const byte of shown) {
    if (byte < 0x20 || byte > 0x7e) return `0x${shown.toHex()}${rest}`;
  }
  return `${JSON.stringify(Buffer.from(shown).toString('latin1'))}${rest}`;
}

/** Returns the index of the first item for which `isBefore` is false. It must be true for a prefix of the items. */
export function partitionPoint<T>(items: ArrayLike<T>, isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns whether `bytes` has `part` at an offset. For a short part, it is faster than a comparison of subarrays. */
export function hasBytesAt(bytes: Uint8Array, offset: number, part: Uint8Array): boolean {
  for (let at = part.length - 1; at >= 0; at--) if (bytes[offset + at] !== part[at]) return false;
  return true;
}
