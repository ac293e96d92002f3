/** Finds the bucket that owns a page. */
import { type BucketPlace, pathOf } from '../../format/bolt/bucket-walk.ts';
import { BoltFile, type Bucket, bucketsIn } from '../../format/bolt/file.ts';
import { FIRST_DATA_PAGE } from '../../format/bolt/layout.ts';
import type { Page } from '../../format/bolt/page.ts';
import { elementsOf } from '../../format/bolt/raw-pages.ts';
import type { Reading } from '../../inspect/pages/reading.ts';
import { type PageKind, surveyPages } from '../../inspect/pages/survey.ts';

export interface PageOwner {
  kind: PageKind;
  /** Bucket names, outermost first. Empty for the root bucket and undefined if no bucket owns the page. */
  bucketPath?: string[];
  /** For a meta page, whether it is the active one. */
  isLive?: boolean;
  /** For an overflow page, the id of its head page. */
  head?: number;
}

/**
 * Returns the owner of a page. It first looks up the page's first key in the buckets, to see if a lookup reaches the
 * page. Only if none does, it walks the whole database.
 */
export async function findPageOwner(reading: Reading, page: Page): Promise<PageOwner> {
  const { live } = reading.bolt;
  if (page.id < FIRST_DATA_PAGE) return { kind: 'meta', isLive: page.id === live.page };
  if (page.id === live.freelist) return { kind: 'freelist' };
  const found = ownerByKey(reading, page);
  if (found) return { kind: page.isLeaf ? 'leaf' : 'branch', bucketPath: found };
  let place: BucketPlace | undefined;
  const survey = await surveyPages(
    { ...reading, report: () => {} },
    {
      onNode(id, at) {
        if (id === page.id) place = at;
      },
    },
  );
  const kind = survey.kindOf(page.id);
  if (kind === 'overflow') return { kind, head: survey.headOf(page.id) };
  return { kind, ...(place ? { bucketPath: pathOf(place) } : {}) };
}

function ownerByKey({ database }: Reading, page: Page): string[] | undefined {
  const [first] = page.isLeaf || page.isBranch ? elementsOf(page) : [];
  if (!first || first.isOutside) return undefined;
  // Use a new BoltFile for each walk, because a BoltFile remembers which pages it has already visited.
  const open = (): BoltFile => new BoltFile(database.source, { report: () => {} });
  const wanted = { page, key: first.key };
  const top = open();
  if (leadsTo(open(), top.root, wanted)) return [];
  const inner = open();
  const leaves = top.leaves(top.root);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
    for (const bucket of bucketsIn(leaf, top.checker))
      if (!bucket.inline && leadsTo(inner, bucket, wanted)) return [bucket.label];
  }
  return undefined;
}

/** Reports whether a search for `key` in the bucket passes through `page`. */
function leadsTo(bolt: BoltFile, bucket: Bucket, { page, key }: { page: Page; key: Uint8Array }): boolean {
  let isOnWay = false;
  const leaves = bolt.leaves(bucket, {
    from: key,
    onBranch({ id }) {
      isOnWay ||= id === page.id;
    },
  });
  return leaves.next()?.id === page.id || isOnWay;
}
