/** Finds how far a damaged database had got, from all of its pages. */
import type { Source } from '../../base/fs/source.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import {
  eachPage,
  isPageStart,
  isReadableBranch,
  isReadableLeaf,
  type PagedFile,
  withOverflow,
} from '../../format/bolt/page-scan.ts';
import type { Page } from '../../format/bolt/page.ts';
import type { Pair } from '../../store/backend/backend.ts';
import { compactRevisionOf, readMarks } from '../../store/mvcc/marks.ts';
import { lastRecordRevision } from '../../store/mvcc/newest-revision.ts';
import { RecordView } from '../../store/mvcc/record.ts';

/** The highest revision and consistent index in a file; 0 if there is none. */
export interface LastPosition {
  revision: number;
  index: number;
}

const INDEX_KEY = Buffer.from('consistent_index');

/**
 * Reads every page once, and returns an upper bound. Free pages count too, so the result can belong to a commit that never
 * finished. So do overflow pages, because a stale leaf can claim pages that were reused. With
 * `countsBumps`, so does the empty record of a bump, which nothing confirms.
 */
export async function scanLastPosition(file: PagedFile, { countsBumps = false } = {}): Promise<LastPosition> {
  const last = { revision: 0, index: 0 };
  const record = new RecordView();
  await eachPage(file, undefined, (page) => {
    if (isReadableBranch(page)) last.revision = Math.max(last.revision, lastSeparatorIn(page, file, record));
    if (!isReadableLeaf(page)) return;
    // The first page counts on its own too, because a lost overflow page refutes none of its records.
    const parts = new Set([page, withOverflow(page, page.count, file)]);
    const revision = Math.max(...Array.from(parts, (part) => lastRevisionIn(part, record, countsBumps)));
    last.revision = Math.max(last.revision, revision);
    if (revision === 0) last.index = Math.max(last.index, consistentIndexIn(page));
  });
  return last;
}

/** Calls `visit` for each intact put in a leaf, free or not, until it returns false. */
export async function scanPuts(
  file: PagedFile,
  visit: (row: Pair, revision: number) => boolean,
): Promise<void> {
  const record = new RecordView();
  let isWanted = true;
  await eachPage(file, undefined, (first) => {
    if (!isWanted || !isReadableLeaf(first)) return;
    const page = withOverflow(first, first.count, file);
    for (let i = 0; isWanted && i < first.count; i++) {
      const { bytes } = page;
      const valueStart = page.keyStart(i) + page.keySize(i);
      const valueEnd = valueStart + page.valueSize(i);
      if (
        valueEnd > page.start + page.size ||
        record.decodeRevision(bytes, page.keyStart(i), page.keySize(i))
      )
        continue;
      if (record.decodeValue(bytes, valueStart, valueEnd) || record.modRevision !== record.main) continue;
      isWanted = visit({ key: page.key(i), value: bytes.subarray(valueStart, valueEnd) }, record.main);
    }
  });
}

/** A revision counts only if its value or its predecessor confirms it, or if its value is in other pages. */
function lastRevisionIn(page: Page, record: RecordView, countsBumps: boolean): number {
  const end = page.start + page.size;
  let last = 0;
  for (let i = 0; i < page.count; i++) {
    const valueStart = page.keyStart(i) + page.keySize(i);
    if (valueStart > end || record.decodeRevision(page.bytes, page.keyStart(i), page.keySize(i))) continue;
    const valueEnd = valueStart + page.valueSize(i);
    const isConfirmed = (): boolean =>
      valueEnd > end ||
      (countsBumps && valueEnd === valueStart) ||
      (!record.decodeValue(page.bytes, valueStart, valueEnd) && record.modRevision === record.main);
    const isOnlyTombstones = last === 0 && record.isTombstone;
    if (record.main <= last + 1 || isOnlyTombstones || isConfirmed()) last = Math.max(last, record.main);
  }
  return last;
}

/**
 * Returns the highest revision in a branch page whose keys are revisions in order, or 0. The order does not reveal a flipped
 * bit in the last key, so that key counts only if its child is lost.
 */
function lastSeparatorIn(page: Page, { source, pageSize }: PagedFile, record: RecordView): number {
  let [previous, last] = [0, 0];
  for (let i = 0; i < page.count; i++) {
    const [start, size] = [page.branchKeyStart(i), page.branchKeySize(i)];
    if (start + size > page.start + page.size || record.decodeRevision(page.bytes, start, size)) return 0;
    if (record.main < last) return 0;
    [previous, last] = [last, record.main];
  }
  return isPageStart(source, page.childId(page.count - 1) * pageSize, pageSize) ? previous : last;
}

/** Finds the row in a leaf of bucket `meta`, or in a root page that holds this bucket inline. */
function consistentIndexIn({ bytes, start, size }: Page): number {
  const page = Buffer.from(bytes.buffer, bytes.byteOffset + start, size);
  const at = page.indexOf(INDEX_KEY) + INDEX_KEY.length;
  const index = at < INDEX_KEY.length || at + 8 > size ? 0 : Number(page.readBigUInt64BE(at));
  // No cluster reaches an index of 2^53, so such a value is damage.
  return Number.isSafeInteger(index) ? index : 0;
}

/** Returns whether the last record is older than the compaction. A stale page causes that, but so can a last deletion. */
export function endsBeforeCompaction(source: Source): boolean {
  return lastRecordRevision(new BoltFile(source)) < compactRevisionOf(readMarks(new BoltFile(source)));
}
