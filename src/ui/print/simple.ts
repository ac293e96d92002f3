/** Prints one line per entry, with values separated by a comma and a space. */
import { escapeControls } from '../../base/text/go-text.ts';
import { cellText, type Report } from '../report-entry.ts';
import { tableCells } from './table.ts';

export function printSimple(report: Report): string {
  return report.entries.map((entry) => `${tableCells(entry).join(', ')}\n`).join('');
}

/** Prints each value on its own line, after its heading. */
export function printLabeled(report: Report): string {
  const items = report.entries.flat().filter((item) => item.column !== undefined);
  const width = Math.max(...items.map(({ column }) => column!.length));
  return items
    .map((item) => `${item.column!.padEnd(width)}  ${escapeControls(cellText(item)) || 'unknown'}\n`)
    .join('');
}
