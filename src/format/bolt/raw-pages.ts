/** Reads pages regardless of their role, including meta, free and damaged pages. Trusts nothing but the file size. */
import { readAt, type Source } from '../../base/fs/source.ts';
import { CorruptError, type Finding } from '../../errors.ts';
import {
  BRANCH_ELEMENT,
  ELEMENT_BUCKET,
  ELEMENT_SIZE,
  FREELIST_COUNT_IN_FIRST,
  HEADER_SIZE,
  LEAF_ELEMENT,
  LONG_PAGE_SIZE_MAX,
  PAGE_HEADER,
} from './layout.ts';
import { Page } from './page.ts';

/** Read size in bytes for scanning headers. */
const RUN_SIZE = 256 << 10;

/** A page header as stored. */
export interface RawHeader {
  id: bigint;
  flags: number;
  count: number;
  overflow: number;
}

export class RawPages {
  readonly #source: Source;
  readonly #pageSize: number;
  readonly #highWaterMark: number;
  #run = new Uint8Array(0);
  #runFirst = 0;
  #runCount = 0;

  constructor(source: Source, { pageSize, highWaterMark }: { pageSize: number; highWaterMark: number }) {
    this.#source = source;
    this.#pageSize = pageSize;
    this.#highWaterMark = highWaterMark;
  }

  /** Number of complete pages in the file. */
  get pagesInFile(): number {
    return Math.floor(this.#source.size / this.#pageSize);
  }

  /** Returns the header of page `id`, which must be in the file. Sequential access is buffered. */
  header(id: number): RawHeader {
    const pageSize = this.#pageSize;
    if (id < this.#runFirst || id >= this.#runFirst + this.#runCount) {
      if (this.#run.length === 0) this.#run = new Uint8Array(RUN_SIZE);
      this.#runCount = Math.min(RUN_SIZE / pageSize, this.pagesInFile - id);
      this.#runFirst = id;
      this.#source.readInto(id * pageSize, this.#run.subarray(0, this.#runCount * pageSize));
    }
    return PAGE_HEADER.decode(this.#run, (id - this.#runFirst) * pageSize);
  }

  /** Reads one page without its overflow. Throws `io.short-read`. */
  #block(id: number): Uint8Array {
    return readAt(this.#source, id * this.#pageSize, this.#pageSize);
  }

  /**
   * Reads page `id` with its overflow into a new buffer. Throws `CorruptError`, with bbolt's message as `upstream`, if
   * the file ends early, the header has another id, or the overflow count is impossible.
   */
  read(id: number): Page {
    if (id >= this.pagesInFile)
      throw this.#damage('bolt.page.bounds', id, `page ${id} lies beyond the end of the file`, 'EOF');
    const { id: selfId, overflow } = PAGE_HEADER.decode(this.#block(id));
    if (selfId !== BigInt(id)) {
      const upstream = `error: invalid value due to unexpected Page id: ${selfId} != ${id}`;
      throw this.#damage('bolt.page.id', id, `page ${id} has a header with id ${selfId}`, upstream);
    }
    const count = overflow + 1;
    // The overflow count cannot exceed the number of pages minus the two meta pages and this page.
    if (overflow > Math.max(0, this.#highWaterMark - 3) || count * this.#pageSize > LONG_PAGE_SIZE_MAX) {
      const upstream = `error: invalid value, Page claims to have ${overflow} overflow pages (>=hwm=${this.#highWaterMark}). Interrupting to avoid risky OOM`;
      const message = `page ${id} claims ${overflow} overflow pages, more than the database has room for`;
      throw this.#damage('bolt.page.overflow', id, message, upstream);
    }
    if (id + count > this.pagesInFile)
      throw this.#damage('bolt.page.bounds', id, `the file ends within the overflow of page ${id}`, 'EOF');
    return this.#place(id, count);
  }

  /** Reads page `id` without overflow and without checking its header. */
  readAlone(id: number): Page {
    return this.#place(id, 1);
  }

  #place(id: number, count: number): Page {
    const bytes = readAt(this.#source, id * this.#pageSize, count * this.#pageSize);
    const page = new Page();
    page.place(bytes, new Uint32Array(bytes.buffer), 0, bytes.length);
    page.id = id;
    page.offset = id * this.#pageSize;
    return page;
  }

  #damage(
    code: 'bolt.page.bounds' | 'bolt.page.id' | 'bolt.page.overflow',
    id: number,
    message: string,
    upstream: string,
  ): CorruptError {
    const where = { file: this.#source.name, offset: id * this.#pageSize, page: id };
    return new CorruptError(code, message, { where, upstream });
  }
}

/** An element of a branch or leaf. Its views are clipped to the page. */
export interface RawElement {
  index: number;
  /** Index into the page's bytes. */
  at: number;
  /** Child page id, in a branch. */
  child: bigint | undefined;
  isBucket: boolean;
  keyStart: number;
  key: Uint8Array;
  value: Uint8Array;
  /** Whether the key or the value extends beyond the page. */
  isOutside: boolean;
}

/** Yields the elements of a possibly damaged branch or leaf, stopping at the end of the page. */
export function* elementsOf(page: Page): Generator<RawElement> {
  const room = Math.floor((page.size - HEADER_SIZE) / ELEMENT_SIZE);
  for (let index = 0; index < Math.min(page.count, room); index++) yield elementOf(page, index);
}

/** Decodes element `index`, whose header must be inside the page. */
function elementOf(page: Page, index: number): RawElement {
  const end = page.start + page.size;
  const at = page.start + HEADER_SIZE + ELEMENT_SIZE * index;
  const element = page.isBranch
    ? { ...BRANCH_ELEMENT.decode(page.bytes, at), flags: 0, valueSize: 0 }
    : { ...LEAF_ELEMENT.decode(page.bytes, at), page: undefined };
  const keyStart = at + element.position;
  const valueStart = keyStart + element.keySize;
  const valueEnd = valueStart + element.valueSize;
  return {
    index,
    at,
    child: element.page,
    isBucket: (element.flags & ELEMENT_BUCKET) !== 0,
    keyStart,
    key: page.bytes.subarray(Math.min(keyStart, end), Math.min(valueStart, end)),
    value: page.bytes.subarray(Math.min(valueStart, end), Math.min(valueEnd, end)),
    isOutside: valueEnd > end,
  };
}

/** Returns a finding for the first element whose key or value extends beyond the page. */
export function findOutside(page: Page, file: string): Finding | undefined {
  if (!page.isLeaf && !page.isBranch) return undefined;
  for (const { index, at, isOutside } of elementsOf(page)) {
    if (!isOutside) continue;
    const where = { file, offset: page.fileOffset(at), page: page.id };
    const message = `item ${index} of page ${page.id} lies outside the page`;
    return { code: 'bolt.page.element', severity: 'lossy', where, message };
  }
  return undefined;
}

/** Content of a freelist page. */
export interface RawFreelist {
  /** The stored count, unchecked. */
  count: number;
  /** Offset of the first id in the page. */
  start: number;
  /** Yields the ids, stopping at the end of the page. */
  ids: () => Generator<bigint>;
}

export function freelistOf(page: Page): RawFreelist {
  const view = new DataView(page.bytes.buffer, page.bytes.byteOffset + page.start, page.size);
  const isLong = page.count === FREELIST_COUNT_IN_FIRST;
  const start = HEADER_SIZE + (isLong ? 8 : 0);
  const count = isLong ? Number(view.getBigUint64(HEADER_SIZE, true)) : page.count;
  const room = Math.floor((page.size - start) / 8);
  return {
    count,
    start,
    ids: function* () {
      for (let i = 0; i < Math.min(count, room); i++) yield view.getBigUint64(start + 8 * i, true);
    },
  };
}
