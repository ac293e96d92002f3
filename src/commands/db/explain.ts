/** `db page --explain`: annotates every byte of a page, including the contents of rows in etcd's buckets. */
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import { type AnnotatePageOptions, annotatePage, type Note } from '../../format/bolt/annotate.ts';
import type { Page } from '../../format/bolt/page.ts';
import { elementsOf, findOutside, RawPages } from '../../format/bolt/raw-pages.ts';
import type { Context } from '../../context.ts';
import { pageOwnerOf, type PageOwner } from './owner.ts';
import { assertPages, readDatabase, type Reading, type Sink } from './reading.ts';
import { isRevision, meaningsOf } from './row-meaning.ts';
import { isNeeded } from './survey.ts';

export interface ExplainedPage {
  page: Page;
  owner: PageOwner;
  /** Id of the page that the caller requested. It differs from `page.id` if an overflow page was requested. */
  asked: number;
}

export interface ExplainOptions {
  report: FindingSink;
  pageIds: readonly number[];
  /** Called for each page before its notes. */
  onPage: (page: ExplainedPage) => void;
  onNote: Sink<Note>;
}

/**
 * Annotates the bytes of each requested page. A page with a damaged header is still annotated, but without its overflow
 * pages.
 */
export async function explainPages(
  path: string,
  { report, pageIds, onPage, onNote }: ExplainOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async (reading) => {
    const pages = new RawPages(reading.database.source, reading.bolt.live);
    assertPages(reading, pageIds);
    for (const id of pageIds) {
      const found = await openPage(reading, pages, id);
      if (!found) continue;
      onPage({ ...found, asked: id });
      for (const note of annotatePage(found.page, meaningsFor(found))) if (!onNote(note)) return;
    }
  });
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
  const owner = await pageOwnerOf(reading, page);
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
  if (bucketPath?.length === 1) return { meaningOf: meaningsOf(bucketPath[0]!) };
  if (bucketPath && bucketPath.length > 1) return {};
  const [first] = page.isLeaf || page.isBranch ? elementsOf(page) : [];
  if (first && isRevision(first.key)) return { meaningOf: meaningsOf('key') };
  return { meaningIn: meaningsOf };
}
