/** Prints tables as kubectl does: uppercase headings, left-aligned cells and no borders. */
import type { ReportEntry } from '../report-entry.ts';
import { tableCells, cut, displayWidth, type TableLayout, measure } from './table.ts';

const GAP = '   ';

export class Columns implements TableLayout {
  readonly #headings: readonly string[];
  readonly #widths: readonly number[];
  /** Whether cells are truncated to their column width. */
  readonly #isFitted: boolean;

  /**
   * Computes the column widths from the entries in `first`, which must contain every column. `width` is the terminal
   * width.
   */
  constructor(first: readonly ReportEntry[], width?: number) {
    const { headings, widths } = measure(first, width);
    this.#headings = headings;
    this.#widths = widths;
    this.#isFitted = width !== undefined;
  }

  head(): string {
    return this.#line(this.#headings);
  }

  row(entry: ReportEntry): string {
    return this.#line(tableCells(entry));
  }

  foot(): string {
    return '';
  }

  #line(cells: readonly string[]): string {
    const padded = cells.map((cell, column) => {
      const width = this.#widths[column]!;
      const text = this.#isFitted ? cut(cell, width) : cell;
      return text + ' '.repeat(Math.max(0, width - displayWidth(text)));
    });
    return `${padded.join(GAP).trimEnd()}\n`;
  }
}
