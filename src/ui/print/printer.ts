/** Selects the printer for `--write-out`. Commands call it before they open their input. */
import { UnsupportedError, UsageError } from '../../errors.ts';
import type { CommandCall } from '../command.ts';
import { flagText } from '../flags.ts';
import { writeReport } from '../output.ts';
import { GLOBAL_FLAGS } from '../shared-flags.ts';
import type { Style } from '../style.ts';
import { detectTerminal } from '../terminal.ts';
import { printFields } from './fields.ts';
import { encodeJson, printJson, printJsonLines } from './json.ts';
import { fieldText, type Report, type ReportEntry, type ReportValue, toEntry } from '../report-entry.ts';
import { printLabeled, printSimple } from './simple.ts';
import { printTable } from './table.ts';
import { type ReportText, writeVerdicts } from './verdict-colours.ts';

export type Format = (typeof GLOBAL_FLAGS)['write-out']['words'][number];

export type Printer = (report: Report) => void;

const FORMATS: Record<Format, (report: Report, style: Style, width?: number) => string> = {
  simple: (report, style) => (report.isLabeled && !style.compat ? printLabeled : printSimple)(report),
  table: (report, style, width) => printTable(report, style.shapes, width),
  json: printJson,
  fields: printFields,
  jsonl: printJsonLines,
};

/** Returns the printer for the requested format. Throws `usage.format` for an unknown format. */
export function choosePrinter(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  write: (text: string) => void = writeReport,
): Printer {
  const format = chooseFormat(call);
  // etcdutl ignores the terminal width.
  const width = call.style.compat ? undefined : detectTerminal(call.environment).width;
  return (report) => write(FORMATS[format](report, call.style, width));
}

/** The forms of a result besides its JSON. */
export interface ResultText<Result, Call> {
  /** Returns the text of the format `simple`. Without it, that format is made from `entries`. */
  text?(result: Result, call: Call): ReportText;
  /** Returns the rows of `table` and `fields` where those must equal etcdutl's. By default they have the JSON's fields. */
  entries?(result: Result, call: Call): ReportEntry[];
}

/** Prints a result in the requested format. The result is its own JSON. */
export function writeResult<Result, Call extends Pick<CommandCall, 'flags' | 'style' | 'environment'>>(
  call: Call,
  result: Result,
  forms: ResultText<Result, Call>,
): void {
  const format = chooseFormat(call);
  if (format === 'json' || format === 'jsonl') return writeReport(`${encodeJson(result as ReportValue)}\n`);
  if (format === 'simple' && forms.text) return writeVerdicts(call, forms.text(result, call));
  const entries = forms.entries?.(result, call) ?? deriveEntries(result as object, format);
  // The columns are taken from the entries, so a table without any would be a bare frame.
  if (format === 'table' && entries.length === 0 && forms.text)
    return writeVerdicts(call, forms.text(result, call));
  choosePrinter(call)({ entries, isLabeled: true });
}

/** A table has one row for each field that is set, because all of them would not fit side by side. */
function deriveEntries(result: object, format: Format): ReportEntry[] {
  const entry = toEntry(result);
  if (format === 'fields') return [entry];
  return entry.flatMap(({ field = '', value }) => listRows(field, value));
}

/** Returns the rows of a value. An object, or a list with objects, has one for each part, such as `parts.0.name`. */
function listRows(field: string, value: ReportValue): ReportEntry[] {
  if ([value].flat().some((item) => typeof item === 'object' && item !== null))
    return toEntry(value as object).flatMap((part) => listRows(`${field}.${part.field}`, part.value));
  const text = fieldText(field, value);
  const row = [
    { column: 'field', value: field, isLeft: true },
    { column: 'value', value: text, isLeft: true },
  ];
  return text === '' ? [] : [row];
}

/** Returns the requested output format. Throws `usage.format` for an unknown format. */
export function chooseFormat({ flags, style }: { flags: { 'write-out': string }; style: Style }): Format {
  const format = flags['write-out'];
  if (!isFormat(format) || (format === 'jsonl' && style.compat)) throw unknownFormat(format);
  return format;
}

function isFormat(format: string): format is Format {
  return Object.hasOwn(FORMATS, format);
}

function unknownFormat(format: string): UsageError | UnsupportedError {
  const hint = `${flagText('write-out')} takes ${GLOBAL_FLAGS['write-out'].words.join(', ')}`;
  if (format === 'protobuf') {
    return new UnsupportedError('usage.format', 'protobuf not supported as output format', { hint });
  }
  return new UsageError('usage.format', 'unsupported output format', { hint });
}
