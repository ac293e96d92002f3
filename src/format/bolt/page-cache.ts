/**
 * A size-limited cache of checked pages. Leaves are evicted before branches, because every lookup needs the branches.
 * Eviction uses the clock algorithm, so a hit costs only a map lookup.
 */
import type { KeyBounds, PageChecker } from './check.ts';
import type { PageFile } from './page-file.ts';
import type { Page } from './page.ts';

/** Memory overhead per cached page in bytes. */
const ENTRY_SIZE = 512;
/** A page is not cached if it needs more than `limitBytes / LONG_DIVISOR` bytes. */
const LONG_DIVISOR = 8;
/** Eviction normally removes leaves. It removes branches while they use more than `limitBytes / BRANCH_DIVISOR`. */
const BRANCH_DIVISOR = 2;

/** Default cache size in bytes. It is enough for the branch pages of a database of several gigabytes. */
export const CACHE_SIZE = 32 << 20;

export class PageCache {
  readonly #pages: PageFile;
  readonly #checker: PageChecker;
  readonly #limitBytes: number;
  readonly #branches = new Map<number, Page>();
  readonly #leaves = new Map<number, Page>();
  #branchBytes = 0;
  #leafBytes = 0;

  constructor(pages: PageFile, checker: PageChecker, limitBytes: number) {
    this.#pages = pages;
    this.#checker = checker;
    this.#limitBytes = limitBytes;
  }

  get sizeBytes(): number {
    return this.#branchBytes + this.#leafBytes;
  }

  /** Returns page `id` if it is cached. The caller must not modify it. */
  peek(id: number): Page | undefined {
    return this.#branches.get(id) ?? this.#leaves.get(id);
  }

  /**
   * Returns page `id` from the cache, or reads it and checks that its keys are in `range`. The caller must not modify
   * the page. The page stays valid, because its buffer is never reused.
   */
  page(id: number, range: KeyBounds): Page {
    const known = this.peek(id);
    if (known) {
      known.isRecent = true;
      return known;
    }
    const page = this.#pages.read(id);
    if (this.#checker.checkNode(page, range)) this.#keep(page);
    return page;
  }

  /** Like {@link page}, but a leaf that is not cached stays so, and is valid only until the next read. */
  passingPage(id: number, range: KeyBounds): Page {
    if (this.peek(id)) return this.page(id, range);
    const page = this.#pages.readPassing(id);
    if (!page.isLeaf) return this.page(id, range);
    this.#checker.checkNode(page, range);
    return page;
  }

  #keep(page: Page): void {
    const cost = costOf(page);
    if (cost > this.#limitBytes / LONG_DIVISOR) return;
    if (page.isBranch) {
      this.#branches.set(page.id, page);
      this.#branchBytes += cost;
    } else {
      this.#leaves.set(page.id, page);
      this.#leafBytes += cost;
    }
    while (this.sizeBytes > this.#limitBytes) {
      const isBranch = this.#leaves.size === 0 || this.#branchBytes > this.#limitBytes / BRANCH_DIVISOR;
      this.forget(leastWanted(isBranch ? this.#branches : this.#leaves));
    }
  }

  /** Invalidates page `id`. */
  forget(id: number): void {
    const page = this.peek(id);
    if (!page) return;
    if (this.#branches.delete(id)) this.#branchBytes -= costOf(page);
    else if (this.#leaves.delete(id)) this.#leafBytes -= costOf(page);
  }
}

const costOf = (page: Page): number => page.size + ENTRY_SIZE;

/**
 * Returns the id of the next page to evict: the first one that was not used recently. Recently used pages that the
 * search passes lose their mark and move to the end of the map.
 */
function leastWanted(pages: Map<number, Page>): number {
  for (const [id, page] of pages) {
    if (!page.isRecent) return id;
    page.isRecent = false;
    pages.delete(id);
    pages.set(id, page);
  }
  return pages.keys().next().value!;
}
