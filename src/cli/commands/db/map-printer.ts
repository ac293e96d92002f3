/** Draws a map of the database's pages as letters that fit the terminal width. A legend accounts for every page. */
import { humanizeBytes } from '../../../bytes/text/humanize.ts';
import { type Cell, gridOf, type PageMap } from '../../../ops/inspect/db/map-cells.ts';
import type { SurveyedRun } from '../../../ops/inspect/db/survey.ts';
import type { ReportEntry } from '../../print/report.ts';
import type { Colour, Terminal } from '../../terminal.ts';

type Paint = (colour: Colour, text: string) => string;

const ROWS_MAX = 32;
const COLUMNS_MAX = 128;
const COLUMNS_DEFAULT = 64;
const LABEL_GAP = 2;

const LOOKS: Readonly<Record<Cell, { letter: string; colour: Colour }>> = {
  meta: { letter: 'M', colour: 'yellow' },
  branch: { letter: 'B', colour: 'cyan' },
  leaf: { letter: 'L', colour: 'green' },
  overflow: { letter: 'o', colour: 'green' },
  freelist: { letter: 'F', colour: 'yellow' },
  free: { letter: '.', colour: 'dim' },
  mixed: { letter: ':', colour: 'dim' },
  lost: { letter: '?', colour: 'red' },
  unreached: { letter: '~', colour: 'red' },
  damaged: { letter: 'X', colour: 'red' },
  missing: { letter: '-', colour: 'red' },
};

const MEANINGS: Partial<Record<Cell, string>> = {
  lost: 'neither in use nor free',
  unreached: 'free, lost, or behind a damaged page',
  missing: 'beyond the end of the file',
  mixed: 'more free pages than others',
};

export function mapText(map: PageMap, terminal: Terminal): string {
  const { width } = terminal;
  const paint: Paint = (colour, text) => terminal.paint(colour, text);
  const labelWidth = String(map.pageCount).length;
  const columns = columnsFor((width ?? Infinity) - labelWidth - LABEL_GAP, width === undefined);
  const { pagesPerCell, cells } = gridOf(map, columns * ROWS_MAX);
  let text = `${map.pageCount} pages of ${map.pageSize} bytes`;
  text += pagesPerCell === 1 ? '\n\n' : `, ${pagesPerCell} in each cell\n\n`;
  for (let start = 0; start < cells.length; start += columns) {
    const label = String(start * pagesPerCell).padStart(labelWidth);
    text += `${paint('dim', label)}${' '.repeat(LABEL_GAP)}`;
    text += `${letters(cells.slice(start, start + columns), paint)}\n`;
  }
  return `${text}\n${legend(map, cells, terminal)}`;
}

/** Returns the number of columns of the map. It is a power of two, so that each row starts at a round page id. */
function columnsFor(room: number, isDefault: boolean): number {
  let columns = isDefault ? COLUMNS_DEFAULT : COLUMNS_MAX;
  while (columns > room && columns > 1) columns /= 2;
  return columns;
}

/** Formats a row of cells, with one colour sequence per run of the same kind. */
function letters(cells: readonly Cell[], paint: Paint): string {
  let text = '';
  for (let start = 0; start < cells.length;) {
    const cell = cells[start]!;
    let end = start + 1;
    while (cells[end] === cell) end++;
    text += paint(LOOKS[cell].colour, LOOKS[cell].letter.repeat(end - start));
    start = end;
  }
  return text;
}

function legend(map: PageMap, cells: readonly Cell[], terminal: Terminal): string {
  const { counts, pageSize, pageCount } = map;
  const countWidth = String(pageCount).length;
  const line = (cell: Cell, count = '', size = '', share = ''): string => {
    const { colour, letter } = LOOKS[cell];
    const numbers = [count.padStart(countWidth), size.padStart(7), share.padStart(7)];
    const text = [cell.padEnd(9), ...numbers].join('  ');
    const meant = `${text}  ${MEANINGS[cell] ?? ''}`.trimEnd();
    const isFitting = meant.length + 2 <= (terminal.width ?? Infinity);
    return `${terminal.paint(colour, letter)} ${isFitting ? meant : text.trimEnd()}\n`;
  };
  let text = '';
  for (const [kind, count] of counts) {
    const share = `${((100 * count) / pageCount).toFixed(1)} %`;
    text += line(kind, String(count), humanizeBytes(count * pageSize), share);
  }
  return cells.includes('mixed') ? text + line('mixed') : text;
}

export function runEntry({ first, count, kind }: SurveyedRun): ReportEntry {
  return [
    { json: 'first', field: 'First', column: 'first', value: first },
    { json: 'count', field: 'Count', column: 'count', value: count },
    { json: 'kind', field: 'Kind', column: 'kind', value: kind },
  ];
}
