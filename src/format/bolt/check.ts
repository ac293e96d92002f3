/**
 * Checks the invariants of one page and its relation to its parent. This is stricter than bbolt's check. bbolt writes
 * keys and values without gaps, makes a parent's key equal to its child's first key, and allocates only the pages it
 * needs. Any deviation is therefore damage.
 */
import { compareRuns, compareWithin, showBytes, ViewCache } from '../../base/bytes/order.ts';
import {
  CorruptError,
  type ErrorCode,
  type Finding,
  findingOf,
  type FindingSink,
  type Severity,
  type Where,
} from '../../errors.ts';
import {
  ELEMENT_BUCKET,
  ELEMENT_SIZE,
  HEADER_SIZE,
  KEY_SIZE_MAX,
  PAGE_BRANCH,
  PAGE_LEAF,
  pageTypeName,
  VALUE_SIZE_MAX,
} from './layout.ts';
import type { Page } from './page.ts';
import { CLAIM, type ReachablePages } from './reachable-pages.ts';

/** Bounds [low, high) for the keys of a page. The first key must equal `low`. An undefined bound is open. */
export interface KeyBounds {
  low: Uint8Array | undefined;
  high: Uint8Array | undefined;
}

/** The bounds of child `index` of a branch. The keys are sliced on demand, because most leaves never need them. */
export class ChildBounds implements KeyBounds {
  readonly branch: Page;
  readonly index: number;
  /** Bounds of the branch itself. */
  readonly range: KeyBounds;

  constructor(branch: Page, index: number, range: KeyBounds) {
    this.branch = branch;
    this.index = index;
    this.range = range;
  }

  get low(): Uint8Array {
    return this.branch.branchKey(this.index);
  }

  get high(): Uint8Array | undefined {
    return this.index + 1 < this.branch.count ? this.branch.branchKey(this.index + 1) : this.range.high;
  }

  /**
   * Returns whether the keys of a non-empty leaf are within two keys of the branch. Always false for the last child.
   */
  encloses(leaf: Page): boolean {
    const { index } = this;
    if (index + 1 >= this.branch.count) return false;
    return this.#compare(leaf, 0, index) === 0 && this.#compare(leaf, leaf.count - 1, index + 1) < 0;
  }

  #compare(leaf: Page, leafIndex: number, branchIndex: number): number {
    const { branch } = this;
    const start = leaf.keyStart(leafIndex);
    const bound = branch.branchKeyStart(branchIndex);
    const boundEnd = bound + branch.branchKeySize(branchIndex);
    return compareRuns(leaf.bytes, start, start + leaf.keySize(leafIndex), branch.bytes, bound, boundEnd);
  }
}

/** Checks pages and reports findings. Without a `report` sink it throws the first finding. */
export class PageChecker {
  readonly #report: FindingSink | undefined;
  readonly #file: string;
  readonly #claims: ReachablePages | undefined;
  readonly #views = new ViewCache();
  /** Name of the current bucket, for messages. */
  bucket = '';
  /** Fields that are added to the findings reported while this one is set. */
  context: Pick<Finding, 'hint' | 'affects'> = {};
  /** Whether a finding more severe than a note was reported. */
  hasDamage = false;

  /** If `claims` is omitted, the checker cannot detect multiple references to a page. */
  constructor(options: {
    file: string;
    claims: ReachablePages | undefined;
    report?: FindingSink | undefined;
  }) {
    this.#file = options.file;
    this.#claims = options.claims;
    this.#report = options.report;
  }

  /** Reports a `CorruptError` as a finding. Rethrows any other error. Without a `report` sink, rethrows every error. */
  failed(error: unknown): void {
    if (!(error instanceof CorruptError)) throw error;
    if (!this.#report) throw error;
    this.hasDamage = true;
    this.#report({ ...findingOf(error), ...this.context });
  }

  /** Returns the location of byte `at`, counted from the start of the page. */
  whereOf(page: Page, at: number): Where {
    return {
      file: this.#file,
      offset: page.offset + at,
      page: page.id,
      ...(this.bucket ? { bucket: this.bucket } : {}),
    };
  }

  found(
    code: ErrorCode,
    page: Page,
    message: string,
    at = 0,
    { severity = 'lossy', key }: { severity?: Severity; key?: string | undefined } = {},
  ): void {
    const where = { ...this.whereOf(page, at), ...(key !== undefined && { key }) };
    const isDamage = severity !== 'note';
    if (!this.#report && isDamage) throw new CorruptError(code, message, { where, ...this.context });
    this.hasDamage ||= isDamage;
    this.#report?.({ code, severity, where, message, ...this.context });
  }

  /** Checks and claims a branch or leaf. Returns whether its elements are readable. */
  checkNode(page: Page, range: KeyBounds): boolean {
    page.isDamaged = !(this.#checkHeader(page) && this.#checkElements(page));
    if (page.isDamaged) return false;
    this.#checkOrder(page, range);
    // bbolt frees empty pages and inlines empty buckets. Only a database without buckets has an empty page.
    if (page.count === 0 && (range.low || this.bucket)) {
      this.found(
        'bolt.page.element',
        page,
        `page ${page.id} counts no elements, but empty pages are never kept`,
        10,
      );
      return false;
    }
    return true;
  }

  /** Returns whether the page is a branch or leaf that was not claimed before. */
  #checkHeader(page: Page): boolean {
    const { flags, id } = page;
    if (page.selfId !== id) {
      this.found(
        'bolt.page.id',
        page,
        `page ${id} is ${page.selfId === 0 ? 'zeroed or overwritten' : `overwritten: its header has id ${page.exactSelfId}`}`,
      );
      return false;
    }
    if (flags !== PAGE_BRANCH && flags !== PAGE_LEAF) {
      this.found(
        'bolt.page.flags',
        page,
        `page ${id} has the type ${pageTypeName(flags)}, expected branch or leaf`,
        8,
      );
      return false;
    }
    const taken = this.#claims?.claim(id, page.overflow, flags === PAGE_LEAF ? CLAIM.leaf : CLAIM.branch);
    if (taken !== undefined) {
      this.found(
        'bolt.page.double-use',
        page,
        `page ${taken} is used twice: multiple references, here from page ${id}`,
      );
      return taken !== id;
    }
    return true;
  }

  /** Checks an inline page, which is a leaf stored in a bucket's value. */
  checkInline(page: Page): boolean {
    if (page.selfId !== 0 || page.flags !== PAGE_LEAF || page.overflow !== 0) {
      this.found('bolt.bucket', page, `the inline page of the bucket has a malformed header`);
      page.isDamaged = true;
      return false;
    }
    page.isDamaged = !this.#checkElements(page);
    if (!page.isDamaged) this.#checkOrder(page, { low: undefined, high: undefined });
    return !page.isDamaged;
  }

  /** Returns whether all keys and values are inside the page. */
  #checkElements(page: Page): boolean {
    if (page.isSparse) return true;
    const { count, isBranch } = page;
    let cursor = HEADER_SIZE + ELEMENT_SIZE * count;
    if (cursor > page.size || (isBranch && count === 0)) {
      this.found('bolt.page.element', page, `page ${page.id} counts ${count} elements`, 10);
      return false;
    }
    for (let i = 0; i < count; i++) {
      const start = (isBranch ? page.branchKeyStart(i) : page.keyStart(i)) - page.start;
      const keySize = isBranch ? page.branchKeySize(i) : page.keySize(i);
      const valueSize = isBranch ? 0 : page.valueSize(i);
      const elementAt = HEADER_SIZE + ELEMENT_SIZE * i;
      if (start !== cursor || start + keySize + valueSize > page.size) {
        const message = `element ${i} of page ${page.id} has ${keySize}+${valueSize} bytes at ${start}, expected at ${cursor} of ${page.size}`;
        this.found('bolt.page.element', page, message, elementAt);
        return false;
      }
      if (keySize === 0 || keySize > KEY_SIZE_MAX || valueSize > VALUE_SIZE_MAX) {
        this.found(
          'bolt.key',
          page,
          `element ${i} of page ${page.id} has a key of ${keySize} bytes`,
          elementAt,
        );
        return false;
      }
      if (!isBranch && (page.elementFlags(i) | ELEMENT_BUCKET) !== ELEMENT_BUCKET) {
        this.found(
          'bolt.page.element',
          page,
          `element ${i} of page ${page.id} has flags ${page.elementFlags(i)}`,
          elementAt,
        );
        return false;
      }
      cursor = start + keySize + valueSize;
    }
    page.usedSize = cursor;
    // bbolt pads pages with zeros, so a non-zero byte here means that the last value was cut short.
    if (cursor < page.size && page.bytes[page.start + cursor] !== 0) {
      this.found(
        'bolt.page.element',
        page,
        `the elements of page ${page.id} end at ${cursor}, but more bytes follow`,
        cursor,
      );
    }
    return page.isInline ? this.#checkInlineEnd(page) : this.#checkOverflow(page);
  }

  #checkInlineEnd(page: Page): boolean {
    if (page.usedSize === page.size) return true;
    const message = `the inline page of the bucket has ${page.size} bytes, but its elements end at ${page.usedSize}`;
    this.found('bolt.page.element', page, message, 10);
    return false;
  }

  /**
   * Checks the overflow count. Older bbolt versions allocated an extra page if the content ended on a page boundary.
   */
  #checkOverflow(page: Page): boolean {
    const pageSize = page.size / (page.overflow + 1);
    const needed = Math.ceil(page.usedSize / pageSize) - 1;
    const isSpare = page.usedSize % pageSize === 0 && page.overflow === needed + 1;
    if (page.overflow === needed || isSpare) return true;
    this.found(
      'bolt.page.overflow',
      page,
      `page ${page.id} has ${page.overflow} overflow pages, but needs ${needed}`,
      12,
    );
    return true;
  }

  /** Checks the key order. The page's elements must be readable. */
  #checkOrder(page: Page, range: KeyBounds): void {
    const { bytes, count, isBranch } = page;
    const view = this.#views.of(bytes);
    let previousStart = 0;
    let previousSize = 0;
    for (let i = page.isSparse ? count : 0; i < count; i++) {
      const start = isBranch ? page.branchKeyStart(i) : page.keyStart(i);
      const size = isBranch ? page.branchKeySize(i) : page.keySize(i);
      if (i > 0 && compareWithin(view, previousStart, previousSize, start, size) >= 0) {
        const shown = showBytes(bytes.subarray(start, start + size));
        const message = `key ${i} of page ${page.id}, ${shown}, is not above the one before it`;
        this.found('bolt.page.order', page, message, start - page.start);
      }
      previousStart = start;
      previousSize = size;
    }
    const isEnclosed = count === 0 || (!isBranch && range instanceof ChildBounds && range.encloses(page));
    if (!isEnclosed) this.#checkRange(page, range);
  }

  #checkRange(page: Page, { low, high }: KeyBounds): void {
    const { bytes, isBranch } = page;
    const final = page.count - 1;
    const first = isBranch ? page.branchKeyStart(0) : page.keyStart(0);
    const firstEnd = first + (isBranch ? page.branchKeySize(0) : page.keySize(0));
    if (low && compareRuns(bytes, first, firstEnd, low, 0, low.length) !== 0) {
      const message = `the first key of page ${page.id}, ${showBytes(bytes.subarray(first, firstEnd))}, is not the one its parent gives, ${showBytes(low)}`;
      this.found('bolt.page.ancestor', page, message, first - page.start);
    }
    if (!high) return;
    const last = isBranch ? page.branchKeyStart(final) : page.keyStart(final);
    const lastEnd = last + (isBranch ? page.branchKeySize(final) : page.keySize(final));
    if (compareRuns(bytes, last, lastEnd, high, 0, high.length) >= 0) {
      const message = `the last key of page ${page.id}, ${showBytes(bytes.subarray(last, lastEnd))}, is not below the next key of its parent, ${showBytes(high)}`;
      this.found('bolt.page.ancestor', page, message, last - page.start);
    }
  }
}
