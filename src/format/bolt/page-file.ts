/**
 * Reads pages by id. A caller that knows which pages it needs next can load them as a run, a range of consecutive pages
 * that is read at once. Otherwise each page is read separately. Memory use is one buffer for the run and one for the
 * largest page with overflow.
 */
import type { Source } from '../../base/fs/source.ts';
import { CorruptError } from '../../errors.ts';
import { FIRST_DATA_PAGE, HEADER_SIZE, LONG_PAGE_SIZE_MAX } from './layout.ts';
import { Page } from './page.ts';

/** Size of a run in bytes. It fits the CPU cache of one core, yet is large enough to amortize the system call. */
const RUN_SIZE = 128 * 1024;

/** Numbers of runs between two hints that the reader is going through the whole file. They double, as hints are slow. */
const [RUNS_PER_HINT_MIN, RUNS_PER_HINT_MAX] = [64, 1024];
/** Size of the reused buffer for single pages. */
const PASSING_SIZE = 64 << 10;

interface Buffer {
  bytes: Uint8Array;
  words: Uint32Array;
}

function bufferOf(size: number): Buffer {
  const bytes = new Uint8Array(size);
  return { bytes, words: new Uint32Array(bytes.buffer) };
}

/** Buffer for large pages that an earlier `PageFile` released. It can be reused until it is garbage collected. */
let spare: WeakRef<Buffer> | undefined;

function longBufferOf(size: number): Buffer {
  const buffer = spare?.deref();
  spare = undefined;
  return buffer && buffer.bytes.length >= size ? buffer : bufferOf(size);
}

export class PageFile {
  readonly source: Source;
  readonly pageSize: number;
  /** High-water mark, in pages. */
  highWaterMark: number;
  /** Maximum number of pages that {@link loadRun} reads. */
  readonly runLimit: number;
  readonly #run: Buffer;
  /** Range of pages in `#run`. */
  #runFirst = 0;
  #runCount = 0;
  #loadedRuns = 0;
  #nextHint = RUNS_PER_HINT_MIN;
  #long = bufferOf(0);
  #passing: Buffer | undefined;

  constructor(source: Source, pageSize: number, highWaterMark: number) {
    this.source = source;
    this.pageSize = pageSize;
    this.highWaterMark = highWaterMark;
    this.runLimit = Math.max(1, Math.floor(RUN_SIZE / pageSize));
    this.#run = bufferOf(this.runLimit * pageSize);
  }

  /** Drops the buffered pages after the file changed, and sets the new high-water mark. */
  renew(highWaterMark: number): void {
    this.#runCount = 0;
    this.highWaterMark = highWaterMark;
  }

  /** Returns whether page `id` is buffered. */
  holds(id: number): boolean {
    return id >= this.#runFirst && id < this.#runFirst + this.#runCount;
  }

  /**
   * Prefetches pages `first` to `last`. Never throws: after a read error, `load` reads each page separately and reports
   * the error.
   */
  loadRun(first: number, last: number): void {
    const end = Math.min(last + 1, first + this.runLimit, this.highWaterMark, this.#pagesInFile());
    if (!(first >= FIRST_DATA_PAGE && end > first)) return;
    try {
      this.#read(first, end - first);
    } catch {
      this.#runCount = 0;
    }
    if (++this.#loadedRuns < this.#nextHint) return;
    this.#nextHint += Math.min(this.#nextHint, RUNS_PER_HINT_MAX);
    this.source.readAhead?.();
  }

  /**
   * Loads page `id` with its overflow into `page`. Throws `CorruptError` if the page or its overflow is beyond the
   * high-water mark or the end of the file.
   */
  load(id: number, page: Page): void {
    const { pageSize } = this;
    const offset = id * pageSize;
    this.assertInside(id);
    if (!this.holds(id)) this.#read(id, 1);
    const start = offset - this.#runFirst * pageSize;
    page.place(this.#run.bytes, this.#run.words, start, pageSize);
    page.id = id;
    page.offset = offset;

    const { overflow } = page;
    if (overflow === 0) return;
    this.assertOverflow(id, overflow);
    const size = (overflow + 1) * pageSize;
    if (this.#extendRun(id + overflow)) page.size = size;
    else this.#loadLong(page, offset, size);
  }

  /** Extends the run to include page `last`. Returns whether it fits in the buffer. */
  #extendRun(last: number): boolean {
    if (this.holds(last)) return true;
    if (last >= this.#runFirst + this.runLimit) return false;
    const { pageSize } = this;
    const end = this.#runFirst + this.#runCount;
    const into = this.#run.bytes.subarray(this.#runCount * pageSize, (last + 1 - this.#runFirst) * pageSize);
    this.source.readInto(end * pageSize, into);
    this.#runCount = last + 1 - this.#runFirst;
    return true;
  }

  /** Reads page `id` with its overflow into a new buffer, bypassing the run. Throws like `load`. */
  read(id: number): Page {
    const page = this.readPassing(id);
    // A long page already has a buffer of its own.
    return page.bytes === this.#passing!.bytes ? page.detach() : page;
  }

  /** Like {@link read}, but the page is valid only until the next call of either. An allocation costs more than a read. */
  readPassing(id: number): Page {
    this.assertInside(id);
    const { pageSize } = this;
    const page = new Page();
    page.id = id;
    page.offset = id * pageSize;
    const passing = (this.#passing ??= bufferOf(Math.max(PASSING_SIZE, pageSize)));
    const first = passing.bytes.subarray(0, pageSize);
    this.source.readInto(page.offset, first);
    page.place(passing.bytes, passing.words, 0, pageSize);
    const { overflow } = page;
    if (overflow === 0) return page;
    this.assertOverflow(id, overflow);
    const size = (overflow + 1) * pageSize;
    const { bytes, words } = size > passing.bytes.length ? bufferOf(size) : passing;
    if (bytes !== passing.bytes) bytes.set(first);
    this.source.readInto(page.offset + pageSize, bytes.subarray(pageSize, size));
    page.place(bytes, words, 0, size);
    return page;
  }

  /** Throws unless page `id` is below the high-water mark and inside the file. */
  protected assertInside(id: number): void {
    if (!(id >= FIRST_DATA_PAGE && id < this.highWaterMark)) {
      throw this.#outside(id, `page ${id} lies outside the ${this.highWaterMark} pages of the database`);
    }
    if ((id + 1) * this.pageSize > this.source.size) {
      throw this.#outside(
        id,
        `page ${id} lies beyond the end of the file, which has ${this.source.size} bytes`,
      );
    }
  }

  /** Throws if the overflow of page `id` does not fit in the file. */
  protected assertOverflow(id: number, overflow: number): void {
    const isInFile =
      id + overflow < this.highWaterMark && (id + overflow + 1) * this.pageSize <= this.source.size;
    if (isInFile && (overflow + 1) * this.pageSize <= LONG_PAGE_SIZE_MAX) return;
    throw this.#outside(
      id,
      `page ${id} claims ${overflow} overflow pages, more than the database has room for`,
      HEADER_SIZE - 4,
    );
  }

  #outside(id: number, message: string, at = 0): CorruptError {
    const offset = id * this.pageSize + at;
    return new CorruptError('bolt.page.bounds', message, {
      where: {
        file: this.source.name,
        page: id,
        ...(Number.isSafeInteger(offset) ? { offset } : {}),
      },
    });
  }

  #loadLong(page: Page, offset: number, size: number): void {
    if (this.#long.bytes.length < size) this.#long = longBufferOf(size);
    this.source.readInto(offset, this.#long.bytes.subarray(0, size));
    page.place(this.#long.bytes, this.#long.words, 0, size);
  }

  /** Releases the buffer for large pages to the next `PageFile`. Loaded pages must not be used afterwards. */
  release(): void {
    if (this.#long.bytes.length === 0) return;
    spare = new WeakRef(this.#long);
    this.#long = bufferOf(0);
  }

  #pagesInFile(): number {
    return Math.floor(this.source.size / this.pageSize);
  }

  /** Reads `count` pages into the run buffer. */
  #read(first: number, count: number): void {
    this.#runCount = 0;
    const size = count * this.pageSize;
    const { bytes } = this.#run;
    this.source.readInto(first * this.pageSize, size < bytes.length ? bytes.subarray(0, size) : bytes);
    this.#runFirst = first;
    this.#runCount = count;
  }
}
