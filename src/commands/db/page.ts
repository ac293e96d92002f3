/** `db page`: reads pages as stored, whether or not they are in use. */
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import type { Page } from '../../format/bolt/page.ts';
import { findOutside, RawPages } from '../../format/bolt/raw-pages.ts';
import type { Context } from '../../context.ts';
import { nextPage } from './pages.ts';
import { assertPages, readDatabase, type Reading, type Sink } from './reading.ts';
import { isNeeded, type PageKind, type PageSurvey, surveyPages } from './survey.ts';

/** A readable page, or the error and kind of an unreadable one. */
export type ShownPage =
  | { id: number; page: Page }
  | {
      id: number;
      page?: undefined;
      problem: CorruptError;
      kind: PageKind;
      /** For an overflow page, the id of its head page. */
      head: number;
    };

export interface ShowOptions {
  report: FindingSink;
  /** Ids of the pages to show. Defaults to all pages. */
  pageIds?: readonly number[];
  onPage: Sink<ShownPage>;
}

/** Calls `onPage` for each requested page. An unreadable page is reported as damage only if the page is in use. */
export async function showPages(
  path: string,
  { report, pageIds, onPage }: ShowOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async (reading) => {
    const pages = new RawPages(reading.database.source, reading.bolt.live);
    const viewer = new Viewer(reading, pages);
    if (pageIds) {
      assertPages(reading, pageIds);
      for (const id of pageIds) if (!onPage(await viewer.view(id))) return;
      return;
    }
    // Stop at the high-water mark of the active meta page. bbolt always uses meta page 0 here, even if it is stale.
    const end = Math.min(reading.bolt.live.highWaterMark, pages.pagesInFile);
    for (let id = 0; id < end;) {
      const shown = await viewer.view(id);
      if (!onPage(shown)) return;
      id = await viewer.next(shown);
      if (reading.pacer.isDue()) await reading.pacer.yieldIfDue(id, end);
    }
  });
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
