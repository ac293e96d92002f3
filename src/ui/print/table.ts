/**
 * Prints tables as etcdutl does, with centred uppercase headings and right-aligned cells. Borders are ASCII up to 3.6
 * (tablewriter v0.0.5) and box-drawing characters from 3.7 (tablewriter v1.1). Cells never wrap; the widest are
 * truncated to fit the terminal.
 */
import { escapeControls } from '../../base/text/go-text.ts';
import type { SupportedVersion } from '../../store/versions.ts';
import { cellText, type ReportEntry, type Report } from '../report-entry.ts';

/** Whether etcdutl draws box borders instead of ASCII ones. */
const HAS_BOX_BORDERS: Record<SupportedVersion, boolean> = { '3.5': false, '3.6': false, '3.7': true };

interface Borders {
  top: readonly [left: string, middle: string, right: string];
  middle: readonly [left: string, middle: string, right: string];
  bottom: readonly [left: string, middle: string, right: string];
  across: string;
  down: string;
}

const ASCII: Borders = {
  top: ['+', '+', '+'],
  middle: ['+', '+', '+'],
  bottom: ['+', '+', '+'],
  across: '-',
  down: '|',
};

const BOX: Borders = {
  top: ['┌', '┬', '┐'],
  middle: ['├', '┼', '┤'],
  bottom: ['└', '┴', '┘'],
  across: '─',
  down: '│',
};

/** Width of the padding and border of a cell. */
const CELL_MARGIN = 3;
/** Minimum width of a truncated cell. */
const CELL_MIN = 8;
const CUT = '…';

/** Layout of a streamed table. The first entries determine the column widths, which later entries reuse. */
export interface TableLayout {
  head(): string;
  row(entry: ReportEntry): string;
  foot(): string;
}

export class TextTable implements TableLayout {
  readonly #borders: Borders;
  readonly #headings: string[];
  readonly #widths: number[];

  /**
   * Computes the column widths from the entries in `first`, which must contain every column. `width` is the terminal
   * width.
   */
  constructor(first: readonly ReportEntry[], shapes: SupportedVersion, width?: number) {
    this.#borders = HAS_BOX_BORDERS[shapes] ? BOX : ASCII;
    const { headings, widths } = measure(first, width);
    this.#headings = headings;
    this.#widths = widths;
  }

  head(): string {
    const headings = this.#headings.map((heading, column) => {
      const width = this.#widths[column]!;
      return centre(cut(heading, width), width);
    });
    return `${this.#rule('top')}${this.#line(headings)}${this.#rule('middle')}`;
  }

  row(entry: ReportEntry): string {
    const items = entry.filter((item) => item.column !== undefined);
    const cells = tableCells(items).map((cell, column) => {
      const width = this.#widths[column]!;
      const text = cut(cell, width);
      return items[column]!.isLeft ? text + padStart('', width - displayWidth(text)) : padStart(text, width);
    });
    return this.#line(cells);
  }

  foot(): string {
    return this.#rule('bottom');
  }

  #rule(place: 'top' | 'middle' | 'bottom'): string {
    const [left, middle, right] = this.#borders[place];
    return `${left}${this.#widths.map((width) => this.#borders.across.repeat(width + 2)).join(middle)}${right}\n`;
  }

  #line(cells: readonly string[]): string {
    const { down } = this.#borders;
    return `${down}${cells.map((cell) => ` ${cell} `).join(down)}${down}\n`;
  }
}

/** Formats a report as a table. All entries must have the same columns. */
export function printTable(report: Report, shapes: SupportedVersion, width?: number): string {
  const table = new TextTable(report.entries, shapes, width);
  return `${table.head()}${report.entries.map((entry) => table.row(entry)).join('')}${table.foot()}`;
}

/** Returns the headings and column widths. `width` limits the total width. */
export function measure(
  first: readonly ReportEntry[],
  width: number | undefined,
): { headings: string[]; widths: number[] } {
  const columns = (first[0] ?? []).filter((item) => item.column !== undefined);
  const headings = columns.map((item) => escapeControls(item.column!.toUpperCase()));
  const rows = first.map(tableCells);
  const widths = headings.map((heading, column) =>
    rows.reduce((most, row) => Math.max(most, displayWidth(row[column] ?? '')), displayWidth(heading)),
  );
  if (width !== undefined) narrow(widths, width);
  return { headings, widths };
}

export const tableCells = (entry: ReportEntry): string[] =>
  entry.filter((item) => item.column !== undefined).map((item) => escapeControls(cellText(item)));

/** Shrinks the widest columns until the table fits. */
function narrow(widths: number[], width: number): void {
  let excess = widths.reduce((sum, each) => sum + each + CELL_MARGIN, 1) - width;
  while (excess > 0) {
    const widest = Math.max(...widths);
    if (widest <= CELL_MIN) return;
    const next = Math.max(CELL_MIN, ...widths.filter((each) => each < widest));
    const column = widths.indexOf(widest);
    const less = Math.max(1, Math.min(excess, widest - next));
    widths[column]! -= less;
    excess -= less;
  }
}

/** Shortens `text` to `width` by removing its middle, because similar texts usually differ at the start or the end. */
export function cut(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  const characters = Array.from(new Intl.Segmenter().segment(text), ({ segment }) => segment);
  let [start, end] = [Math.ceil(characters.length / 2), Math.ceil(characters.length / 2)];
  const shown = (): string => `${characters.slice(0, start).join('')}${CUT}${characters.slice(end).join('')}`;
  while (displayWidth(shown()) > width && (start > 0 || end < characters.length)) {
    if (start >= characters.length - end) start--;
    else end++;
  }
  return shown();
}

export function padStart(text: string, width: number): string {
  return ' '.repeat(Math.max(0, width - displayWidth(text))) + text;
}

/** Centres the text. If the padding cannot be split evenly, the extra space goes on the right. */
function centre(text: string, width: number): string {
  const gap = width - displayWidth(text);
  const left = Math.floor(gap / 2);
  return ' '.repeat(left) + text + ' '.repeat(gap - left);
}

const PLAIN = /^[\x20-\x7e]*$/;
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f300}-\u{1faff}\u{20000}-\u{3fffd}]/u;

/** Returns the width in terminal columns: two for East Asian characters, none for combining marks. */
export function displayWidth(text: string): number {
  if (PLAIN.test(text)) return text.length;
  let width = 0;
  for (const character of text) {
    if (/\p{Mn}|\p{Me}|\p{Cf}/u.test(character)) continue;
    width += WIDE.test(character) ? 2 : 1;
  }
  return width;
}
