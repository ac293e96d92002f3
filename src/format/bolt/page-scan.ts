/** Reads the pages of a file in file order, without meta pages or parents. Free pages are included. */
import { readAt, type Source } from '../../bytes/disk/source.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { ELEMENT_SIZE, FIRST_DATA_PAGE, HEADER_SIZE, PAGE_SIZE_MAX, PAGE_SIZE_MIN } from './layout.ts';
import { Page } from './page.ts';

const DEFAULT_PAGE_SIZE = 4096;

const PROBED_PAGES = 256;

/** Size of one read. It fits the CPU cache, and holds at least one page. */
const WINDOW_SIZE = Math.max(64 << 10, PAGE_SIZE_MAX);

/** A file whose page size is known. */
export interface PagedFile {
  source: Source;
  pageSize: number;
  pacer: Pacer;
}

/** Returns the page size at which the most page headers hold their own id. */
export function guessPageSize(source: Source): number {
  let best = { pageSize: DEFAULT_PAGE_SIZE, count: 0 };
  for (let pageSize = PAGE_SIZE_MIN; pageSize <= PAGE_SIZE_MAX; pageSize *= 2) {
    const pageCount = Math.floor(source.size / pageSize);
    let count = 0;
    for (let id = FIRST_DATA_PAGE; id < pageCount; id += Math.ceil(pageCount / PROBED_PAGES))
      if (hasOwnId(readAt(source, id * pageSize, HEADER_SIZE), 0, id)) count++;
    if (count > best.count) best = { pageSize, count };
  }
  return best.pageSize;
}

export function hasOwnId(bytes: Uint8Array, at: number, id: number): boolean {
  return new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(at, true) === BigInt(id);
}

/** Calls `visit` with each page, without its overflow. A window is not read if all of its pages are `skipped`. */
export async function eachPage(
  file: PagedFile,
  skipped: Uint8Array | undefined,
  visit: (page: Page) => void,
): Promise<void> {
  const { source, pageSize, pacer } = file;
  const bytes = new Uint8Array(WINDOW_SIZE);
  const words = new Uint32Array(bytes.buffer);
  const page = new Page();
  const pageCount = Math.ceil(source.size / pageSize);
  for (let first = FIRST_DATA_PAGE; first < pageCount; first += WINDOW_SIZE / pageSize) {
    const end = Math.min(pageCount, first + WINDOW_SIZE / pageSize);
    if (skipped && !skipped.subarray(first, end).includes(0)) continue;
    const size = Math.min(end * pageSize, source.size) - first * pageSize;
    source.readInto(first * pageSize, bytes.subarray(0, size));
    for (let id = first; id < end; id++) {
      const start = (id - first) * pageSize;
      if (skipped?.[id] || size - start < HEADER_SIZE + ELEMENT_SIZE) continue;
      page.place(bytes, words, start, Math.min(pageSize, size - start));
      page.id = id;
      page.offset = id * pageSize;
      visit(page);
    }
    if (pacer.isDue()) await pacer.yieldIfDue(end * pageSize, source.size);
  }
}
