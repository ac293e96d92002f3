/** Selects the printer for `--write-out`. Commands call it before they open their input. */
import { UnsupportedError, UsageError } from '../../errors.ts';
import type { CommandCall } from '../command.ts';
import { flagText } from '../flags.ts';
import { writeReport } from '../output.ts';
import { GLOBAL_FLAGS } from '../shared-flags.ts';
import type { Style } from '../style.ts';
import { terminalOf } from '../terminal.ts';
import { printFields } from './fields.ts';
import { printJson, printJsonLines } from './json.ts';
import type { Report } from '../report-entry.ts';
import { printLabeled, printSimple } from './simple.ts';
import { printTable } from './table.ts';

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
  const format = formatOf(call);
  // etcdutl ignores the terminal width.
  const width = call.style.compat ? undefined : terminalOf(call.environment).width;
  return (report) => write(FORMATS[format](report, call.style, width));
}

/** Returns the requested output format. Throws `usage.format` for an unknown format. */
export function formatOf({ flags, style }: Pick<CommandCall, 'flags' | 'style'>): Format {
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
