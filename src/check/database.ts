/**
 * Walks a database once for the pages, history and schema layers. Visits every page in key order, passes the records of
 * bucket `key` to the history check, and collects the rows of the small buckets for the schema check.
 */
import type { Source } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { affectedBy, CorruptError, findingOf, type FindingSink, throwDamage } from '../errors.ts';
import type { KeyBounds } from '../format/bolt/check.ts';
import type { BoltFile, Bucket } from '../format/bolt/file.ts';
import { checkFreelist } from '../format/bolt/freelist.ts';
import { ELEMENT_BUCKET } from '../format/bolt/layout.ts';
import type { Page } from '../format/bolt/page.ts';
import { CLAIM } from '../format/bolt/reachable-pages.ts';
import type { Keyring } from '../format/kube/encryption.ts';
import type { ByteLine } from '../input/byte-line.ts';
import { truncatedFile } from '../input/file-cause.ts';
import type { Database } from '../store/database.ts';
import { type CompactionMarks, readMarks } from '../store/mvcc/marks.ts';
import type { RowHash } from '../store/rewrite.ts';
import { LeaseIdSet } from '../store/schema/lease-ids.ts';
import { type Row, RowCollector } from '../store/schema/rows.ts';
import { HistoryCheck } from './history.ts';
import { checkLeaseRows } from './leases.ts';
import { compareWithPreviousCommit } from './previous-commit.ts';

/** Sinks of the requested layers. */
export interface DatabaseSinks {
  pages: FindingSink;
  history: FindingSink | undefined;
  schema: FindingSink | undefined;
}

export interface DatabaseWalk {
  bolt: BoltFile;
  history: HistoryCheck | undefined;
  marks: CompactionMarks;
  /** Rows of all buckets except `key` and `lease`, by bucket name. */
  rows: Map<string, Row[]>;
  leases: LeaseIdSet;
  recordCount: number;
  /** Layers that could not be fully checked because of damaged pages. */
  incomplete: Set<'history' | 'schema'>;
  /** The buckets that have lost a page. */
  lostBuckets: Set<string>;
}

interface LeafHandler {
  leaf(page: Page): void;
  lost?(): void;
}

/** Callbacks that gather further figures from the walk of `verify`, so that the file is read only once. */
export interface WalkFollower {
  /** Called before the first leaf. It is called again if the file changed and the walk is repeated. */
  begin?(bolt: BoltFile): void;
  /** Called after the findings about the leaf. `bounds` are the keys that its parent allows. */
  leaf(bucket: Bucket, leaf: Page, bounds: KeyBounds): void;
  /** Called for each page that cannot be read, between the leaves around it. */
  lost?(bucket: Bucket, bounds: KeyBounds): void;
  /** Called after the last leaf. `isIntact` is false if there was a finding about the pages. */
  end?(isIntact: boolean): void;
}

export interface DatabaseWalkOptions {
  follower?: WalkFollower | undefined;
  /** Leaves out bucket `key` and the freelist. */
  skipsRecords?: boolean;
  /** Receives every bucket and leaf, so that a written file needs no second pass for its hash. */
  rowHash?: RowHash | undefined;
  /** The keys with which the history check decrypts the objects of Kubernetes. */
  keyring?: Keyring | undefined;
}

/** Returns a sink that routes each finding to its layer. Pass it to `BoltFile` as `report`. */
export function splitByLayer(sinks: DatabaseSinks): FindingSink {
  return (finding) => {
    const affected = affectedBy(finding);
    if (affected === 'schema') sinks.schema?.(finding);
    else if (affected === 'records') sinks.history?.(finding);
    else sinks.pages(finding);
  };
}

/** Walks all reachable pages and reports damage to `sinks`. Throws only if the database cannot be opened. */
export async function walkDatabase(
  bolt: BoltFile,
  sinks: DatabaseSinks,
  pacer: Pacer,
  { skipsRecords = false, rowHash, follower, keyring }: DatabaseWalkOptions = {},
): Promise<DatabaseWalk> {
  const marks = readMarksLeniently(bolt, sinks);
  const history = sinks.history ? new HistoryCheck(bolt, marks, { keyring }) : undefined;
  const leases = new LeaseIdSet();
  const incomplete: DatabaseWalk['incomplete'] = new Set();
  const walk: DatabaseWalk = {
    bolt,
    history,
    marks,
    rows: new Map(),
    leases,
    recordCount: 0,
    incomplete,
    lostBuckets: new Set(),
  };

  follower?.begin?.(bolt);
  let pagesDone = 0;
  for (const bucket of bolt.buckets()) {
    if (bucket.sequence !== 0n) reportSequence(bolt, bucket, sinks);
    if (skipsRecords && bucket.label === 'key') continue;
    const handler = chooseHandler(bucket, walk);
    rowHash?.bucket(bucket.name);
    const leaves = bolt.leaves(bucket, { onLost: (bounds) => follower?.lost?.(bucket, bounds) });
    let lost = 0;
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      if (leaves.lostPageCount > lost) handler.lost?.();
      lost = leaves.lostPageCount;
      // Sparse leaves are skipped. They contain only revisions, so they can only belong to bucket `key`.
      if (!leaf.isSparse) handler.leaf(leaf);
      if (bucket.label !== 'key' && !leaf.isSparse) reportNested(bolt, leaf, bucket);
      rowHash?.leaf(leaf);
      follower?.leaf(bucket, leaf, leaves.bounds);
      walk.recordCount += leaf.count;
      pagesDone += leaf.overflow + 1;
      if (pacer.isDue()) await pacer.yieldIfDue(pagesDone * bolt.live.pageSize, bolt.sizeBytes);
    }
    if (leaves.lostPageCount > lost) handler.lost?.();
    if (leaves.lostPageCount === 0) continue;
    incomplete.add(bucket.label === 'key' ? 'history' : 'schema');
    walk.lostBuckets.add(bucket.label);
  }
  if (bolt.isRootLost) incomplete.add('history').add('schema');
  if (skipsRecords) return walk;
  if (sinks.history && !bolt.checker.hasDamage) {
    const strict = { pages: throwDamage, history: throwDamage, schema: throwDamage };
    const finding = await compareWithPreviousCommit(
      bolt,
      (older) => walkDatabase(older, strict, pacer),
      pacer,
    );
    if (finding) sinks.history(finding);
  }
  checkFreelist(bolt);
  return walk;
}

/** Stands for marks that are unreadable. With it, a compaction explains any missing record. */
export const UNREAD_MARKS: CompactionMarks = { scheduled: Number.MAX_SAFE_INTEGER, finished: undefined };

function readMarksLeniently(bolt: BoltFile, sinks: DatabaseSinks): CompactionMarks {
  try {
    return readMarks(bolt);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    // Only a malformed compaction mark is reported here. Damaged pages are reported later, by the walk.
    if (error.code === 'mvcc.compaction') sinks.history?.(findingOf(error));
    return UNREAD_MARKS;
  }
}

function chooseHandler(bucket: Bucket, walk: DatabaseWalk): LeafHandler {
  if (bucket.label === 'key') return walk.history ?? { leaf() {} };
  if (bucket.label === 'lease') return { leaf: (page) => checkLeaseRows(page, walk.leases, walk.bolt) };
  const collector = new RowCollector(bucket.label);
  walk.rows.set(bucket.label, collector.rows);
  return collector;
}

function reportSequence(bolt: BoltFile, bucket: Bucket, sinks: DatabaseSinks): void {
  sinks.pages({
    code: 'bolt.bucket',
    severity: 'lossy',
    where: { file: bolt.source.name, page: bucket.pageId, bucket: bucket.label },
    message: `bucket ${bucket.label} has sequence ${bucket.sequence}, but etcd never sets one`,
  });
}

function reportNested(bolt: BoltFile, leaf: Page, bucket: Bucket): void {
  for (let i = 0; i < leaf.count; i++) {
    if (leaf.elementFlags(i) !== ELEMENT_BUCKET) continue;
    bolt.checker.found(
      'bolt.bucket',
      leaf,
      `bucket ${bucket.label} holds a nested bucket, which etcd never creates`,
      leaf.keyStart(i) - leaf.start,
    );
  }
}

/** Returns the sizes of the parts of a database file, as found by a walk. The sizes add up to `contentSize`. */
export function accountDatabase(
  { bolt, incomplete }: Pick<DatabaseWalk, 'bolt' | 'incomplete'>,
  contentSize: number,
): ByteLine[] {
  const { pageSize } = bolt.live;
  const pages = (count: number): number => count * pageSize;
  const { claims } = bolt;
  const inFile = Math.min(bolt.sizeBytes, contentSize);
  const lines: ByteLine[] = [
    { what: 'meta pages', bytes: Math.min(pages(2), inFile), status: 'checked' },
    { what: 'branch pages', bytes: pages(claims.count(CLAIM.branch)), status: 'checked' },
    {
      what: 'leaf pages',
      bytes: pages(claims.count(CLAIM.leaf) + claims.count(CLAIM.overflow)),
      status: 'checked',
    },
    { what: 'freelist', bytes: pages(claims.count(CLAIM.freelist)), status: 'checked' },
  ];
  const used = lines.reduce((sum, line) => sum + line.bytes, 0);
  // The children of a lost page cannot be distinguished from free pages.
  const what = incomplete.size > 0 ? 'free or lost pages' : 'free pages';
  lines.push({ what, bytes: Math.max(0, inFile - used), status: 'skipped' });
  lines.push({ what: 'preallocated', bytes: Math.max(0, contentSize - inFile), status: 'skipped' });
  return lines.filter((line) => line.bytes > 0);
}

/** Checks the file size against the meta pages and the trailer. */
export function checkSize(database: Database<Source>, sink: FindingSink): void {
  checkTruncation(database, sink);
  if (database.endDamage) sink(database.endDamage);
}

/** Checks that the file reaches the high-water mark. Reads nothing. */
export function checkTruncation({ bolt, source, contentSize }: Database<Source>, sink: FindingSink): void {
  if (contentSize < bolt.sizeBytes)
    sink(findingOf(truncatedFile(source.name, { found: contentSize, expected: bolt.sizeBytes }), 'fatal'));
}
