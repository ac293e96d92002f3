/** Prints annotated bytes (offset, bytes, field, value, meaning), eight per line, within the terminal width. */
import type { Note } from '../../format/bolt/annotate.ts';
import type { Terminal } from '../../ui/terminal.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { displayWidth } from '../../ui/print/table.ts';

const BYTES_PER_LINE = 8;
const BYTES_WIDTH = 3 * BYTES_PER_LINE;
/** Column widths for field names and short values. */
const WIDTHS = { field: 18, value: 5 };

const hex = (bytes: Uint8Array): string =>
  Buffer.from(bytes)
    .toString('hex')
    .replaceAll(/..(?!$)/g, '$& ');
const offsetText = (offset: number): string => offset.toString(16).padStart(8, '0');

export function noteText(note: Note, terminal: Terminal): string {
  const { offset, size, bytes, field, value, meaning } = note;
  const isPair = value !== '' && meaning !== '';
  const shown = isPair ? `${value.padEnd(WIDTHS.value)}  ${meaning}` : value + meaning;
  const start = `${offsetText(offset)}  `;
  const column = `${hex(bytes.subarray(0, BYTES_PER_LINE)).padEnd(BYTES_WIDTH)} ${field.padEnd(WIDTHS.field)}  `;
  const room = (terminal.width ?? Infinity) - start.length - column.length;
  const dim = (part: string): string => terminal.paint('dim', part);
  let text = `${dim(start)}${column}${shortened(shown, room)}`.trimEnd();
  for (let at = BYTES_PER_LINE; at < bytes.length; at += BYTES_PER_LINE)
    text += `\n${dim(offsetText(offset + at))}  ${hex(bytes.subarray(at, at + BYTES_PER_LINE))}`;
  const rest = size - bytes.length;
  if (rest > 0) text += `\n${dim(offsetText(offset + bytes.length))}  … ${rest} more bytes`;
  return `${text}\n`;
}

function shortened(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let end = text.length;
  while (end > 0 && displayWidth(text.slice(0, end)) >= width) end--;
  return `${text.slice(0, end)}…`;
}

export function noteEntry({ offset, size, bytes, field, value, meaning }: Note): ReportEntry {
  return [
    { json: 'offset', field: 'Offset', column: 'offset', value: offset },
    { json: 'size', field: 'Size', column: 'size', value: size },
    { json: 'bytes', field: 'Bytes', column: 'bytes', value: hex(bytes) },
    { json: 'field', field: 'Field', column: 'field', value: field },
    { json: 'value', field: 'Value', column: 'value', value },
    { json: 'meaning', field: 'Meaning', column: 'meaning', value: meaning },
  ];
}
