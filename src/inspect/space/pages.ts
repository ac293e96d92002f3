/**
 * Accounts for every byte of a database file. Each page is assigned to exactly one owner, so the parts add up to the
 * file size even if the file is damaged. Each page is read once. The pages of bucket `key` are read first.
 */
import type { Disk } from '../../base/fs/disk.ts';
import type { Source } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { type FindingSink, findingOf } from '../../errors.ts';
import { BoltFile, type Bucket } from '../../format/bolt/file.ts';
import { checkFreelist } from '../../format/bolt/freelist.ts';
import { ELEMENT_BUCKET, ELEMENT_SIZE, HEADER_SIZE } from '../../format/bolt/layout.ts';
import type { Page } from '../../format/bolt/page.ts';
import { CLAIM, type Claim } from '../../format/bolt/reachable-pages.ts';
import type { Database } from '../../store/database.ts';
import { KeyCollector, type KeyDirectory, type Row } from '../../store/mvcc/key-directory.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { malformedRecord } from '../../store/mvcc/records.ts';

const OWNER = {
  none: 0,
  records: 1,
  otherBuckets: 2,
  branches: 3,
  freelist: 4,
  metas: 5,
  damaged: 6,
} as const;
type Owner = (typeof OWNER)[keyof typeof OWNER];

/** Owners of pages that were not read as leaves. */
const OWNER_BY_CLAIM: Record<Exclude<Claim, typeof CLAIM.overflow>, Owner> = {
  [CLAIM.none]: OWNER.none,
  [CLAIM.free]: OWNER.none,
  [CLAIM.meta]: OWNER.metas,
  [CLAIM.branch]: OWNER.branches,
  [CLAIM.freelist]: OWNER.freelist,
  [CLAIM.leaf]: OWNER.damaged,
};

interface BucketBytes {
  bytes: number;
  rowCount: number;
}

/** Bytes of the file by purpose. */
export interface PageBytes {
  /** Keys and values in bucket `key`. */
  records: number;
  /** Page and element headers in bucket `key`. */
  elements: number;
  /** Unused space after the last row of each page. */
  unusedEnds: number;
  branches: number;
  /** The other buckets that have pages of their own, by name. */
  largeBuckets: ReadonlyMap<string, BucketBytes>;
  /** Leaf pages of the root bucket, which hold the small buckets. */
  otherBuckets: number;
  metas: number;
  freelist: number;
  /** Pages that are in use but unreadable. */
  damaged: number;
  free: number;
  /** Space beyond the high-water mark. */
  preallocated: number;
  trailer: number;
}

/** A callback that receives each readable leaf once. */
export type LeafObserver = (bucket: Bucket, leaf: Page) => void;

/** A callback that receives each record that has a key, with the size of its row, and the bytes that it refers to. */
export type RecordObserver = (record: RecordView, size: number, bytes: Uint8Array) => void;

export interface PageMeasureOptions {
  report: FindingSink;
  observe: LeafObserver | undefined;
  onRecord?: RecordObserver | undefined;
}

/** Returns the collector for a measurement. It needs no key order, and a spill would force one, so its limit is higher. */
export function collectUnsortedKeys(disk: Disk): KeyCollector {
  return new KeyCollector({ disk, memoryMax: 128 << 20 });
}

export class PageMeasure {
  /** Number of bytes read so far. */
  bytesRead = 0;
  /** Whether damage made pages unreachable. If so, some pages counted as free may be in use. */
  isIncomplete = false;
  readonly bolt: BoltFile;
  readonly #database: Pick<Database<Source>, 'source' | 'contentSize'>;
  readonly #report: FindingSink;
  readonly #observe: LeafObserver | undefined;
  readonly #onRecord: RecordObserver | undefined;
  readonly #record = new RecordView();
  /** Row object that is reused for every record. Its offset and digest stay unset, because values are not read. */
  readonly #row: Row = { bytes: new Uint8Array(), size: 0, at: -1, digest: 0 };
  readonly #owners: Uint8Array;
  readonly #largeBuckets = new Map<string, BucketBytes>();
  #records = 0;
  #elements = 0;
  #unusedEnds = 0;
  /** Size of bucket `key` if it is stored inline in a page of the root bucket. */
  #inRoot = 0;

  /** Throws if neither meta page is valid. Pass `bolt` if another walk reads it and calls {@link take}. */
  constructor(
    database: Pick<Database<Source>, 'source' | 'contentSize'>,
    { report, observe, onRecord }: PageMeasureOptions,
    bolt = new BoltFile(database.source, { report }),
  ) {
    this.bolt = bolt;
    this.#onRecord = onRecord;
    this.#database = database;
    this.#report = report;
    this.#observe = observe;
    const { claims } = this.bolt;
    this.#owners = new Uint8Array(claims.highWaterMark);
    this.bolt.buckets();
    this.isIncomplete = this.bolt.isRootLost;
    for (const id of claims.pages(CLAIM.leaf)) this.#owners[id] = OWNER.otherBuckets;
  }

  /** Reads the records of bucket `key` and returns the directory of their keys. */
  async records({ disk, pacer }: { disk: Disk; pacer: Pacer }): Promise<KeyDirectory> {
    const keys = collectUnsortedKeys(disk);
    const bucket = this.bolt.bucket('key');
    try {
      for (const leaf of bucket ? this.#leaves(bucket, OWNER.records) : []) {
        this.#addRecords(leaf, keys);
        if (pacer.isDue()) await pacer.yieldIfDue(this.bytesRead, this.bolt.sizeBytes);
      }
    } catch (error) {
      keys.discard();
      throw error;
    }
    return keys.finish();
  }

  /** Accounts for a leaf that another walk has read, and adds its records to `keys`. */
  take(bucket: Bucket, leaf: Page, keys: KeyCollector): void {
    const owner = bucket.label === 'key' ? OWNER.records : OWNER.otherBuckets;
    if (this.#accept(bucket, leaf, owner) && owner === OWNER.records) this.#addRecords(leaf, keys);
  }

  #addRecords(leaf: Page, keys: KeyCollector): void {
    const elements = HEADER_SIZE + ELEMENT_SIZE * leaf.count;
    this.#elements += elements;
    this.#records += leaf.usedSize - elements;
    this.#unusedEnds += leaf.size - leaf.usedSize;
    if (leaf.isInline) this.#inRoot += leaf.size;
    this.#collect(leaf, keys);
  }

  /**
   * Decodes the records of a leaf and adds them to `keys`. The records are decoded directly from the page, because
   * creating a view for each record would take most of the run time.
   */
  #collect(leaf: Page, keys: KeyCollector): void {
    const record = this.#record;
    const row = this.#row;
    row.bytes = leaf.bytes;
    for (let i = 0; i < leaf.count; i++) {
      const keyStart = leaf.keyStart(i);
      const keySize = leaf.keySize(i);
      const start = keyStart + keySize;
      const end = start + leaf.valueSize(i);
      const problem =
        record.decodeRevision(leaf.bytes, keyStart, keySize) ?? record.decodeValue(leaf.bytes, start, end);
      if (problem) this.#report(findingOf(malformedRecord(problem, leaf.fileOffset(start))));
      else if (!record.isEmpty) {
        row.size = end - keyStart;
        keys.add(record, row);
        this.#onRecord?.(record, row.size, leaf.bytes);
      }
    }
  }

  /** Reads the remaining pages and returns the totals. */
  async finish(pacer: Pacer): Promise<PageBytes> {
    const buckets = this.bolt.buckets().filter(({ label }) => label !== 'key');
    // The loop appends any nested bucket to `buckets`, so that it is visited too. etcd never creates nested buckets.
    for (const bucket of buckets) {
      for (const leaf of this.#leaves(bucket, OWNER.otherBuckets)) {
        for (let i = 0; i < leaf.count; i++) {
          const inner = leaf.elementFlags(i) === ELEMENT_BUCKET ? this.bolt.describe(leaf, i) : undefined;
          if (inner) buckets.push(inner);
        }
        if (pacer.isDue()) await pacer.yieldIfDue();
      }
    }
    checkFreelist(this.bolt);
    this.bolt.pages.release();
    return this.account();
  }

  *#leaves(bucket: Bucket, owner: Owner): Generator<Page, void> {
    const leaves = this.bolt.leaves(bucket);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      if (this.#accept(bucket, leaf, owner)) yield leaf;
    }
    if (leaves.lostPageCount > 0) this.isIncomplete = true;
  }

  #accept(bucket: Bucket, leaf: Page, owner: Owner): boolean {
    if (!leaf.isInline && !this.#own(leaf, owner)) return false;
    if (!leaf.isInline && owner === OWNER.otherBuckets) {
      const sums = this.#largeBuckets.getOrInsert(bucket.label, { bytes: 0, rowCount: 0 });
      sums.bytes += leaf.size;
      sums.rowCount += leaf.count;
    }
    this.#observe?.(bucket, leaf);
    return true;
  }

  /**
   * Assigns a leaf's pages to `owner`. Returns false if the leaf overlaps another or extends past the end of the file.
   */
  #own({ id, overflow, offset, size }: Page, owner: Owner): boolean {
    const end = id + overflow + 1;
    let isShared = false;
    for (let at = id; at < Math.min(end, this.#owners.length); at++)
      isShared ||= this.#owners[at] !== OWNER.none;
    if (isShared || offset + size > this.#database.contentSize) {
      this.isIncomplete = true;
      return false;
    }
    this.#owners.fill(owner, id, end);
    this.bytesRead += size;
    return true;
  }

  /** Returns the totals, once all pages have been read. */
  account(): PageBytes {
    const { claims, live } = this.bolt;
    const { source, contentSize } = this.#database;
    const byOwner = new Float64Array(Object.keys(OWNER).length);
    let owner: Owner = OWNER.none;
    for (let id = 0; id < claims.highWaterMark; id++) {
      const claim = claims.of(id);
      // An overflow page has the same owner as the preceding page.
      const isOwned = this.#owners[id] !== OWNER.none;
      if (isOwned) owner = this.#owners[id] as Owner;
      else if (claim !== CLAIM.overflow) owner = OWNER_BY_CLAIM[claim];
      byOwner[owner]! += Math.max(0, Math.min(live.pageSize, contentSize - id * live.pageSize));
    }
    const inFile = Math.min(this.bolt.sizeBytes, contentSize);
    const used = byOwner.reduce((sum, bytes) => sum + bytes, 0) - byOwner[OWNER.none]!;
    const largeBytes = this.#largeBuckets.values().reduce((sum, { bytes }) => sum + bytes, 0);
    return {
      records: this.#records,
      elements: this.#elements,
      unusedEnds: this.#unusedEnds,
      branches: byOwner[OWNER.branches]!,
      largeBuckets: this.#largeBuckets,
      otherBuckets: byOwner[OWNER.otherBuckets]! - this.#inRoot - largeBytes,
      metas: byOwner[OWNER.metas]!,
      freelist: byOwner[OWNER.freelist]!,
      damaged: byOwner[OWNER.damaged]!,
      free: inFile - used,
      preallocated: contentSize - inFile,
      trailer: source.size - contentSize,
    };
  }
}
