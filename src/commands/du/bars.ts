/** Prints named rows of numbers. On a terminal, adds a bar to each row and drops columns that do not fit. */
import { cut, displayWidth, padStart } from '../../ui/print/table.ts';

export interface BarRow {
  /** One cell per heading. */
  cells: readonly string[];
  name: string;
  /** Value of the bar. Bars are scaled to the largest value. */
  size: number;
}

const GAP = '  ';
const NAME_MAX = 36;
const BAR_MIN = 8;
const BAR_MAX = 32;
const BAR = '█';

/**
 * Formats the rows. The first row holds the headings. If `width` is undefined, cells are not truncated and no bars are
 * drawn.
 */
export function printBars(rows: readonly BarRow[], width?: number): string {
  const nameMax = width === undefined ? Infinity : NAME_MAX;
  const nameWidth = Math.min(nameMax, Math.max(...rows.map(({ name }) => displayWidth(name))));
  const widths = rows[0]!.cells.map((_, column) =>
    Math.max(...rows.map(({ cells }) => displayWidth(cells[column]!))),
  );
  const barWidth = width === undefined ? 0 : makeRoom(widths, width - nameWidth - 2 * GAP.length);
  const largest = Math.max(1, ...rows.map(({ size }) => size));
  return rows
    .map(({ cells, name, size }) => {
      const numbers = widths.map((each, column) => GAP + padStart(cells[column]!, each)).join('');
      const shown = cut(name, nameWidth);
      const bar = BAR.repeat(Math.round((size / largest) * barWidth));
      const space = bar === '' ? '' : ' '.repeat(nameWidth - displayWidth(shown)) + GAP;
      return `${numbers}${GAP}${shown}${space}${bar}\n`;
    })
    .join('');
}

/** Drops trailing columns to make room for the bars, and returns the bar width. */
function makeRoom(widths: number[], width: number): number {
  const room = (): number => width - widths.reduce((sum, each) => sum + GAP.length + each, 0);
  while (widths.length > 1 && room() < BAR_MIN) widths.pop();
  return Math.max(0, Math.min(BAR_MAX, room()));
}
