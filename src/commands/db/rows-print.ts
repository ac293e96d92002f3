/** Prints lists whose `simple` format must match another tool. The other formats are our own. */
import type { CommandCall } from '../../ui/command.ts';
import type { ItemPrinter } from '../../ui/operation.ts';
import { writeBuffered } from '../../ui/output.ts';
import { openList } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { type ReportEntry, toEntry } from '../../ui/report-entry.ts';
import type { Parts } from './byte-format.ts';

interface RowForms<Row> {
  text(row: Row): Parts;
  /** Returns the JSON of a row. */
  item(row: Row): object;
  /** Returns the rows of a table, each with its cells by heading. Defaults to one row with the fields of the JSON. */
  cells?(row: Row): ReadonlyArray<object>;
}

/** Returns a row printer. Throws `usage.format` for an unknown format, so call it before opening the input. */
export function openRows<Row>(call: CommandCall, forms: RowForms<Row>): ItemPrinter<Row> {
  const format = chooseFormat(call);
  if (format === 'simple') return { add: (row) => writeParts(forms.text(row)), end: () => {} };
  const list = openList(call);
  const toEntries = (row: Row): ReportEntry[] =>
    format.startsWith('json') || !forms.cells
      ? [withColumns(forms.item(row))]
      : forms.cells(row).map(withColumns);
  return { add: (row) => toEntries(row).every((entry) => list.add(entry)), end: () => list.end() };
}

function withColumns(cells: object): ReportEntry {
  return toEntry(cells).map(({ field = '', value }) => ({
    json: field,
    field,
    column: field.replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`),
    value,
    ...(value === null && { cell: '' }),
  }));
}

/** Writes the chunks. Returns false once stdout is closed. */
function writeParts(parts: Parts): boolean {
  for (const part of parts) if (!writeBuffered(part)) return false;
  return true;
}
