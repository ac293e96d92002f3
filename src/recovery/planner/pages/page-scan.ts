/** Finds roots and records among all pages of a damaged database. */
import { ignoreDamage } from '../../../errors.ts';
import { ELEMENT_SIZE, HEADER_SIZE, MAGIC } from '../../../format/bolt/layout.ts';
import { withMeta } from '../../../format/bolt/meta.ts';
import {
  eachPage,
  eachPageOutsideValues,
  type PagedFile,
  withOverflow,
} from '../../../format/bolt/page-scan.ts';
import type { Page } from '../../../format/bolt/page.ts';
import { SECTOR_SIZE } from '../../../format/wal/layout.ts';
import { REVISION_SIZE, TOMBSTONE_SIZE } from '../../../store/mvcc/record.ts';
import { BUCKETS } from '../../../store/schema/buckets.ts';
import type { FoundRecord, RecordOrigin } from './found-record.ts';
import { LeafReader } from './leaf-reader.ts';
import { RecordList } from './record-list.ts';
import type { TreeLeaves } from './tree-leaves.ts';
import { readStateTree, type StateTree } from './tree.ts';

const FIRST_BUCKET = Buffer.from(BUCKETS[0]);

/** Returns the trees of all root pages in the file, newest first. The older ones may refer to reused pages. */
export async function scanRoots(file: PagedFile): Promise<StateTree[]> {
  const { source, pageSize, pacer } = file;
  const roots: number[] = [];
  await eachPageOutsideValues(file, undefined, (page) => {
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

export interface ScanFilter {
  /** Revision below which the file's tree has provided every record that matters, beyond doubt. */
  settledRevision: number;
  /** Returns whether a compaction has deleted the record. */
  isObsolete: (record: FoundRecord) => boolean;
}

/**
 * Returns the records of all leaves of bucket `key`, except for `skipped` pages and filtered records. `continuations`
 * are the damaged records with which a leaf continues a transaction.
 */
export async function scanRecords(
  file: PagedFile,
  origin: RecordOrigin,
  skipped: Uint8Array,
  { settledRevision, isObsolete }: ScanFilter,
): Promise<Pick<TreeLeaves, 'records' | 'continuations'>> {
  using _ = file.pacer.step('scanning the pages');
  const reader = new LeafReader(origin);
  const found = new RecordList();
  const continuations: TreeLeaves['continuations'] = [];
  await eachPageOutsideValues(file, skipped, (page) => {
    const count = countElements(page);
    if (count === 0 || reader.isBelow(page, count, settledRevision)) return;
    const leaf = withOverflow(page, count, file);
    const { records, isIntact } = reader.read(leaf, count);
    for (const record of records) if (!isObsolete(record)) found.push(record);
    const continuation = isIntact ? undefined : reader.findContinuation(leaf);
    if (continuation) continuations.push(continuation);
  });
  return { records: found, continuations };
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
