/** `db page`: reads pages as stored, whether or not they are in use. */
import { CorruptError, findingOf, UsageError } from '../../errors.ts';
import type { Page } from '../../format/bolt/page.ts';
import { findOutside, RawPages } from '../../format/bolt/raw-pages.ts';
import type { Context } from '../../context.ts';
import { flagText } from '../../ui/flags.ts';
import type { WithItems } from '../../ui/operation.ts';
import type { ByteFormat } from './byte-format.ts';
import { type ExplainedPage, explainPage } from './explain.ts';
import type { DbOptions } from './options.ts';
import { nextPage } from './pages.ts';
import { assertPages, readDatabase, type Reading } from '../../inspect/pages/reading.ts';
import { isNeeded, type PageKind, type PageSurvey, surveyPages } from '../../inspect/pages/survey.ts';

/** A readable page, or the error and kind of an unreadable one. */
export type ShownPage =
  | { id: number; page: Page; explained?: ExplainedPage }
  | {
      id: number;
      page?: undefined;
      explained?: undefined;
      problem: CorruptError;
      kind: PageKind;
      /** For an overflow page, the id of its head page. */
      head: number;
    };

/** The options of `dbPage`. */
export interface DbPageOptions extends DbOptions {
  /** Annotates every byte of the pages. It cannot be combined with `all`. */
  explain?: boolean | undefined;
  /** Format of the values of leaf pages. Defaults to `auto`: text, or hex if they are not printable. */
  formatValue?: ByteFormat | undefined;
}

/** Passes on each requested page. An unreadable page is reported as damage only if the page is in use. */
export async function showPages(
  path: string,
  selected: string | readonly string[],
  { explain, onFinding: report, onItem }: WithItems<DbPageOptions, ShownPage>,
  context: Context,
): Promise<void> {
  const pageIds = selected === 'all' ? undefined : [selected].flat().map(readPageId);
  if (explain && !pageIds)
    throw new UsageError('usage', `${flagText('explain')} cannot be combined with ${flagText('all')}`);
  await readDatabase(path, { report }, context, async (reading) => {
    const pages = new RawPages(reading.database.source, reading.bolt.live);
    const viewer = new Viewer(reading, pages);
    if (pageIds) {
      assertPages(reading, pageIds);
      for (const id of pageIds) {
        const shown = await (explain ? viewer.explain(id) : viewer.view(id));
        if (shown && !(await onItem(shown))) return;
      }
      return;
    }
    // Stop at the high-water mark of the active meta page. bbolt always uses meta page 0 here, even if it is stale.
    const end = Math.min(reading.bolt.live.highWaterMark, pages.pagesInFile);
    for (let id = 0; id < end;) {
      const shown = await viewer.view(id);
      if (!(await onItem(shown))) return;
      id = await viewer.next(shown);
      if (reading.pacer.isDue()) await reading.pacer.yieldIfDue(id, end, 'pages');
    }
  });
}

function readPageId(text: string): number {
  const id = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(id)) return id;
  throw new UsageError('usage', `${JSON.stringify(text)} is not the number of a page`);
}

class Viewer {
  readonly #reading: Reading;
  readonly #pages: RawPages;
  /** Page survey, computed lazily because it walks the whole database. */
  #survey: PageSurvey | undefined;

  constructor(reading: Reading, pages: RawPages) {
    this.#reading = reading;
    this.#pages = pages;
  }

  async explain(id: number): Promise<ShownPage | undefined> {
    const explained = await explainPage(this.#reading, this.#pages, id);
    return explained && { id: explained.page.id, page: explained.page, explained };
  }

  async view(id: number): Promise<ShownPage> {
    try {
      const page = this.#pages.read(id);
      const outside = findOutside(page, this.#reading.bolt.source.name);
      if (outside && isNeeded((await this.#surveyed()).kindOf(id))) this.#reading.report(outside);
      return { id, page };
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      const survey = await this.#surveyed();
      const kind = survey.kindOf(id);
      if (isNeeded(kind)) this.#reading.report(findingOf(error));
      return { id, problem: error, kind, head: survey.headOf(id) };
    }
  }

  /**
   * Returns the id of the next page to show. The overflow count is checked against the survey, because the former
   * overflow pages of a free page may have been reused.
   */
  async next({ id, page }: ShownPage): Promise<number> {
    if (!page || page.overflow === 0) return id + 1;
    return nextPage(await this.#surveyed(), id, page.overflow);
  }

  async #surveyed(): Promise<PageSurvey> {
    this.#survey ??= await surveyPages({ ...this.#reading, report: () => {} });
    return this.#survey;
  }
}
