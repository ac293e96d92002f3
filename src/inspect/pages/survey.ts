/** Classifies every page of a file in one walk over all buckets. Memory use is one byte per page. */
import type { FindingSink } from '../../errors.ts';
import { BucketWalk, type BucketPlace } from '../../format/bolt/bucket-walk.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { checkFreelist } from '../../format/bolt/freelist.ts';
import { checkMetas } from '../../format/bolt/meta.ts';
import { CLAIM } from '../../format/bolt/reachable-pages.ts';
import type { Reading } from './reading.ts';

/**
 * Kinds of pages. A `lost` page is neither in use nor in the freelist. An `unreached` page was not visited by the walk:
 * it may be free, lost, or a descendant of a damaged page. A `missing` page is beyond the end of the file. An
 * `overflow` page continues the nearest preceding page that is not an overflow page.
 */
export const PAGE_KINDS = [
  'meta',
  'branch',
  'leaf',
  'overflow',
  'freelist',
  'free',
  'lost',
  'unreached',
  'damaged',
  'missing',
] as const;
export type PageKind = (typeof PAGE_KINDS)[number];

/** Reports whether a page of this kind needs a valid header. Free, lost and overflow pages do not. */
export function isNeeded(kind: PageKind): boolean {
  return kind !== 'free' && kind !== 'lost' && kind !== 'overflow';
}

/** Consecutive pages of the same kind. */
export interface SurveyedRun {
  first: number;
  count: number;
  kind: PageKind;
}

const KIND_OF_CLAIM: Partial<Record<number, PageKind>> = {
  [CLAIM.meta]: 'meta',
  [CLAIM.branch]: 'branch',
  [CLAIM.leaf]: 'leaf',
  [CLAIM.freelist]: 'freelist',
  [CLAIM.overflow]: 'overflow',
  [CLAIM.free]: 'free',
};

export class PageSurvey {
  readonly pageSize: number;
  /** High-water mark. */
  readonly pageCount: number;
  readonly #bolt: BoltFile;
  /** Number of complete pages in the file. */
  readonly #pagesInFile: number;
  /** Kind assigned to the pages that the walk did not reach. */
  readonly #unclaimed: PageKind;
  readonly #damaged: ReadonlySet<number>;

  constructor(
    bolt: BoltFile,
    options: { isWhole: boolean; contentSize: number; damaged: ReadonlySet<number> },
  ) {
    const { pageSize, highWaterMark, freelist } = bolt.live;
    this.#bolt = bolt;
    this.pageSize = pageSize;
    this.pageCount = highWaterMark;
    this.#pagesInFile = Math.floor(options.contentSize / pageSize);
    this.#unclaimed = !options.isWhole ? 'unreached' : freelist === undefined ? 'free' : 'lost';
    this.#damaged = options.damaged;
  }

  kindOf(id: number): PageKind {
    if (id >= this.#pagesInFile) return 'missing';
    if (this.#damaged.has(id)) return 'damaged';
    return KIND_OF_CLAIM[this.#bolt.claims.of(id)] ?? this.#unclaimed;
  }

  /** Returns the id of the page that the overflow page `id` continues. */
  headOf(id: number): number {
    let head = id;
    while (head > 0 && this.kindOf(head) === 'overflow') head--;
    return head;
  }

  /** Yields runs that cover all pages below the high-water mark. */
  *runs(): Generator<SurveyedRun> {
    const end = Math.min(this.pageCount, this.#pagesInFile);
    let first = 0;
    while (first < end) {
      const kind = this.kindOf(first);
      let next = first + 1;
      while (next < end && this.kindOf(next) === kind) next++;
      yield { first, count: next - first, kind };
      first = next;
    }
    if (end < this.pageCount) yield { first: end, count: this.pageCount - end, kind: 'missing' };
  }
}

/** Maximum number of damaged pages to track. */
const DAMAGED_MAX = 100_000;

export interface PageSurveyOptions {
  /** Called for each branch and leaf page, with its bucket. */
  onNode?: (pageId: number, place: BucketPlace) => void;
}

/** Walks the whole database and classifies its pages. Damage is reported to `report`. */
export async function surveyPages(
  { database, pacer, report }: Reading,
  { onNode }: PageSurveyOptions = {},
): Promise<PageSurvey> {
  const { source, contentSize } = database;
  const damaged = new Set<number>();
  let isWhole = true;
  const sink: FindingSink = (finding) => {
    const { code, where } = finding;
    if (code === 'bolt.page.unreachable') {
      // Report unreachable pages only if the tree is intact. Otherwise they may just be children of a damaged page.
      if (isWhole) report(finding);
      return;
    }
    if (where.offset !== undefined && damaged.size < DAMAGED_MAX)
      damaged.add(Math.floor(where.offset / bolt.live.pageSize));
    report(finding);
  };
  const bolt: BoltFile = new BoltFile(source, { report: sink });
  checkMetas(source, bolt.metas, sink);

  const walk: BucketWalk = new BucketWalk(bolt, {
    onBranch: (branch) => onNode?.(branch.id, walk.place),
  });
  let pagesDone = 0;
  for (let leaf = walk.next(); leaf; leaf = walk.next()) {
    if (!leaf.isInline) onNode?.(leaf.id, walk.place);
    pagesDone += leaf.overflow + 1;
    if (pacer.isDue()) await pacer.yieldIfDue(pagesDone * bolt.live.pageSize, bolt.sizeBytes);
  }
  isWhole = walk.lostPageCount === 0;
  const isListKnown = checkFreelist(bolt);
  return new PageSurvey(bolt, { isWhole: isWhole && isListKnown, contentSize, damaged });
}
