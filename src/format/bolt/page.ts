/**
 * A view of one page and its overflow in a buffer: header, elements and data. Readers reuse a `Page`, so its bytes are
 * valid only until the next load.
 */
import { endianness } from 'node:os';
import { compareRuns } from '../../base/bytes/order.ts';
import { UnsupportedError } from '../../errors.ts';
import { ELEMENT_SIZE, HEADER_SIZE, PAGE_BRANCH, PAGE_HEADER, PAGE_LEAF } from './layout.ts';

const TWO_32 = 2 ** 32;
/** Empty arrays shared by all unloaded pages. Allocating new ones would dominate the cost of creating a `Page`. */
const NO_BYTES = new Uint8Array(0);
const NO_WORDS = new Uint32Array(0);

if (endianness() !== 'LE') {
  throw new UnsupportedError('bolt.big-endian', 'etcdkit runs on little-endian machines only');
}

export class Page {
  /** The buffer that holds the page, 8-aligned at its start. */
  bytes: Uint8Array = NO_BYTES;
  /** The same memory in 32-bit words. */
  words: Uint32Array = NO_WORDS;
  /** Index in `bytes` of the start of the page; a multiple of 8. */
  start = 0;
  /** Size in bytes, including overflow. */
  size = 0;
  /** Id by which the page was loaded. For an inline page, the id of the containing page. */
  id = 0;
  /** Byte offset in the file. */
  offset = 0;
  isInline = false;
  /**
   * Whether only the header and the first and last elements are loaded. The reader sets it only for an intact leaf that
   * contains no buckets.
   */
  isSparse = false;
  /** Set by the checker if the elements are unreliable. */
  isDamaged = false;
  /** Set by the checker: bytes in use, up to the end of the last value. */
  usedSize = 0;
  /** Set by the cache if the page was used recently. */
  isRecent = false;

  place(bytes: Uint8Array, words: Uint32Array, start: number, size: number): void {
    this.bytes = bytes;
    this.words = words;
    this.start = start;
    this.size = size;
    this.isDamaged = false;
    this.isInline = false;
    this.isSparse = false;
    this.usedSize = 0;
  }

  /** The id stored in the page header. Values above 2^53 lose precision, but match no real page. */
  get selfId(): number {
    const word = this.start >>> 2;
    return this.words[word]! + this.words[word + 1]! * TWO_32;
  }

  /** The same without rounding, for messages. */
  get exactSelfId(): bigint {
    return PAGE_HEADER.decode(this.bytes, this.start).id;
  }

  get flags(): number {
    return this.words[(this.start >>> 2) + 2]! & 0xffff;
  }

  get count(): number {
    return this.words[(this.start >>> 2) + 2]! >>> 16;
  }

  get overflow(): number {
    return this.words[(this.start >>> 2) + 3]!;
  }

  get isLeaf(): boolean {
    return this.flags === PAGE_LEAF;
  }

  get isBranch(): boolean {
    return this.flags === PAGE_BRANCH;
  }

  #word(index: number): number {
    return (this.start + HEADER_SIZE + ELEMENT_SIZE * index) >>> 2;
  }

  /** Leaf: returns the element's flags. */
  elementFlags(index: number): number {
    return this.words[this.#word(index)]!;
  }

  /** Leaf: returns the index of the key in `bytes`. The value follows the key. */
  keyStart(index: number): number {
    return this.start + HEADER_SIZE + ELEMENT_SIZE * index + this.words[this.#word(index) + 1]!;
  }

  keySize(index: number): number {
    return this.words[this.#word(index) + 2]!;
  }

  valueSize(index: number): number {
    return this.words[this.#word(index) + 3]!;
  }

  /** Leaf: returns a view of the key. */
  key(index: number): Uint8Array {
    const start = this.keyStart(index);
    return this.bytes.subarray(start, start + this.keySize(index));
  }

  /** Leaf: returns a view of the value. */
  value(index: number): Uint8Array {
    const start = this.keyStart(index) + this.keySize(index);
    return this.bytes.subarray(start, start + this.valueSize(index));
  }

  /** Branch: returns the index of the key in `bytes`. */
  branchKeyStart(index: number): number {
    return this.start + HEADER_SIZE + ELEMENT_SIZE * index + this.words[this.#word(index)]!;
  }

  branchKeySize(index: number): number {
    return this.words[this.#word(index) + 1]!;
  }

  /** Branch: returns the child's page id. Values above 2^53 lose precision, but are beyond any file. */
  childId(index: number): number {
    const word = this.#word(index);
    return this.words[word + 2]! + this.words[word + 3]! * TWO_32;
  }

  /** Compares the key of element `index` with `key`. Returns a negative number, zero or a positive number. */
  compareKey(index: number, key: Uint8Array): number {
    const isLeaf = this.isLeaf;
    const start = isLeaf ? this.keyStart(index) : this.branchKeyStart(index);
    const size = isLeaf ? this.keySize(index) : this.branchKeySize(index);
    return compareRuns(this.bytes, start, start + size, key, 0, key.length);
  }

  /** Returns the index of the first element with a key >= `key`, or `count` if there is none. */
  lowerBound(key: Uint8Array): number {
    // `compareKey` is inlined here so that the fields are read once instead of in every iteration.
    const { bytes, words, start } = this;
    const firstWord = this.#word(0);
    const positionAt = this.isLeaf ? 1 : 0;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      const word = firstWord + (ELEMENT_SIZE >>> 2) * middle;
      const keyStart = start + HEADER_SIZE + ELEMENT_SIZE * middle + words[word + positionAt]!;
      const keyEnd = keyStart + words[word + positionAt + 1]!;
      if (compareRuns(bytes, keyStart, keyEnd, key, 0, key.length) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the index of the element with `key`, or -1. */
  find(key: Uint8Array): number {
    const index = this.lowerBound(key);
    return index < this.count && this.compareKey(index, key) === 0 ? index : -1;
  }

  /** Branch: returns the index of the child whose subtree covers `key`. */
  childIndex(key: Uint8Array): number {
    const index = this.lowerBound(key);
    if (index < this.count && this.compareKey(index, key) === 0) return index;
    return Math.max(0, index - 1);
  }

  /** Branch: returns a view of the key. */
  branchKey(index: number): Uint8Array {
    const start = this.branchKeyStart(index);
    return this.bytes.subarray(start, start + this.branchKeySize(index));
  }

  /** Converts an index in `bytes` to a file offset. */
  fileOffset(index: number): number {
    return this.offset + index - this.start;
  }

  /** Returns a copy that does not share the reader's buffer. */
  detach(): Page {
    const copy = new Page();
    const bytes = new Uint8Array(Math.ceil(this.size / 8) * 8);
    const words = new Uint32Array(bytes.buffer);
    bytes.set(this.bytes.subarray(this.start, this.start + this.size));
    copy.place(bytes, words, 0, this.size);
    copy.id = this.id;
    copy.offset = this.offset;
    copy.isInline = this.isInline;
    copy.isDamaged = this.isDamaged;
    copy.usedSize = this.usedSize;
    return copy;
  }
}
