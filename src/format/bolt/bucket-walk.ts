/**
 * Walks all buckets recursively: first a bucket's own leaves, then those of each nested bucket. The leaves of a bucket with
 * nested buckets are read twice, so that only the buckets of one leaf per level are held in memory.
 */
import { PageChecker } from './check.ts';
import { type BoltFile, type Bucket, bucketsIn, type Leaves, type LeavesOptions } from './file.ts';
import { ELEMENT_BUCKET } from './layout.ts';
import type { Page } from './page.ts';

/** A bucket and its position in the walk. */
export interface BucketPlace {
  bucket: Bucket;
  /** The enclosing bucket. Undefined for the root bucket. */
  parent: BucketPlace | undefined;
}

export type BucketWalkOptions = Pick<LeavesOptions, 'onBranch'>;

/** A bucket whose nested buckets are being walked. */
interface Level {
  place: BucketPlace;
  leaves: Leaves;
  /** Stack of unvisited buckets from the leaf that was read last. */
  waiting: Bucket[];
}

export class BucketWalk {
  readonly #file: BoltFile;
  readonly #options: BucketWalkOptions;
  /** Checker for the second pass, which finds nested buckets. The first pass has already reported any damage. */
  readonly #finder: PageChecker;
  readonly #levels: Level[] = [];
  #leaves: Leaves;
  #holdsBuckets = false;
  /** Bucket of the last leaf returned. */
  place: BucketPlace;
  #lostBefore = 0;

  constructor(file: BoltFile, options: BucketWalkOptions = {}) {
    this.#file = file;
    this.#options = options;
    this.#finder = new PageChecker({ file: file.source.name, claims: undefined, report: () => {} });
    this.place = { bucket: file.root, parent: undefined };
    this.#leaves = this.#enter(this.place);
  }

  /** Number of pages skipped so far because of damage. */
  get lostPageCount(): number {
    return this.#lostBefore + this.#leaves.lostPageCount;
  }

  /** Returns the next leaf, or undefined at the end. The leaf is valid until the next call. */
  next(): Page | undefined {
    for (;;) {
      const leaf = this.#leaves.next();
      if (leaf) {
        this.#holdsBuckets ||= hasBucket(leaf);
        return leaf;
      }
      if (this.#holdsBuckets) this.#descend();
      const place = this.#nextPlace();
      if (!place) return undefined;
      this.#lostBefore += this.#leaves.lostPageCount;
      this.place = place;
      this.#leaves = this.#enter(place);
    }
  }

  #enter(place: BucketPlace): Leaves {
    this.#holdsBuckets = false;
    return this.#file.leaves(place.bucket, this.#options);
  }

  #descend(): void {
    this.#holdsBuckets = false;
    const leaves = this.#file.leaves(this.place.bucket, { checker: this.#finder });
    this.#levels.push({ place: this.place, leaves, waiting: [] });
  }

  #nextPlace(): BucketPlace | undefined {
    for (let level = this.#levels.at(-1); level; level = this.#levels.at(-1)) {
      const bucket = level.waiting.pop();
      if (bucket) return { bucket, parent: level.place };
      const leaf = level.leaves.next();
      if (!leaf) {
        this.#levels.pop();
        continue;
      }
      const { checker } = this.#file;
      checker.bucket = level.place.bucket.label;
      level.waiting = bucketsIn(leaf, checker).reverse();
    }
    return undefined;
  }
}

function hasBucket(leaf: Page): boolean {
  for (let i = 0; i < leaf.count; i++) if (leaf.elementFlags(i) === ELEMENT_BUCKET) return true;
  return false;
}

/** Returns the bucket names from the outermost bucket to this one, excluding the root bucket. */
export function pathOf(place: BucketPlace): string[] {
  const path: string[] = [];
  for (let at: BucketPlace | undefined = place; at; at = at.parent)
    if (at.bucket.label !== '' || at.parent) path.unshift(at.bucket.label);
  return path;
}
