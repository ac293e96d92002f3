/** Prints annotated bytes (offset, bytes, field, value, meaning), eight per line, within the terminal width. */
import type { Note } from '../../format/bolt/annotate.ts';
import type { Terminal } from '../../ui/terminal.ts';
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

/** A range of bytes and its meaning. */
export interface Annotation {
  /** Position in the file. */
  offset: number;
  /** Size of the range. */
  sizeBytes: number;
  /** The bytes in hex, truncated if the range is long. */
  hex: string;
  /** Name of the field, indented by its depth. */
  field: string;
  /** The decoded value. */
  value: string;
  /** Its meaning in words. */
  meaning: string;
}

export function toAnnotation({ offset, size, bytes, field, value, meaning }: Note): Annotation {
  return { offset, sizeBytes: size, hex: hex(bytes), field, value, meaning };
}
