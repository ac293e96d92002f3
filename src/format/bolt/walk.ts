/**
 * Walks the tree of one bucket in forward or reverse key order and checks every page. The subtree of a damaged page is
 * skipped. Adjacent leaves are read together. Memory use is one branch page per level.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import { ChildBounds, type KeyBounds, type PageChecker } from './check.ts';
import { TREE_DEPTH_MAX } from './layout.ts';
import type { PageFile } from './page-file.ts';
import { Page } from './page.ts';

/** Largest gap in pages between two leaves that are read together. The gap is usually the first leaf's overflow. */
const GAP_MAX = 4;

export interface WalkOptions {
  /** Defaults to `forward`, from the first key to the last. */
  direction?: 'forward' | 'backward';
  /** Start key of a forward walk. Leaves that hold only smaller keys, according to their branches, are skipped. */
  from?: Uint8Array | undefined;
  /** Called for each branch before its children. */
  onBranch?: ((branch: Page) => void) | undefined;
  /** Receives the key range of each page that is skipped because of damage. */
  onLost?: ((range: KeyBounds) => void) | undefined;
}

interface Level {
  branch: Page;
  /** Number of children visited. */
  done: number;
  range: KeyBounds;
}

export class LeafWalk {
  readonly #pages: PageFile;
  readonly #checker: PageChecker;
  readonly #levels: Level[] = [];
  readonly #isBackward: boolean;
  readonly #from: Uint8Array | undefined;
  readonly #onBranch: WalkOptions['onBranch'];
  readonly #onLost: WalkOptions['onLost'];
  readonly #leaf = new Page();
  #root: number | undefined;
  /** Number of pages skipped so far because of damage. */
  lostPageCount = 0;
  /** Depth of the leaves, counted from 1. Known after the first leaf. */
  depth = 0;
  /** Key range of the current leaf according to its branches. */
  bounds: KeyBounds = { low: undefined, high: undefined };

  constructor(pages: PageFile, root: number, checker: PageChecker, options: WalkOptions = {}) {
    this.#pages = pages;
    this.#root = root;
    this.#isBackward = options.direction === 'backward';
    this.#from = options.from;
    this.#onBranch = options.onBranch;
    this.#onLost = options.onLost;
    this.#checker = checker;
  }

  /** Returns the next leaf, or undefined at the end. The leaf is valid until the next call. Skips damaged pages. */
  next(): Page | undefined {
    if (this.#root !== undefined) {
      const root = this.#root;
      this.#root = undefined;
      const page = this.#visit(root, { low: undefined, high: undefined });
      if (page) return page;
    }
    for (let level = this.#levels.at(-1); level; level = this.#levels.at(-1)) {
      const { branch, range } = level;
      if (level.done >= branch.count) {
        this.#levels.pop();
        continue;
      }
      const turn = level.done++;
      const index = this.#isBackward ? branch.count - 1 - turn : turn;
      if (this.#levels.length + 1 === this.depth && !this.#pages.holds(branch.childId(index)))
        this.#loadRun(branch, index);
      const page = this.#visit(branch.childId(index), new ChildBounds(branch, index, range));
      if (page) return page;
    }
    return undefined;
  }

  /** Returns the index of the first child to visit. */
  #firstOf(branch: Page): number {
    if (!this.#from) return 0;
    let first = 0;
    for (let i = 1; i < branch.count && compareBytes(branch.branchKey(i), this.#from) <= 0; i++) first = i;
    return first;
  }

  /** Prefetches leaf `index` of `branch` and the adjacent leaves that will be visited after it. */
  #loadRun(branch: Page, index: number): void {
    const start = branch.childId(index);
    let [first, last] = [start, start];
    if (this.#isBackward) {
      for (let i = index - 1; i >= 0; i--) {
        const id = branch.childId(i);
        if (id >= first || id < first - 1 - GAP_MAX || last - id >= this.#pages.runLimit) break;
        first = id;
      }
    } else {
      for (let i = index + 1; i < branch.count; i++) {
        const id = branch.childId(i);
        if (id <= last || id > last + 1 + GAP_MAX || id - first >= this.#pages.runLimit) break;
        last = id;
      }
    }
    this.#pages.loadRun(first, last);
  }

  /** Visits a page: returns a leaf, pushes a branch, or skips a damaged page. */
  #visit(id: number, range: KeyBounds): Page | undefined {
    const page = this.#leaf;
    try {
      this.#pages.load(id, page);
    } catch (error) {
      this.lostPageCount++;
      this.#checker.failed(error);
      this.#onLost?.(range);
      return undefined;
    }
    if (!this.#checker.checkNode(page, range)) {
      this.lostPageCount++;
      this.#onLost?.(range);
      return undefined;
    }
    if (page.isLeaf) {
      this.#checkDepth(page);
      this.bounds = range;
      return page;
    }
    if (this.#levels.length >= TREE_DEPTH_MAX) {
      this.#checker.failed(
        new CorruptError(
          'bolt.page.depth',
          `the tree is deeper than ${TREE_DEPTH_MAX} levels at page ${id}`,
          {
            where: { file: this.#pages.source.name, offset: page.offset, page: id },
          },
        ),
      );
      return undefined;
    }
    const branch = page.detach();
    this.#levels.push({ branch, done: this.#firstOf(branch), range });
    this.#onBranch?.(branch);
    return undefined;
  }

  #checkDepth(page: Page): void {
    const depth = this.#levels.length + 1;
    if (this.depth === 0) this.depth = depth;
    else if (this.depth !== depth) {
      this.#checker.found(
        'bolt.page.depth',
        page,
        `leaf page ${page.id} is ${depth} levels deep, others ${this.depth}`,
      );
    }
  }
}
