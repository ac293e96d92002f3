/** Reads the pages of a file in file order, without meta pages or parents. Free pages are included. */
import { readAt, type Source } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import {
  ELEMENT_SIZE,
  FIRST_DATA_PAGE,
  HEADER_SIZE,
  LONG_PAGE_SIZE_MAX,
  PAGE_SIZE_MAX,
  PAGE_SIZE_MIN,
} from './layout.ts';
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

function hasOwnId(bytes: Uint8Array, at: number, id: number): boolean {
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

/** Like `eachPage`, but skips the overflow pages of a leaf. They hold a value, which a client can make look like any page. */
export async function eachPageOutsideValues(
  file: PagedFile,
  skipped: Uint8Array | undefined,
  visit: (page: Page) => void,
): Promise<void> {
  let nextId = 0;
  await eachPage(file, skipped, (page) => {
    if (page.id < nextId) return;
    if (isReadableLeaf(page) && isSizeCertain(page, page.count, file)) nextId = page.id + page.overflow + 1;
    visit(page);
  });
}

/** Returns whether the page has the header of a leaf, and holds all of its element headers. */
export const isReadableLeaf = (page: Page): boolean => page.isLeaf && hasElements(page);

/** Like {@link isReadableLeaf}, for a branch. */
export const isReadableBranch = (page: Page): boolean => page.isBranch && hasElements(page);

function hasElements({ selfId, id, count, size }: Page): boolean {
  return selfId === id && count > 0 && HEADER_SIZE + count * ELEMENT_SIZE <= size;
}

/** Returns the number of pages that the first `count` elements of a leaf need. */
function pagesNeeded(page: Page, count: number, { pageSize }: PagedFile): number {
  const last = Math.min(count, Math.floor((page.size - HEADER_SIZE) / ELEMENT_SIZE)) - 1;
  return Math.ceil((page.keyStart(last) - page.start + page.keySize(last) + page.valueSize(last)) / pageSize);
}

/** Returns whether the header and the elements of a leaf agree on its size. */
function isSizeCertain(page: Page, count: number, file: PagedFile): boolean {
  return pagesNeeded(page, count, file) === page.overflow + 1;
}

/** Returns a page of a scan with the overflow pages that its elements need, as far as the file has them. It is valid as long as `page`. */
export function withOverflow(page: Page, count: number, file: PagedFile): Page {
  const { source, pageSize } = file;
  const wanted = Math.max(pagesNeeded(page, count, file), page.overflow + 1) * pageSize;
  if (wanted <= pageSize) return page;
  // A damaged size must not cause a huge read. The next page header ends the leaf anyway.
  const sizeMax = Math.min(wanted, source.size - page.offset, LONG_PAGE_SIZE_MAX);
  let size = isSizeCertain(page, count, file) ? sizeMax : pageSize;
  while (size + HEADER_SIZE <= sizeMax && !isPageStart(source, page.offset + size, pageSize))
    size += pageSize;
  size = Math.min(size, sizeMax);
  const whole = new Page();
  whole.offset = page.offset;
  if (isInWindow(page, size, pageSize)) {
    whole.place(page.bytes, page.words, page.start, size);
    return whole;
  }
  const bytes = new Uint8Array(Math.ceil(size / 8) * 8);
  source.readInto(page.offset, bytes.subarray(0, size));
  // An overflow page with a header of its own is stale or reused, and counts as zeroed.
  for (let at = pageSize; at + HEADER_SIZE <= size; at += pageSize)
    if (hasOwnId(bytes, at, (page.offset + at) / pageSize)) bytes.fill(0, at, at + pageSize);
  whole.place(bytes, new Uint32Array(bytes.buffer), 0, size);
  return whole;
}

/** Returns whether the scan has already read all pages of a leaf, and none of them needs to be zeroed. */
function isInWindow({ bytes, start, offset }: Page, size: number, pageSize: number): boolean {
  if (start + size > bytes.length) return false;
  for (let at = pageSize; at + HEADER_SIZE <= size; at += pageSize)
    if (hasOwnId(bytes, start + at, (offset + at) / pageSize)) return false;
  return true;
}

/** Returns whether a page begins at `offset`. If an overflow page was reused, it has a header of its own. */
export function isPageStart(source: Source, offset: number, pageSize: number): boolean {
  return (
    offset + HEADER_SIZE <= source.size && hasOwnId(readAt(source, offset, HEADER_SIZE), 0, offset / pageSize)
  );
}
