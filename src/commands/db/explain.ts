/** `db page --explain`: annotates every byte of a page, including the contents of rows in etcd's buckets. */
import { CorruptError, findingOf } from '../../errors.ts';
import { type AnnotatePageOptions, annotatePage, type Note } from '../../format/bolt/annotate.ts';
import type { Page } from '../../format/bolt/page.ts';
import { elementsOf, findOutside, type RawPages } from '../../format/bolt/raw-pages.ts';
import { findPageOwner, type PageOwner } from './owner.ts';
import type { Reading } from '../../inspect/pages/reading.ts';
import { isRevision, bucketMeanings } from './row-meaning.ts';
import { isNeeded } from '../../inspect/pages/survey.ts';

export interface ExplainedPage {
  page: Page;
  owner: PageOwner;
  /** Id of the page that the caller requested. It differs from `page.id` if an overflow page was requested. */
  asked: number;
  notes: Iterable<Note>;
}

/**
 * Annotates the bytes of a page. A page with a damaged header is still annotated, but without its overflow pages.
 * Returns undefined for a page beyond the end of the file.
 */
export async function explainPage(
  reading: Reading,
  pages: RawPages,
  id: number,
): Promise<ExplainedPage | undefined> {
  const found = await openPage(reading, pages, id);
  return found && { ...found, asked: id, notes: annotatePage(found.page, meaningsFor(found)) };
}

/** Reads a page even if its header is damaged. Returns undefined for a page beyond the end of the file. */
async function openPage(
  reading: Reading,
  pages: RawPages,
  id: number,
): Promise<{ page: Page; owner: PageOwner } | undefined> {
  let page: Page;
  let damage: CorruptError | undefined;
  try {
    page = pages.read(id);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    damage = error;
    if (id >= pages.pagesInFile) {
      reading.report(findingOf(damage));
      return undefined;
    }
    page = pages.readAlone(id);
  }
  const owner = await findPageOwner(reading, page);
  if (owner.head !== undefined) return openPage(reading, pages, owner.head);
  const finding = damage ? findingOf(damage) : findOutside(page, reading.bolt.source.name);
  if (finding && isNeeded(owner.kind)) reading.report(finding);
  return { page, owner };
}

/**
 * Selects the row decoder for a page. Rows of nested buckets are not decoded, because etcd uses only top-level buckets.
 * A free page has no known bucket, so it is decoded as bucket `key` if its first key looks like a revision.
 */
function meaningsFor({ page, owner }: { page: Page; owner: PageOwner }): AnnotatePageOptions {
  const { bucketPath } = owner;
  if (bucketPath?.length === 1) return { meaningOf: bucketMeanings(bucketPath[0]!) };
  if (bucketPath && bucketPath.length > 1) return {};
  const [first] = page.isLeaf || page.isBranch ? elementsOf(page) : [];
  if (first && isRevision(first.key)) return { meaningOf: bucketMeanings('key') };
  return { meaningIn: bucketMeanings };
}
