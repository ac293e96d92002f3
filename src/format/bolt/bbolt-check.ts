/**
 * Reproduces bbolt's own check (bbolt v1.5 tx_check.go). Findings that bbolt reports use bbolt's messages; additional
 * findings use etcdkit's. Where bbolt would panic or fault, this check skips the damaged page's subtree and continues.
 */
import { compareBytes } from '../../bytes/memory/order.ts';
import { readable } from '../../bytes/text/go-text.ts';
import type { FindingSink } from '../../errors.ts';
import { type KeyBounds, PageChecker } from './check.ts';
import type { BoltFile } from './file.ts';
import { PAGE_BRANCH, PAGE_FREELIST, PAGE_LEAF, PAGE_META, pageTypeName } from './layout.ts';
import type { Page } from './page.ts';
import { CLAIM, PageSet } from './reachable-pages.ts';

const KNOWN_FLAGS: readonly number[] = [PAGE_BRANCH, PAGE_LEAF, PAGE_META, PAGE_FREELIST];

/** A key and its location in the tree. */
interface PlacedKey {
  key: Uint8Array;
  index: number;
  /** Type of the page that holds the key: `leaf` or `branch`. */
  type: string;
  /** Id of the leaf, or of the child page for a branch key. */
  pageId: number;
  stack: readonly number[];
}

/** Checker for one walk over all buckets. It records the pages it visits in the file's `claims`. */
export class BboltChecker extends PageChecker {
  readonly #file: BoltFile;
  readonly #freed: PageSet;
  /** Branch and leaf pages visited so far. Kept apart from `claims`, where a page may also be claimed as overflow. */
  readonly #seen: PageSet;
  /** Last key of the previous leaf in the current bucket. */
  #lastKey: Uint8Array | undefined;
  /** Whether all pages were readable, so that no subtree was skipped. */
  isWhole = true;

  constructor(file: BoltFile, freed: PageSet, report: FindingSink) {
    super({ file: file.source.name, claims: undefined, report });
    this.#file = file;
    this.#freed = freed;
    this.#seen = new PageSet(freed.highWaterMark);
  }

  override failed(error: unknown): void {
    this.isWhole = false;
    super.failed(error);
  }

  protected override checkElements(page: Page): boolean {
    const isUsable = super.checkElements(page);
    this.isWhole &&= isUsable;
    return isUsable;
  }

  protected override checkHeader(page: Page, range: KeyBounds): boolean {
    const { id } = page;
    const isSeen = this.#seen.has(id);
    this.#seen.add(id);
    if (!range.parent) this.#lastKey = undefined;
    if (!this.#checkIdentity(page)) {
      // The page is referenced, so it is in use even if it is unreadable.
      this.#file.claims.claim(id, 0, CLAIM.leaf);
      this.isWhole = false;
      return false;
    }
    const stack = show(stackOf(page, range));
    this.#claim(page, stack);
    const isNode = this.#checkType(page, stack);
    if (range.parent) this.#checkParentKey(page, range.parent);
    // A leaf that is reached a second time must also fit the key range of its second parent.
    if (isSeen && page.isLeaf && this.checkElements(page)) this.checkOrder(page, range);
    return isNode && !isSeen;
  }

  /** Returns whether the page passes the checks whose failure would make bbolt panic. */
  #checkIdentity(page: Page): boolean {
    const { id, flags } = page;
    if (page.selfId !== id) {
      const message = `assertion failed: Page expected to be: ${id}, but self identifies as ${page.exactSelfId}`;
      this.found('bolt.page.id', page, message);
    } else if (!KNOWN_FLAGS.includes(flags)) {
      const message = `assertion failed: page ${id}: has unexpected type/flags: ${flags.toString(16)}`;
      this.found('bolt.page.flags', page, message, 8);
    } else return true;
    return false;
  }

  #claim(page: Page, stack: string): void {
    const { claims } = this.#file;
    for (let id = page.id; id <= page.id + page.overflow && id < claims.highWaterMark; id++) {
      const claim = id > page.id ? CLAIM.overflow : page.isLeaf ? CLAIM.leaf : CLAIM.branch;
      if (claims.claim(id, 0, claim) === undefined) continue;
      this.found('bolt.page.double-use', page, `page ${id}: multiple references (stack: ${stack})`);
    }
  }

  #checkType(page: Page, stack: string): boolean {
    const { id, flags } = page;
    const isNode = page.isLeaf || page.isBranch;
    if (this.#freed.has(id)) this.found('bolt.page.freed', page, `page ${id}: reachable freed`);
    else if (!isNode) {
      const message = `page ${id}: invalid type: ${pageTypeName(flags)} (stack: ${stack})`;
      this.found('bolt.page.flags', page, message, 8);
    }
    if (isNode) return true;
    const message = `unexpected page type (flags: ${flags.toString(16)}) for pgId:${id}`;
    this.found('bolt.page.flags', page, message, 8);
    this.isWhole = false;
    return false;
  }

  #checkParentKey({ id }: Page, { branch, index, range }: NonNullable<KeyBounds['parent']>): void {
    const key = branch.branchKey(index);
    const placed = { key, index, type: 'branch', pageId: id, stack: stackOf(branch, range) };
    this.#checkKey(branch, branch.branchKeyStart(index), placed, {
      previous: index === 0 ? range.low : this.#lastKey,
      high: range.high,
    });
  }

  /** Checks key order. The keys of a branch are checked when the walk reaches their children. */
  protected override checkOrder(page: Page, range: KeyBounds): void {
    const { isLeaf } = page;
    const keyCount = isLeaf ? page.count : 0;
    const stack = stackOf(page, range);
    let previous = range.low;
    let isOrdered = true;
    for (let index = 0; index < keyCount; index++) {
      const key = page.key(index);
      const placed = { key, index, type: 'leaf', pageId: page.id, stack };
      isOrdered =
        this.#checkKey(page, page.keyStart(index), placed, { previous, high: range.high }) && isOrdered;
      previous = key;
    }
    if (keyCount > 0) this.#lastKey = previous!.slice();
    if (isOrdered && page.count > 0 && range.low) this.#checkFirstKey(page, range.low);
  }

  /** Checks that the first key equals the parent's key. bbolt accepts a mismatch, but never writes one. */
  #checkFirstKey(page: Page, low: Uint8Array): void {
    const [first, start] = page.isLeaf
      ? [page.key(0), page.keyStart(0)]
      : [page.branchKey(0), page.branchKeyStart(0)];
    if (compareBytes(first, low) <= 0) return;
    const message = `the first key of page ${page.id}, ${readable(first)}, is above the one its parent gives, ${readable(low)}`;
    this.found('bolt.page.ancestor', page, message, start - page.start);
  }

  /** Returns whether the key is in order. */
  #checkKey(
    page: Page,
    start: number,
    { key, index, type, pageId, stack }: PlacedKey,
    { previous, high }: { previous: Uint8Array | undefined; high: Uint8Array | undefined },
  ): boolean {
    const order = previous ? compareBytes(previous, key) : -1;
    const isBelow = !high || compareBytes(key, high) < 0;
    if (isBelow && (order < 0 || (index === 0 && order === 0))) return true;

    const at = start - page.start;
    const before = previous ? readable(previous) : '';
    const what = `key[${index}]=(hex)${readable(key)} on ${type} page(${pageId}) needs to be`;
    if (index === 0 && order > 0) {
      const message = `the first ${what} >= the key in the ancestor (${before}). Stack: ${show(stack)}`;
      this.found('bolt.page.ancestor', page, message, at);
    }
    if (index > 0 && order >= 0) {
      const found = order > 0 ? '<' : '=';
      const message = `${what} > (found ${found}) than previous element (hex)${before}. Stack: ${show(stack)}`;
      this.found('bolt.page.order', page, message, at);
    }
    if (!isBelow) {
      // bbolt prints the previous key here, not the ancestor's key.
      const message = `${what} < than key of the next element in ancestor (hex)${before}. Pages stack: ${show(stack)}`;
      this.found('bolt.page.ancestor', page, message, at);
    }
    return false;
  }
}

/** Returns the page ids from the root page to `page`. */
function stackOf(page: Page, range: KeyBounds): number[] {
  const stack = [page.id];
  for (let { parent } = range; parent; { parent } = parent.range) stack.unshift(parent.branch.id);
  return stack;
}

/** Formats ids like a Go slice. */
const show = (stack: readonly number[]): string => `[${stack.join(' ')}]`;
