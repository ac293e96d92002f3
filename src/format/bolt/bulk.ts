/**
 * Builds a new database from sorted buckets and keys. The tree is built bottom-up with one page per level in memory.
 * Pages are numbered as they are written, so the output is sequential. The meta pages are written last.
 *
 * Differs from bbolt: pages are filled completely, and later elements use the space left in overflow pages. Every bbolt
 * version reads both layouts.
 */
import { compareRuns, showBytes } from '../../base/bytes/order.ts';
import { ToolError } from '../../errors.ts';
import {
  BRANCH_ELEMENT,
  BUCKET_HEADER,
  ELEMENT_BUCKET,
  ELEMENT_SIZE,
  FIRST_DATA_PAGE,
  HEADER_SIZE,
  INLINE_DIVISOR,
  LEAF_ELEMENT,
  PAGE_BRANCH,
  PAGE_HEADER,
  PAGE_LEAF,
} from './layout.ts';
import { encodeMetaPage } from './meta.ts';
import type { Page } from './page.ts';

/** Size of one write. A buffer that fits the CPU cache is copied faster than a larger one. */
const OUTPUT_SIZE = 256 << 10;
/** Minimum number of children per branch. With fewer, a tree of very long keys would never narrow to one root page. */
export const BRANCH_COUNT_MIN = 2;
/** Maximum number of elements per page. The count field has 16 bits, and freelist pages reserve the value 0xffff. */
const COUNT_MAX = 0xfffe;

/** Destination of the database. */
export interface BulkOutput {
  write(bytes: Uint8Array, position: number): void;
}

/** Element count and size in bytes of a page that is being filled. */
export interface PageFill {
  count: number;
  size: number;
}

/**
 * Returns whether an element of `size` bytes fits in the page without adding an overflow page. The first `countMin`
 * elements of a page are always accepted. So is a second one after an element that overflows, as in bbolt: alone, that
 * element can leave almost a whole page unused.
 */
export function hasRoom(fill: PageFill, size: number, pageSize: number, countMin = 1): boolean {
  if (fill.count < countMin || (fill.count === 1 && fill.size > pageSize)) return true;
  if (fill.count >= COUNT_MAX) return false;
  const room = Math.max(1, Math.ceil(fill.size / pageSize)) * pageSize;
  return fill.size + ELEMENT_SIZE + size <= room;
}

/** Collects the elements of one page until it is written. */
class PageBuilder implements PageFill {
  count = 0;
  /** Current size of the page in bytes. */
  size = HEADER_SIZE;
  /** Concatenated keys and values. */
  data = new Uint8Array(8192);
  dataSize = 0;
  /**
   * Location in `data` of the last key added. It stays valid after the page is written. The key size is 0 until the
   * first key is added.
   */
  #lastKeyStart = 0;
  #lastKeySize = 0;
  flags = new Uint32Array(512);
  keySizes = new Uint32Array(512);
  valueSizes = new Uint32Array(512);
  /** Child page ids of a branch. */
  children = new Float64Array(512);

  add(
    bytes: Uint8Array,
    start: number,
    keySize: number,
    valueSize: number,
    flags: number,
    child: number,
  ): void {
    this.#assertAscending(bytes, start, keySize);
    this.#copyData(bytes, start, keySize + valueSize);
    this.#addElement(keySize, valueSize, flags, child);
  }

  /**
   * Adds the elements of a checked leaf from `from` on, until one does not fit. Returns the index of that one, or `to`.
   * They ascend and lie in one piece, so they need only one comparison and one copy.
   */
  addFitting(leaf: Page, from: number, to: number, pageSize: number): number {
    const start = leaf.keyStart(from);
    this.#assertAscending(leaf.bytes, start, leaf.keySize(from));
    const dataStart = this.dataSize;
    let i = from;
    for (; i < to && hasRoom(this, leaf.keySize(i) + leaf.valueSize(i), pageSize); i++)
      this.#addElement(leaf.keySize(i), leaf.valueSize(i), 0, 0);
    this.#copyData(leaf.bytes, start, this.dataSize - dataStart, dataStart);
    return i;
  }

  #copyData(bytes: Uint8Array, start: number, size: number, at = this.dataSize): void {
    if (at + size > this.data.length) {
      const data = new Uint8Array(Math.max(at + size, this.data.length * 2));
      data.set(this.data.subarray(0, at));
      this.data = data;
    }
    copyRun(bytes, start, this.data, at, size);
  }

  #addElement(keySize: number, valueSize: number, flags: number, child: number): void {
    const { count } = this;
    if (count === this.flags.length) this.#growElements();
    this.#lastKeyStart = this.dataSize;
    this.#lastKeySize = keySize;
    this.flags[count] = flags;
    this.keySizes[count] = keySize;
    this.valueSizes[count] = valueSize;
    this.children[count] = child;
    this.dataSize += keySize + valueSize;
    this.size += ELEMENT_SIZE + keySize + valueSize;
    this.count = count + 1;
  }

  #assertAscending(bytes: Uint8Array, start: number, keySize: number): void {
    const last = this.#lastKeyStart;
    if (compareRuns(this.data, last, last + this.#lastKeySize, bytes, start, start + keySize) < 0) return;
    const key = showBytes(bytes.subarray(start, start + keySize));
    throw new ToolError('unexpected', `bulk writer: key ${key} is not above the one before it`);
  }

  #growElements(): void {
    const grow = <A extends Uint32Array | Float64Array>(old: A): A => {
      const grown = new (old.constructor as new (length: number) => A)(old.length * 2);
      grown.set(old);
      return grown;
    };
    this.flags = grow(this.flags);
    this.keySizes = grow(this.keySizes);
    this.valueSizes = grow(this.valueSizes);
    this.children = grow(this.children);
  }

  /** Encodes the page at `into[at]`. */
  encode(
    into: Uint8Array,
    view: DataView,
    at: number,
    id: number,
    isBranch: boolean,
    overflow: number,
  ): void {
    setPageId(view, at, id);
    view.setUint16(at + PAGE_HEADER.fields.flags.offset, isBranch ? PAGE_BRANCH : PAGE_LEAF, true);
    view.setUint16(at + PAGE_HEADER.fields.count.offset, this.count, true);
    view.setUint32(at + PAGE_HEADER.fields.overflow.offset, overflow, true);
    let element = at + HEADER_SIZE;
    let dataAt = element + ELEMENT_SIZE * this.count;
    into.set(this.data.subarray(0, this.dataSize), dataAt);
    for (let i = 0; i < this.count; i++, element += ELEMENT_SIZE) {
      if (isBranch) {
        view.setUint32(element + BRANCH_ELEMENT.fields.position.offset, dataAt - element, true);
        view.setUint32(element + BRANCH_ELEMENT.fields.keySize.offset, this.keySizes[i]!, true);
        setPageId(view, element + BRANCH_ELEMENT.fields.page.offset, this.children[i]!);
      } else {
        view.setUint32(element + LEAF_ELEMENT.fields.flags.offset, this.flags[i]!, true);
        view.setUint32(element + LEAF_ELEMENT.fields.position.offset, dataAt - element, true);
        view.setUint32(element + LEAF_ELEMENT.fields.keySize.offset, this.keySizes[i]!, true);
        view.setUint32(element + LEAF_ELEMENT.fields.valueSize.offset, this.valueSizes[i]!, true);
      }
      dataAt += this.keySizes[i]! + this.valueSizes[i]!;
    }
  }

  /** Resets the builder for the next page of the same tree. Its keys must sort after the previous page's keys. */
  clear(): void {
    this.count = 0;
    this.size = HEADER_SIZE;
    this.dataSize = 0;
  }

  /** Resets the builder for a new tree. */
  restart(): void {
    this.clear();
    this.#lastKeySize = 0;
  }
}

/** Writes a page id as a little-endian u64 without allocating a `bigint`. */
function setPageId(view: DataView, at: number, id: number): void {
  view.setUint32(at, id >>> 0, true);
  view.setUint32(at + 4, Math.floor(id / 2 ** 32), true);
}

/** Copies bytes. For short ranges a loop is faster than `set`. */
function copyRun(from: Uint8Array, start: number, to: Uint8Array, at: number, size: number): void {
  if (size > 64) {
    to.set(from.subarray(start, start + size), at);
    return;
  }
  for (let i = 0; i < size; i++) to[at + i] = from[start + i]!;
}

export interface BulkOptions {
  pageSize?: number | undefined;
  /** Size of the write buffer in bytes. Defaults to 256 KiB. */
  outputSize?: number;
}

export interface BulkResult {
  pageSize: number;
  /** High-water mark, in pages. */
  highWaterMark: number;
  sizeBytes: number;
}

/** Page size on the systems that etcd usually runs on. */
const PAGE_SIZE = 4096;
/** Default transaction id. With this id, the live meta is on the same page as in a new bbolt file. */
const FIRST_TXID = 2n;

export class BulkWriter {
  /** Reused buffer in which `addPair` joins a key and its value. */
  readonly #pair = new Uint8Array(64 << 10);
  readonly #output: BulkOutput;
  readonly #pageSize: number;
  readonly #outputSize: number;
  #buffer: Uint8Array<ArrayBuffer>;
  #view: DataView;
  #buffered = 0;
  /** File offset of the buffer's first byte. */
  #written: number;
  #nextPage = FIRST_DATA_PAGE;

  readonly #leaf = new PageBuilder();
  readonly #root = new PageBuilder();
  #branches: PageBuilder[] = [];
  #name: Uint8Array | undefined;
  #sequence = 0n;
  #isFlushed = false;

  constructor(output: BulkOutput, { pageSize = PAGE_SIZE, outputSize = OUTPUT_SIZE }: BulkOptions = {}) {
    this.#output = output;
    this.#pageSize = pageSize;
    this.#outputSize = outputSize;
    this.#buffer = new Uint8Array(outputSize);
    this.#view = new DataView(this.#buffer.buffer);
    this.#written = FIRST_DATA_PAGE * pageSize;
  }

  /** Starts a bucket. Buckets must be added in name order. */
  beginBucket(name: Uint8Array, sequence = 0n): void {
    this.#name = new Uint8Array(name);
    this.#sequence = sequence;
    this.#isFlushed = false;
    this.#leaf.restart();
    this.#branches = [];
  }

  /**
   * Adds a key and its value. The key starts at `bytes[start]`, and the value directly follows it. Keys must be added
   * in ascending order.
   */
  add(bytes: Uint8Array, start: number, keySize: number, valueSize: number): void {
    if (!hasRoom(this.#leaf, keySize + valueSize, this.#pageSize)) this.#closePage(0, this.#leaf, false);
    this.#leaf.add(bytes, start, keySize, valueSize, 0, 0);
  }

  /** Adds the elements [from, to) of a checked leaf. */
  addElements(leaf: Page, from: number, to: number): void {
    for (let next = from; next < to;) {
      next = this.#leaf.addFitting(leaf, next, to, this.#pageSize);
      if (next < to) this.#closePage(0, this.#leaf, false);
    }
  }

  /** Adds a key and a value from separate buffers. */
  addPair(key: Uint8Array, value: Uint8Array): void {
    const size = key.length + value.length;
    const pair = size <= this.#pair.length ? this.#pair : new Uint8Array(size);
    pair.set(key);
    pair.set(value, key.length);
    this.add(pair, 0, key.length, value.length);
  }

  endBucket(): void {
    const leaf = this.#leaf;
    const isInline = !this.#isFlushed && leaf.size <= this.#pageSize / INLINE_DIVISOR;
    const value = new Uint8Array(BUCKET_HEADER.size + (isInline ? leaf.size : 0));
    const root = isInline ? 0 : this.#closeTree(leaf);
    BUCKET_HEADER.encode({ root: BigInt(root), sequence: this.#sequence }, value);
    if (isInline) leaf.encode(value, new DataView(value.buffer), BUCKET_HEADER.size, 0, false, 0);

    const name = this.#name!;
    const element = new Uint8Array(name.length + value.length);
    element.set(name);
    element.set(value, name.length);
    this.#root.add(element, 0, name.length, value.length, ELEMENT_BUCKET, 0);
    this.#name = undefined;
  }

  /** Completes the database by writing the root bucket and both meta pages. */
  finish({ txid = FIRST_TXID }: { txid?: bigint } = {}): BulkResult {
    const pageSize = this.#pageSize;
    const rows = this.#root;
    const page = new PageBuilder();
    this.#branches = [];
    this.#isFlushed = false;
    for (let i = 0, at = 0; i < rows.count; i++) {
      const keySize = rows.keySizes[i]!;
      const valueSize = rows.valueSizes[i]!;
      if (!hasRoom(page, keySize + valueSize, pageSize)) this.#closePage(0, page, false);
      page.add(rows.data, at, keySize, valueSize, ELEMENT_BUCKET, 0);
      at += keySize + valueSize;
    }
    const root = this.#closeTree(page);
    this.#flush();
    const highWaterMark = this.#nextPage;
    const meta = { pageSize, root, sequence: 0n, freelist: undefined, highWaterMark };
    const metas = new Uint8Array(2 * pageSize);
    metas.set(encodeMetaPage({ ...meta, page: 0, txid }));
    metas.set(encodeMetaPage({ ...meta, page: 1, txid: txid - 1n }), pageSize);
    this.#output.write(metas, 0);
    return { pageSize, highWaterMark, sizeBytes: highWaterMark * pageSize };
  }

  /** Writes the remaining pages bottom-up. Returns the id of the tree's root page. */
  #closeTree(leaf: PageBuilder): number {
    if (!this.#isFlushed) return this.#place(leaf, false);
    if (leaf.count > 0) this.#closePage(0, leaf, false);
    for (let level = 0; ; level++) {
      const branch = this.#branches[level]!;
      const isTop = level === this.#branches.length - 1;
      if (isTop && branch.count === 1) return branch.children[0]!;
      if (isTop) return this.#place(branch, true);
      if (branch.count > 0) this.#closePage(level + 1, branch, true);
    }
  }

  /** Writes a page and adds it to its parent branch at `level`. */
  #closePage(level: number, page: PageBuilder, isBranch: boolean): void {
    this.#isFlushed = true;
    // The first key stays at the start of `page.data` until the next element is added to the page.
    const keySize = page.keySizes[0]!;
    const id = this.#place(page, isBranch);
    this.#branches[level] ??= new PageBuilder();
    const parent = this.#branches[level];
    if (!hasRoom(parent, keySize, this.#pageSize, BRANCH_COUNT_MIN)) this.#closePage(level + 1, parent, true);
    parent.add(page.data, 0, keySize, 0, 0, id);
  }

  /** Writes a page under the next page id and clears the builder. */
  #place(page: PageBuilder, isBranch: boolean): number {
    const id = this.#nextPage;
    const pages = Math.max(1, Math.ceil(page.size / this.#pageSize));
    const size = pages * this.#pageSize;
    if (this.#buffered + size > this.#outputSize) this.#flush();
    if (size > this.#buffer.length) {
      this.#buffer = new Uint8Array(size);
      this.#view = new DataView(this.#buffer.buffer);
    }
    this.#buffer.fill(0, this.#buffered + page.size, this.#buffered + size);
    page.encode(this.#buffer, this.#view, this.#buffered, id, isBranch, pages - 1);
    this.#buffered += size;
    this.#nextPage += pages;
    page.clear();
    return id;
  }

  #flush(): void {
    if (this.#buffered === 0) return;
    this.#output.write(this.#buffer.subarray(0, this.#buffered), this.#written);
    this.#written += this.#buffered;
    this.#buffered = 0;
  }
}
