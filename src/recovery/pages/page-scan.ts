/** Reads the pages of a database file in file order, without meta pages or parents. Free pages are included. */
import { readAt, type Source } from '../../bytes/disk/source.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { CorruptError } from '../../errors.ts';
import {
  ELEMENT_SIZE,
  FIRST_DATA_PAGE,
  HEADER_SIZE,
  LONG_PAGE_SIZE_MAX,
  MAGIC,
  PAGE_SIZE_MAX,
  PAGE_SIZE_MIN,
} from '../../format/bolt/layout.ts';
import { withMeta } from '../../format/bolt/meta.ts';
import { Page } from '../../format/bolt/page.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import { REVISION_SIZE, TOMBSTONE_SIZE } from '../../store/mvcc/record.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import type { FoundRecord, RecordOrigin } from './found-record.ts';
import { LeafReader } from './leaf-reader.ts';
import { readStateTree, type StateTree } from './tree.ts';

const DEFAULT_PAGE_SIZE = 4096;
const PROBED_PAGES = 256;
/** Size of one read. It fits the CPU cache, and holds at least one page. */
const WINDOW_SIZE = Math.max(64 << 10, PAGE_SIZE_MAX);
const FIRST_BUCKET = Buffer.from(BUCKETS[0]);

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
async function eachPage(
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

/** Returns the trees of all root pages in the file, newest first. The older ones may refer to reused pages. */
export async function scanRoots(file: PagedFile): Promise<StateTree[]> {
  const { source, pageSize, pacer } = file;
  const roots: number[] = [];
  await eachPage(file, undefined, (page) => {
    const isNode = page.selfId === page.id && (page.isLeaf || page.isBranch) && page.count > 0;
    if (isNode && FIRST_BUCKET.equals(page.isLeaf ? page.key(0) : page.branchKey(0))) roots.push(page.id);
  });
  const highWaterMark = Math.ceil(source.size / pageSize);
  const trees: StateTree[] = [];
  for (const root of roots) {
    const meta = { pageSize, root, sequence: 0n, freelist: undefined, highWaterMark, txid: 0n };
    const tree = await readStateTree(withMeta(source, meta), pacer).catch(ignoreDamage);
    if (tree?.index !== undefined) trees.push(tree);
  }
  // A compaction commits several times at one index.
  return trees.sort((a, b) => b.index! - a.index! || b.finishedRevision - a.finishedRevision);
}

/** Returns the offset of a sector that begins like a meta page, but lies among the other pages. */
export async function findMisplacedMeta(file: PagedFile): Promise<number | undefined> {
  let found: number | undefined;
  await eachPage(file, undefined, ({ words, start, size, offset }) => {
    for (let at = 0; at + HEADER_SIZE < size; at += SECTOR_SIZE)
      if (words[(start + at + HEADER_SIZE) >>> 2] === MAGIC) found ??= offset + at;
  });
  return found;
}

/** Returns undefined for a `CorruptError`, and rethrows other errors. */
export function ignoreDamage(error: unknown): undefined {
  if (error instanceof CorruptError) return undefined;
  throw error;
}

export interface ScanFilter {
  /** Revision below which the file's tree has provided every record that matters, beyond doubt. */
  settledRevision: number;
  /** Returns whether a compaction has deleted the record. */
  isObsolete: (record: FoundRecord) => boolean;
}

/** Returns the records of all leaves of bucket `key`, except for `skipped` pages and filtered records. */
export async function scanRecords(
  file: PagedFile,
  origin: RecordOrigin,
  skipped: Uint8Array,
  { settledRevision, isObsolete }: ScanFilter,
): Promise<FoundRecord[]> {
  const reader = new LeafReader(origin);
  const found: FoundRecord[] = [];
  await eachPage(file, skipped, (page) => {
    const count = countElements(page);
    if (count === 0 || reader.isBelow(page, count, settledRevision)) return;
    const leaf = withOverflow(page, count, file);
    for (const record of reader.read(leaf, count).records) if (!isObsolete(record)) found.push(record);
  });
  return found;
}

const isRevisionSize = (size: number): boolean => size === REVISION_SIZE || size === TOMBSTONE_SIZE;

/**
 * Returns the number of elements in a leaf of records, or 0 for another page. The first key begins after the last
 * element, so its position replaces a damaged header.
 */
function countElements(page: Page): number {
  const isHeaderValid = page.selfId === page.id && page.isLeaf;
  const byPosition = (page.keyStart(0) - page.start - HEADER_SIZE) / ELEMENT_SIZE;
  const isFirstValid = page.elementFlags(0) === 0 && isRevisionSize(page.keySize(0));
  if (isFirstValid && byPosition === page.count) return page.count;
  if (isFirstValid && Number.isInteger(byPosition) && byPosition <= 0xffff && !page.isBranch) {
    const isFirstKey = byPosition * ELEMENT_SIZE > page.size || page.bytes[page.keyStart(0) + 8] === 0x5f;
    if (isFirstKey) return byPosition;
  }
  return isHeaderValid && page.count > 1 && isRevisionSize(page.keySize(1)) ? page.count : 0;
}

/** Returns the page with the overflow pages that its elements need, as far as the file has them. */
function withOverflow(page: Page, count: number, { source, pageSize }: PagedFile): Page {
  const last = Math.min(count, Math.floor((page.size - HEADER_SIZE) / ELEMENT_SIZE)) - 1;
  const elementsEnd = page.keyStart(last) - page.start + page.keySize(last) + page.valueSize(last);
  const wanted = Math.max(Math.ceil(elementsEnd / pageSize), page.overflow + 1) * pageSize;
  if (wanted <= pageSize) return page;
  // A damaged size must not cause a huge read. The next page header ends the leaf anyway.
  const sizeMax = Math.min(wanted, source.size - page.offset, LONG_PAGE_SIZE_MAX);
  let size = pageSize;
  while (size + HEADER_SIZE <= sizeMax && !isPageStart(source, page.offset + size, pageSize))
    size += pageSize;
  size = Math.min(size, sizeMax);
  const bytes = new Uint8Array(Math.ceil(size / 8) * 8);
  source.readInto(page.offset, bytes.subarray(0, size));
  const whole = new Page();
  whole.place(bytes, new Uint32Array(bytes.buffer), 0, size);
  whole.offset = page.offset;
  return whole;
}

/** Returns whether a page begins at `offset`. If an overflow page was reused, it has a header of its own. */
function isPageStart(source: Source, offset: number, pageSize: number): boolean {
  return hasOwnId(readAt(source, offset, HEADER_SIZE), 0, offset / pageSize);
}
