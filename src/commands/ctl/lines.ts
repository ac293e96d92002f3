/** Builds the output of `ctl` commands that print lines, fields and tables. */
import { encodeString, escapeControls, quote } from '../../base/text/go-text.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { plainText, type ReportEntry, type ReportValue } from '../../ui/report-entry.ts';
import { printSimple } from '../../ui/print/simple.ts';
import { TextTable } from '../../ui/print/table.ts';
import { TOOLS_VERSION } from '../../ui/style.ts';
import type { Views } from './display.ts';

/** The parts of a line that are escaped: all but its indentation and NUL, which is the lowest key and which a terminal ignores. */
// oxlint-disable-next-line no-control-regex
const ESCAPED = /[^\t\0][^\0]*/g;

/** Joins lines, and escapes their control characters. Bytes that `decodeString` preserved are restored. */
export function lines(...texts: readonly (string | readonly string[])[]): Uint8Array {
  return encodeString(
    texts
      .flat()
      .map((text) => `${text.replace(ESCAPED, escapeControls)}\n`)
      .join(''),
  );
}

export const jsonLine = (value: ReportValue): string => `${encodeJson(value)}\n`;

/** Quotes like Go's `%q`. */
export const quoted = (text: string | Uint8Array): string =>
  quote(typeof text === 'string' ? encodeString(text) : text);

/** Formats one `"Name" : value` line for each property. */
export function fieldLines(values: Readonly<Record<string, ReportValue>>): string {
  return Object.entries(values)
    .map(([name, value]) => `"${name}" : ${plainText(value)}\n`)
    .join('');
}

/** Returns the views `simple` and `table` of a list. `columns` maps each heading to its cell. */
export function listViews<T>(
  rows: readonly T[],
  columns: Readonly<Record<string, (row: T) => ReportValue>>,
): Views {
  const rowEntry = (row: T | undefined): ReportEntry =>
    Object.entries(columns).map(([column, cell]) => ({ column, value: row === undefined ? '' : cell(row) }));
  const entries = rows.map(rowEntry);
  return {
    simple: () => printSimple({ entries }),
    table() {
      // The blank entry supplies the headings of an empty list.
      const table = new TextTable([rowEntry(undefined), ...entries], TOOLS_VERSION);
      return table.head() + entries.map((entry) => table.row(entry)).join('') + table.foot();
    },
  };
}
