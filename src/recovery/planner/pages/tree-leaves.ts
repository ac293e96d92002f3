/** Collects the records that the tree of bucket `key` leads to. */
import { latin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import type { Finding } from '../../../errors.ts';
import { type KeyBounds, PageChecker } from '../../../format/bolt/check.ts';
import { BoltFile } from '../../../format/bolt/file.ts';
import type { Page } from '../../../format/bolt/page.ts';
import { keyValue } from '../../../format/proto/mvccpb.ts';
import { RecordView } from '../../../store/mvcc/record.ts';
import { appendRange, type RevisionRange } from '../../evidence/ranges.ts';
import { type FoundRecord, readRecord, type RecordOrigin } from './found-record.ts';
import { LeafReader } from './leaf-reader.ts';
import { RecordList } from './record-list.ts';
import type { StateTree } from './tree.ts';

export interface TreeLeaves {
  records: RecordList;
  /** The revisions that damaged pages may have held. */
  holes: RevisionRange[];
  /** The first record of each damaged page that begins within a transaction, according to its branch. */
  continuations: Array<Pick<FoundRecord, 'main' | 'sub'>>;
  /** Whether a page was left to the page scan. It may hold only a part of one revision, which leaves no hole. */
  hasSkippedPage: boolean;
  /** Whether a page is of another commit. It may be a branch or a leaf that looks intact, so any leaf may be old. */
  hasStalePage?: boolean;
  /** The pages of the intact leaves, with one byte per page. */
  usedPages: Uint8Array;
  /** The first damaged page. */
  damage: Finding | undefined;
}

/** Skips a branch whose keys are not those that its parent gives. It is stale, and leads to pages of another time. */
class BranchChecker extends PageChecker {
  misplacedPage: number | undefined;

  override checkNode(page: Page, range: KeyBounds): boolean {
    return super.checkNode(page, range) && (page.isLeaf || page.id !== this.misplacedPage);
  }
}

/** Returns whether the compaction should have deleted a record, so that its leaf is stale. It deletes every tombstone below it. */
function isCompacted(
  record: FoundRecord,
  page: number,
  { finishedRevision, brokenHistory }: StateTree,
): boolean {
  if (record.main >= finishedRevision) return false;
  if (record.isTombstone) return true;
  if (!brokenHistory || brokenHistory.page === page) return false;
  return latin1(keyValue.decode(readRecord(record)).key) === brokenHistory.key;
}

/** Reads the intact leaves, and marks their pages in `usedPages`. The others are left to the page scan. */
export async function readLeaves(
  tree: StateTree,
  origin: RecordOrigin,
  usedPages: Uint8Array,
  pacer: Pacer,
): Promise<TreeLeaves> {
  const bolt = new BoltFile(tree.source, { report: () => {} });
  const { pageSize } = bolt.live;
  const bucket = bolt.bucket('key');
  const records = new RecordList();
  const holes: RevisionRange[] = [];
  const continuations: TreeLeaves['continuations'] = [];
  if (!bucket || tree.isStale)
    return {
      records,
      holes: [{ first: 1, last: Infinity }],
      continuations,
      hasSkippedPage: true,
      usedPages,
      damage: undefined,
    };
  const lostKey = new RecordView();
  let doneBytes = 0;
  let holeStart: number | undefined;
  let hasSkippedPage = false;
  let hasStalePage = false;
  const markEnd = (isRevisionEnd: boolean): void =>
    records.set(records.length - 1, { ...records.last!, isRevisionEnd });
  /** Adds a damaged page to the current hole. `key` is its first revision key according to its branch. */
  const addToHole = (key: Uint8Array | undefined, isLost: boolean): void => {
    hasSkippedPage = true;
    const isKeyKnown = key !== undefined && !lostKey.decodeRevision(key, 0, key.length);
    if (isKeyKnown && lostKey.sub > 0) continuations.push({ main: lostKey.main, sub: lostKey.sub });
    if (holeStart !== undefined) return;
    const last = records.last;
    const isRevisionEnd = isKeyKnown && lostKey.main > (last?.main ?? 0);
    // If the page is readable, its branch may be the damaged one, and the page scan may find all of its records.
    if (last && (isRevisionEnd || isLost)) markEnd(isRevisionEnd);
    holeStart = last ? last.main + Number(isRevisionEnd) : 1;
  };
  let damagedPage: number | undefined;
  let damage: Finding | undefined;
  const checker: BranchChecker = new BranchChecker({
    file: origin.path,
    claims: bolt.claims,
    report(finding) {
      damagedPage = finding.where.page;
      if (finding.code === 'bolt.page.ancestor') checker.misplacedPage = damagedPage;
      damage ??= finding;
    },
  });
  const leaves = bolt.leaves(bucket, { checker, onLost: ({ low }) => addToHole(low, true) });
  const reader = new LeafReader(origin);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
    const read = reader.read(leaf, leaf.count);
    const previous = records.last?.main ?? 0;
    const isStale = read.records.some((record) => isCompacted(record, leaf.id, tree));
    const isIntact = read.isIntact && !isStale && damagedPage !== leaf.id;
    // A stale leaf can claim pages that have since become leaves of their own.
    if (!isIntact && !leaf.isInline) bolt.claims.releaseOverflow(leaf.id);
    if (!isIntact) addToHole(leaves.bounds.low, leaf.isInline);
    // The page scan does not find a leaf inside the root page, so its readable records are taken here.
    if (isIntact || leaf.isInline) for (const record of read.records) records.push(record);
    if (!isIntact) continue;
    const [first] = read.records;
    // A gap above the compaction shows that a stale branch has skipped leaves, which may have held older records too.
    const isAfterGap = first && first.main > Math.max(previous, tree.compactRevision, 1) + 1;
    if (isAfterGap && holeStart === undefined) [holeStart, hasStalePage] = [previous + 1, true];
    if (first && holeStart !== undefined) appendRange(holes, holeStart, first.main - Number(first.sub === 0));
    holeStart = undefined;
    if (!leaf.isInline) usedPages.fill(1, leaf.id, leaf.id + Math.ceil(leaf.usedSize / pageSize));
    doneBytes += leaf.size;
    if (pacer.isDue()) await pacer.yieldIfDue(doneBytes, tree.source.size);
  }
  if (holeStart !== undefined || tree.isOpenEnded)
    appendRange(holes, holeStart ?? (records.last?.main ?? 0) + 1, Infinity);
  else if (records.length > 0) markEnd(true);
  hasStalePage ||= checker.misplacedPage !== undefined;
  return { records, holes, continuations, hasSkippedPage, hasStalePage, usedPages, damage };
}
