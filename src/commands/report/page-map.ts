/** The map of the pages, and its grouping into a bounded number of cells. */
import { PAGE_KINDS, type PageKind, type PageSurvey, type SurveyedRun } from '../../inspect/pages/survey.ts';

export interface PageMap {
  pageSize: number;
  /** High-water mark. */
  pageCount: number;
  /** Page count for each kind that occurs, in the order of {@link PAGE_KINDS}. */
  counts: ReadonlyMap<PageKind, number>;
  runs(): Iterable<SurveyedRun>;
}

export function mapPages(survey: PageSurvey): PageMap {
  const found = new Map<PageKind, number>();
  for (const { kind, count } of survey.runs()) found.set(kind, (found.get(kind) ?? 0) + count);
  const counts = new Map(PAGE_KINDS.flatMap((kind) => (found.has(kind) ? [[kind, found.get(kind)!]] : [])));
  return { pageSize: survey.pageSize, pageCount: survey.pageCount, counts, runs: () => survey.runs() };
}

/** Kind of a cell. A `mixed` cell has more free pages than used ones. */
export type Cell = PageKind | 'mixed';

export interface Grid {
  pagesPerCell: number;
  cells: Cell[];
}

/** Page kinds that indicate a problem. A cell is shown as one of these kinds if any of its pages has that kind. */
export const ALARMING: readonly PageKind[] = ['damaged', 'missing', 'lost', 'unreached'];

/** Returns a grid of at most `limit` cells. The number of pages per cell is a power of two. */
export function layOutGrid(map: PageMap, limit: number): Grid {
  let pagesPerCell = 1;
  while (Math.ceil(map.pageCount / pagesPerCell) > limit) pagesPerCell *= 2;
  const cells: Cell[] = [];
  let counts = new Map<PageKind, number>();
  let left = pagesPerCell;
  const close = (): void => {
    cells.push(chooseCell(counts));
    counts = new Map();
    left = pagesPerCell;
  };
  for (const { kind, count } of map.runs()) {
    for (let rest = count; rest > 0;) {
      const taken = Math.min(rest, left);
      counts.set(kind, (counts.get(kind) ?? 0) + taken);
      rest -= taken;
      left -= taken;
      if (left === 0) close();
    }
  }
  if (counts.size > 0) close();
  return { pagesPerCell, cells };
}

function chooseCell(counts: ReadonlyMap<PageKind, number>): Cell {
  const alarm = ALARMING.find((kind) => counts.has(kind));
  if (alarm) return alarm;
  const free = counts.get('free') ?? 0;
  const used = [...counts].filter(([kind]) => kind !== 'free');
  if (used.length === 0) return 'free';
  const usedCount = used.reduce((sum, [, count]) => sum + count, 0);
  if (free > usedCount) return 'mixed';
  return used.reduce((most, each) => (each[1] > most[1] ? each : most))[0];
}
