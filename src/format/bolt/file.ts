/**
 * Read-only access to a bbolt file: the live meta, the buckets in name order, and their leaves. Memory use is limited
 * to the page buffers and, if pages are claimed, one byte per page.
 */
import type { Source } from '../../base/fs/source.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { CorruptError, type FindingSink, type Where } from '../../errors.ts';
import { type KeyBounds, PageChecker } from './check.ts';
import { BUCKET_HEADER, ELEMENT_BUCKET, HEADER_SIZE } from './layout.ts';
import { type Meta, type Metas, readMetas } from './meta.ts';
import { PageFile } from './page-file.ts';
import { Page } from './page.ts';
import { ReachablePages } from './reachable-pages.ts';
import { LeafWalk, type WalkOptions } from './walk.ts';

/** A bucket as described by its element in the parent bucket. */
export interface Bucket {
  name: Uint8Array;
  /** The name as text. */
  label: string;
  /** Root page id, or 0 for an inline bucket. */
  root: number;
  sequence: bigint;
  /** The inline page, if `root` is 0. */
  inline: Page | undefined;
  /** Id of the page that holds the bucket's element. */
  pageId: number;
}

/** Iterator over the leaves of one bucket. Each leaf is valid until the next call. */
export interface Leaves {
  next(): Page | undefined;
  /** Number of pages skipped so far because of damage. */
  readonly lostPageCount: number;
  /** Tree depth, known after the first leaf. */
  readonly depth: number;
  /** Key range of the current leaf according to its branches. */
  readonly bounds: KeyBounds;
}

export interface LeavesOptions extends WalkOptions {
  /** Checker to use instead of the file's own. */
  checker?: PageChecker | undefined;
}

export interface BoltFileOptions {
  /** Receives findings. Without it, the first damage is thrown. */
  report?: FindingSink | undefined;
  /** Allows the caller to read a page more than once. This disables the check for multiple references to a page. */
  isReread?: boolean;
  /** Creates a page reader to use instead of the default one. */
  pages?: ((pageSize: number, highWaterMark: number) => PageFile) | undefined;
}

export class BoltFile {
  readonly source: Source;
  readonly metas: Metas;
  readonly pages: PageFile;
  readonly claims: ReachablePages;
  readonly checker: PageChecker;
  /** Whether damage to the root bucket may have hidden buckets. Valid after `buckets` was called. */
  isRootLost = false;
  #buckets: Bucket[] | undefined;

  /** Throws if neither meta page is valid. The caller remains responsible for closing `source`. */
  constructor(source: Source, options: BoltFileOptions = {}) {
    this.source = source;
    this.metas = readMetas(source);
    const { pageSize, highWaterMark } = this.live;
    // A damaged high-water mark can be far beyond the end of the file, so the file size limits the `claims` table.
    const limit = Math.min(highWaterMark, Math.ceil(source.size / pageSize) + 1);
    this.pages = options.pages?.(pageSize, highWaterMark) ?? new PageFile(source, pageSize, highWaterMark);
    this.claims = new ReachablePages(limit);
    this.checker = new PageChecker({
      file: source.name,
      claims: options.isReread ? undefined : this.claims,
      report: options.report,
    });
  }

  get live(): Meta {
    return this.metas.live;
  }

  /** Size of the database: the high-water mark in bytes. */
  get sizeBytes(): number {
    return this.live.highWaterMark * this.live.pageSize;
  }

  /** The root bucket, which contains all others. It can be walked like any bucket. */
  get root(): Bucket {
    const { root, sequence } = this.live;
    return { name: new Uint8Array(), label: '', root, sequence, inline: undefined, pageId: this.live.page };
  }

  /** Returns the top-level buckets in name order. */
  buckets(): Bucket[] {
    this.#buckets ??= [...this.#readBuckets(new LeafWalk(this.pages, this.live.root, this.checker))];
    return this.#buckets;
  }

  bucket(label: string): Bucket | undefined {
    return this.buckets().find((bucket) => bucket.label === label);
  }

  *#readBuckets(leaves: LeafWalk): Generator<Bucket> {
    this.checker.bucket = '';
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      // A sparse leaf holds only plain keys, which are invalid in the root bucket. Report only the first of them.
      const count = leaf.isSparse ? 1 : leaf.count;
      for (let i = 0; i < count; i++) {
        if (leaf.elementFlags(i) === ELEMENT_BUCKET) {
          const bucket = this.describe(leaf, i);
          if (bucket) yield bucket;
        } else {
          const message = `the root holds a plain key, ${showBytes(leaf.key(i))}`;
          this.checker.found('bolt.bucket', leaf, message, leaf.keyStart(i) - leaf.start);
        }
      }
    }
    this.isRootLost = leaves.lostPageCount > 0;
  }

  /** Returns the bucket in element `index` of `leaf`, or undefined if its header is damaged. */
  describe(leaf: Page, index: number): Bucket | undefined {
    return describeBucket(leaf, index, this.checker);
  }

  /**
   * Returns the leaves of a bucket in forward or reverse order. Unless the file was opened with `isReread`, call it
   * only once per bucket, because a second walk would report the pages as used twice.
   */
  leaves(bucket: Bucket, options: LeavesOptions = {}): Leaves {
    const { checker = this.checker } = options;
    checker.bucket = bucket.label;
    if (!bucket.inline) return new LeafWalk(this.pages, bucket.root, checker, options);
    const page = bucket.inline;
    let isDelivered = !checker.checkInline(page);
    return {
      lostPageCount: isDelivered ? 1 : 0,
      depth: 1,
      bounds: { low: undefined, high: undefined },
      next() {
        if (isDelivered) return undefined;
        isDelivered = true;
        return page;
      },
    };
  }

  /** Looks up `key` in `bucket`. Returns its value, or undefined if it is absent. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const leaf = bucket.inline ?? this.#descend(bucket.root, key)!;
    const index = leaf.isSparse ? -1 : leaf.find(key);
    return index < 0 ? undefined : leaf.value(index).slice();
  }

  /** Returns whether a lookup of `key` in `bucket` leads to page `id`. That page is not read. */
  isOnPath(bucket: Bucket, key: Uint8Array, id: number): boolean {
    return !bucket.inline && this.#descend(bucket.root, key, id) === undefined;
  }

  /** Returns the location of `leaf.bytes[at]`. */
  whereOf(leaf: Page, at: number): Where {
    return this.checker.whereOf(leaf, at - leaf.start);
  }

  /** Returns the leaf for a key, or undefined on reaching page `stopId`. */
  #descend(root: number, key: Uint8Array, stopId?: number): Page | undefined {
    const page = new Page();
    const seen = new Set<number>();
    for (let id = root; id !== stopId;) {
      this.pages.load(id, page);
      if (page.isLeaf) return page;
      if (!page.isBranch || page.count === 0 || seen.has(id)) {
        throw new CorruptError('bolt.page.flags', `page ${id} is not a usable branch or leaf`, {
          where: { file: this.source.name, offset: page.offset, page: id },
        });
      }
      seen.add(id);
      id = page.childId(page.childIndex(key));
    }
    return undefined;
  }
}

/** Returns the bucket in element `index` of `leaf`, or undefined if its header is damaged. */
export function describeBucket(leaf: Page, index: number, checker: PageChecker): Bucket | undefined {
  const name = leaf.key(index).slice();
  const label = Buffer.from(name).toString('utf8');
  const value = leaf.value(index);
  const at = leaf.keyStart(index) + name.length;
  const damaged = (message: string): undefined =>
    checker.found('bolt.bucket', leaf, `bucket ${label} has ${message}`, at - leaf.start) as undefined;
  if (value.length < BUCKET_HEADER.size) return damaged(`a header of ${value.length} bytes`);
  const header = BUCKET_HEADER.decode(value);
  const root = Number(header.root);
  const isInline = root === 0;
  if (isInline ? value.length < BUCKET_HEADER.size + HEADER_SIZE : value.length !== BUCKET_HEADER.size)
    return damaged(`${value.length} bytes, root ${root}`);
  const inlineAt = { id: leaf.id, offset: leaf.fileOffset(at + BUCKET_HEADER.size) };
  const inline = isInline ? inlinePage(value.subarray(BUCKET_HEADER.size), inlineAt) : undefined;
  return { name, label, root, sequence: header.sequence, inline, pageId: leaf.id };
}

/** Returns the buckets in a leaf, skipping those with a damaged header. The results do not share the leaf's memory. */
export function bucketsIn(leaf: Page, checker: PageChecker): Bucket[] {
  const buckets: Bucket[] = [];
  for (let i = 0; i < leaf.count; i++) {
    const bucket = leaf.elementFlags(i) === ELEMENT_BUCKET ? describeBucket(leaf, i, checker) : undefined;
    if (bucket) buckets.push(bucket);
  }
  return buckets;
}

/**
 * Returns a copy of the inline page in a bucket's value. A `Page` needs aligned memory, and inline pages are not
 * aligned in the file.
 */
export function inlinePage(content: Uint8Array, at: { id: number; offset: number }): Page {
  const bytes = new Uint8Array(Math.ceil(content.length / 8) * 8);
  bytes.set(content);
  const page = new Page();
  page.place(bytes, new Uint32Array(bytes.buffer), 0, content.length);
  page.id = at.id;
  page.offset = at.offset;
  page.isInline = true;
  return page;
}
