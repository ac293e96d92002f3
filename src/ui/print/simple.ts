/** Prints one line per entry, with values separated by a comma and a space. */
import { cellText, type Report } from '../report-entry.ts';

export function printSimple(report: Report): string {
  let text = '';
  for (const entry of report.entries) {
    const cells = entry.filter((item) => item.column !== undefined).map(cellText);
    text += `${cells.join(', ')}\n`;
  }
  return text;
}

/** Prints each value on its own line, after its heading. */
export function printLabeled(report: Report): string {
  const items = report.entries.flat().filter((item) => item.column !== undefined);
  const width = Math.max(...items.map(({ column }) => column!.length));
  return items.map((item) => `${item.column!.padEnd(width)}  ${cellText(item) || 'unknown'}\n`).join('');
}
