/** `db page-item`: reads one element of a leaf page. */
import { CorruptError, type FindingSink, ToolError } from '../../../errors.ts';
import { ELEMENT_SIZE, HEADER_SIZE, pageTypeName } from '../../../format/bolt/layout.ts';
import { elementOf, type RawElement, RawPages } from '../../../format/bolt/raw-pages.ts';
import type { Context } from '../../../input/context.ts';
import { assertPages, readDatabase } from './reading.ts';

export interface ItemOptions {
  report: FindingSink;
  pageId: number;
  index: number;
}

/** Returns the element. Throws `bolt.not-found` if it does not exist and `CorruptError` if it is damaged. */
export async function pageItem(
  path: string,
  { report, pageId, index }: ItemOptions,
  context: Context,
): Promise<RawElement> {
  return readDatabase(path, { report }, context, (reading) => {
    assertPages(reading, [pageId]);
    const page = new RawPages(reading.database.source, reading.bolt.live).read(pageId);
    const where = { file: reading.bolt.source.name, page: pageId };
    if (!page.isLeaf) {
      const message = `page ${pageId} is a ${pageTypeName(page.flags)} page, and only leaf pages have items`;
      throw new ToolError('bolt.not-found', message, { where });
    }
    if (index >= page.count) {
      const message = `page ${pageId} has no item ${index}: it has ${page.count}, counted from 0`;
      throw new ToolError('bolt.not-found', message, { where });
    }
    const isInside = HEADER_SIZE + ELEMENT_SIZE * (index + 1) <= page.size;
    const element = isInside ? elementOf(page, index) : undefined;
    if (element && !element.isOutside) return element;
    throw new CorruptError('bolt.page.element', `item ${index} of page ${pageId} lies outside the page`, {
      where,
    });
  });
}
