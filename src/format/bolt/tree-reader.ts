/**
 * Reads rows from buckets. Lookups and short scans use the page cache; long scans read ahead and bypass it. Every page
 * is checked when it is read, and damage is thrown.
 */
import { CorruptError } from '../../errors.ts';
import type { PageChecker } from './check.ts';
import type { Bucket } from './file.ts';
import { TREE_DEPTH_MAX } from './layout.ts';
import { CACHE_SIZE, PageCache } from './page-cache.ts';
import { PageFile } from './page-file.ts';
import type { Page } from './page.ts';
import { ValueSlab } from './slab.ts';
import { LeafWalk } from './walk.ts';

/** Number of leaves after which a scan switches to read-ahead. */
const CACHED_LEAVES = 8;
const VALUES_SIZE = 4096;
/** A value that fills at least `1 / VIEW_DIVISOR` of its page is returned as a view, which keeps the page alive. */
const VIEW_DIVISOR = 8;
const FIRST_KEY = new Uint8Array(0);

export interface TreeRow {
  key: Uint8Array;
  value: Uint8Array;
  /** Byte offset of the value in the file. */
  at: number;
}

interface Place {
  leaf: Page;
  /** First key of the next leaf; undefined at the end. */
  next: Uint8Array | undefined;
}

export class TreeReader {
  readonly cache: PageCache;
  readonly #pages: PageFile;
  readonly #checker: PageChecker;
  /** Allocator for small values. Its slabs are small, so a retained value keeps at most about one page alive. */
  readonly #values = new ValueSlab(VALUES_SIZE);
  readonly #bulkValues = new ValueSlab();

  /** `checker` must not claim pages, because this reader reads the same pages repeatedly. */
  constructor(pages: PageFile, checker: PageChecker, cacheBytes = CACHE_SIZE) {
    this.#pages = pages;
    this.#checker = checker;
    this.cache = new PageCache(pages, checker, cacheBytes);
  }

  /** Returns the value of `key`, or undefined if it is absent. The value stays valid, and must not be modified. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const leaf = this.#keptLeafOf(bucket, key) ?? this.#leafOf(bucket, key).leaf;
    const index = leaf.find(key);
    if (index < 0) return undefined;
    const value = leaf.value(index);
    return value.length * VIEW_DIVISOR >= leaf.bytes.length ? value : this.#values.copy(value);
  }

  /** Like {@link get}, for one of many values that are read once. It leaves the cached leaves alone. */
  getOnce(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const { leaf } = this.#leafOf(bucket, key, 'passingPage');
    const index = leaf.find(key);
    return index < 0 ? undefined : this.#bulkValues.copy(leaf.value(index));
  }

  /**
   * Yields the rows with keys in [from, to). The rows stay valid after the iteration, and the caller must not modify
   * them. The tree must not change during the iteration.
   */
  *rows(bucket: Bucket, from?: Uint8Array, to?: Uint8Array): Generator<TreeRow, void> {
    yield* rowsOf(this.#leaves(bucket, from), from, to);
  }

  /** Like `rows`, but each row is valid only until the next. This avoids the allocations that dominate long scans. */
  passingRows(bucket: Bucket, from?: Uint8Array, to?: Uint8Array): Generator<TreeRow, void> {
    return rowsOf(this.#leaves(bucket, from, { isPassing: true }), from, to);
  }

  /**
   * Yields leaves, starting with the one that covers `from`. With `isPassing`, a long scan does not copy its
   * leaves out of the read buffer, so it has a buffer of its own.
   */
  *#leaves(bucket: Bucket, from: Uint8Array | undefined, { isPassing = false } = {}): Generator<Page, void> {
    let place = this.#leafOf(bucket, from ?? FIRST_KEY);
    yield place.leaf;
    for (let count = 1; count < CACHED_LEAVES && place.next; count++) {
      place = this.#leafOf(bucket, place.next);
      yield place.leaf;
    }
    if (!place.next) return;
    const { source, pageSize, highWaterMark } = this.#pages;
    const pages = isPassing ? new PageFile(source, pageSize, highWaterMark) : this.#pages;
    const walk = new LeafWalk(pages, bucket.root, this.#checker, { from: place.next });
    for (let leaf = this.#nextOf(walk, bucket); leaf; leaf = this.#nextOf(walk, bucket))
      yield isPassing ? leaf : leaf.detach();
  }

  #nextOf(walk: LeafWalk, { label }: Bucket): Page | undefined {
    this.#checker.bucket = label;
    return walk.next();
  }

  /** Returns the leaf that covers `key` if all pages on its path are cached. */
  #keptLeafOf({ root }: Bucket, key: Uint8Array): Page | undefined {
    for (let id = root, depth = 0; depth <= TREE_DEPTH_MAX; depth++) {
      const page = this.cache.peek(id);
      if (!page) return undefined;
      page.isRecent = true;
      if (page.isLeaf) return page;
      id = page.childId(page.childIndex(key));
    }
    return undefined;
  }

  /** Returns the leaf that covers `key`. */
  #leafOf({ inline, root, label }: Bucket, key: Uint8Array, read: 'page' | 'passingPage' = 'page'): Place {
    this.#checker.bucket = label;
    if (inline) {
      // The checker sets `usedSize` only if the elements are readable. Until then, check the page on every read.
      if (inline.usedSize === 0) this.#checker.checkInline(inline);
      return { leaf: inline, next: undefined };
    }
    let low: Uint8Array | undefined;
    let next: Uint8Array | undefined;
    let id = root;
    for (let depth = 0; depth <= TREE_DEPTH_MAX; depth++) {
      const page = this.cache[read](id, { low, high: next });
      if (page.isLeaf) return { leaf: page, next };
      const index = page.childIndex(key);
      low = page.branchKey(index);
      if (index + 1 < page.count) next = page.branchKey(index + 1);
      id = page.childId(index);
    }
    const file = this.#pages.source.name;
    throw new CorruptError(
      'bolt.page.depth',
      `the tree is deeper than ${TREE_DEPTH_MAX} levels at page ${id}`,
      {
        where: { file, page: id },
      },
    );
  }
}

function* rowsOf(leaves: Iterable<Page>, from?: Uint8Array, to?: Uint8Array): Generator<TreeRow, void> {
  let isFirst = true;
  for (const leaf of leaves) {
    const start = isFirst && from ? leaf.lowerBound(from) : 0;
    const isLast = to !== undefined && leaf.count > 0 && leaf.compareKey(leaf.count - 1, to) >= 0;
    const end = isLast ? leaf.lowerBound(to) : leaf.count;
    for (let i = start; i < end; i++) {
      const key = leaf.key(i);
      yield { key, value: leaf.value(i), at: leaf.fileOffset(leaf.keyStart(i) + key.length) };
    }
    if (isLast) return;
    isFirst = false;
  }
}
