/** `db dump`: reads the raw bytes of pages. */
import type { FindingSink } from '../../../errors.ts';
import { RawPages } from '../../../format/bolt/raw-pages.ts';
import type { Context } from '../../../input/context.ts';
import { assertPages, readDatabase, type Sink } from './reading.ts';

/** One page, excluding its overflow pages. */
export interface Block {
  id: number;
  offset: number;
  bytes: Uint8Array;
}

export interface PageDumpOptions {
  report: FindingSink;
  pageIds: readonly number[];
  onBlock: Sink<Block>;
}

/** Calls `onBlock` for each requested page. Pages beyond the end of the file are reported as damage. */
export async function dumpPages(
  path: string,
  { report, pageIds, onBlock }: PageDumpOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, (reading) => {
    const { source, bolt } = reading.database;
    const pages = new RawPages(source, bolt.live);
    assertPages(reading, pageIds);
    for (const id of pageIds) {
      const offset = id * bolt.live.pageSize;
      if (id >= pages.pagesInFile) {
        const where = { file: source.name, offset, page: id };
        reading.report({
          code: 'bolt.page.bounds',
          severity: 'lossy',
          where,
          message: `page ${id} lies beyond the end of the file`,
        });
      } else if (!onBlock({ id, offset, bytes: pages.block(id) })) return;
    }
  });
}
