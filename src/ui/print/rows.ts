/** Prints lists whose `simple` format must match another tool. The other formats are our own. */
import { isUtf8 } from 'node:buffer';
import type { CommandCall } from '../command.ts';
import { writeOut, writeBuffered } from '../output.ts';
import { openList } from './list.ts';
import { choosePrinter, formatOf } from './printer.ts';
import type { ReportEntry } from '../report-entry.ts';

/** Chunks of output. Byte chunks are written unchanged. */
export type Parts = Iterable<string | Uint8Array>;

export interface RowForms<T> {
  text(row: T): Parts;
  entry(row: T): ReportEntry;
}

export interface RowPrinter<T> {
  /** Prints a row. Returns false once stdout is closed. */
  add(row: T): boolean;
  /** Ends the output. */
  end(): void;
}

/** Returns a row printer. Throws `usage.format` for an unknown format, so call it before opening the input. */
export function openRows<T>(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  forms: RowForms<T>,
): RowPrinter<T> {
  if (formatOf(call) === 'simple') return { add: (row) => writeParts(forms.text(row)), end: () => {} };
  const list = openList(call);
  return { add: (row) => list.add(forms.entry(row)), end: () => list.end() };
}

/** Returns a printer for a single row. Throws like {@link openRows}. */
export function chooseRowPrinter<T>(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  forms: RowForms<T>,
): (row: T) => void {
  if (formatOf(call) === 'simple') return (row) => void writeParts(forms.text(row));
  const print = choosePrinter(call);
  return (row) => print({ entries: [forms.entry(row)] });
}

/** Writes the chunks. Returns false once stdout is closed. */
function writeParts(parts: Parts): boolean {
  let isRead = true;
  for (const part of parts) {
    if (typeof part === 'string') isRead = writeBuffered(part);
    else if (isUtf8(part)) isRead = writeBuffered(Buffer.from(part).toString('utf8'));
    else {
      writeOut(part);
      isRead = writeBuffered('');
    }
    if (!isRead) return false;
  }
  return isRead;
}
