/** `db pages`: lists every page with its header fields and its actual use. */
import { pageTypeName } from '../../format/bolt/layout.ts';
import { RawPages } from '../../format/bolt/raw-pages.ts';
import type { Context } from '../../context.ts';
import type { WithItems } from '../../ui/operation.ts';
import { readDatabase } from '../../inspect/pages/reading.ts';
import { type PageKind, type PageSurvey, surveyPages } from '../../inspect/pages/survey.ts';
import type { DbOptions } from './options.ts';

/** The header of a page, and its use. */
export interface DbPagesItem {
  /** Id of the page. */
  page: number;
  /** Type in the header. A free page still has the type from its last use. */
  type: string;
  /** The actual use of the page. */
  kind: PageKind;
  /** Number of elements in the header. */
  elementCount: number;
  /** Number of overflow pages in the header. */
  overflowCount: number;
}

export async function dbPages(
  path: string,
  { onFinding: report, onItem }: WithItems<DbOptions, DbPagesItem>,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async (reading) => {
    const { source, bolt } = reading.database;
    const survey = await surveyPages(reading);
    const pages = new RawPages(source, bolt.live);
    const end = Math.min(survey.pageCount, pages.pagesInFile);
    for (let id = 0; id < end;) {
      const { flags, count, overflow } = pages.header(id);
      const kind = survey.kindOf(id);
      const item = {
        page: id,
        type: pageTypeName(flags),
        kind,
        elementCount: count,
        overflowCount: overflow,
      };
      if (!(await onItem(item))) return;
      id = kind === 'free' ? id + 1 : nextPage(survey, id, overflow);
      if (reading.pacer.isDue()) await reading.pacer.yieldIfDue(id, end, 'pages');
    }
  });
}

/**
 * Returns the id of the first page after page `id` and its overflow pages. The `overflow` count from the header may be
 * wrong, so a following page is skipped only if the survey confirms it as an overflow page. If page `id` is unused, a
 * following page is instead skipped only if the survey gives it the same kind.
 */
export function nextPage(survey: PageSurvey, id: number, overflow: number): number {
  const kind = survey.kindOf(id);
  const expected = kind === 'free' || kind === 'lost' || kind === 'unreached' ? kind : 'overflow';
  let next = id + 1;
  while (next <= id + overflow && survey.kindOf(next) === expected) next++;
  return next;
}
