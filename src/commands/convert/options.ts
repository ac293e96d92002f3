/** The options of `convert`, and its library function. */
import type { Context } from '../../context.ts';
import type { ConvertReport } from './convert.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry, sizeItem } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const CONVERT_FLAGS = {
  to: { kind: 'choice', words: ['bolt', 'level'], text: 'Convert to this storage engine', isRequired: true },
  output: { ...SHARED_FLAGS.output, isRequired: true },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** The options of {@link convert}. */
export type ConvertOptions = OptionsOf<typeof CONVERT_FLAGS>;

/** Copies a database or a stopped member to the other storage engine. Sizes are in bytes. Throws `restore.target-exists` and `CorruptError`. */
export function convert(input: string, options: ConvertOptions): Promise<ConvertResult> {
  return callFunction({ flags: CONVERT_FLAGS, inputs: [input], options }, async (call, context) =>
    documentOf(convertEntry(await runConvert(input, call, context))),
  );
}

export async function runConvert(
  path: string,
  { flags }: FlagCall<typeof CONVERT_FLAGS>,
  context: Context,
): Promise<ConvertReport> {
  const operation = await import('./convert.ts');
  return await operation.convert(
    { path, walDir: flags['wal-dir'], output: flags.output, to: flags.to },
    context,
  );
}

/** The report of {@link convert}, as `--json` prints it. */
export type ConvertResult = DocumentOf<ReturnType<typeof convertEntry>>;

export function convertEntry(report: ConvertReport) {
  const { sizeBeforeBytes, sizeBytes, hashKv } = report;
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'output', field: 'Output', column: 'output', value: report.output },
    { json: 'from', field: 'From', column: 'from', value: report.from },
    { json: 'to', field: 'To', column: 'to', value: report.to },
    { json: 'sizeBefore', field: 'Size before', column: 'before', ...sizeItem(sizeBeforeBytes) },
    { json: 'sizeAfter', field: 'Size after', column: 'after', ...sizeItem(sizeBytes) },
    { json: 'records', field: 'Records', column: 'records', value: report.recordCount },
    { json: 'hash', field: 'Hash', value: report.hash },
    { json: 'hashKv', field: 'HashKV', column: 'hashkv', value: hashKv.hash },
    { json: 'hashRevision', field: 'Hash revision', value: hashKv.hashRevision },
    { json: 'compactRevision', field: 'Compact revision', value: hashKv.compactRevision },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
