/** The options of `defrag`, and its library function. */
import { isFile } from '../../base/fs/directory.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { DefragReport, DefragTarget } from './defrag.ts';
import { callFunction } from '../../ui/call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { contradiction } from '../../ui/key-range.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry, sizeItem } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const DEFRAG_FLAGS = {
  output: SHARED_FLAGS.output,
  'in-place': { kind: 'boolean', text: 'Replace the input after the result has been verified' },
  'dry-run': SHARED_FLAGS['dry-run'],
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

/** The options of {@link defrag}. */
export type DefragOptions = OptionsOf<typeof DEFRAG_FLAGS>;

/**
 * Rewrites a database without its free space. A data directory is replaced by default, and a file needs `output` or
 * `inPlace`. Sizes are in bytes. Throws `CorruptError`, and `RefusedError` if etcd runs on it.
 */
export function defrag(input: string, options: DefragOptions = {}): Promise<DefragResult> {
  return callFunction({ flags: DEFRAG_FLAGS, inputs: [input], options }, async (call, context) =>
    documentOf(defragEntry(input, await runDefrag(defragTargetOf(input, call), call, context))),
  );
}

export async function runDefrag(
  target: DefragTarget,
  { flags }: FlagCall<typeof DEFRAG_FLAGS>,
  context: Context,
): Promise<DefragReport> {
  const options = { timeoutMs: flags.timeout, isDryRun: flags['dry-run'], noLock: flags['no-lock'] };
  const { defragment } = await import('./defrag.ts');
  return await defragment(target, options, context);
}

/** As in etcdutl, a data directory is defragmented in place by default. Throws `usage` for a file without a flag. */
export function defragTargetOf(path: string, { flags }: FlagCall<typeof DEFRAG_FLAGS>): DefragTarget {
  const { output, 'in-place': isInPlace } = flags;
  if (output !== undefined && isInPlace) throw contradiction('output', 'in-place');
  if (output !== undefined) return { file: path, output };
  if (isInPlace || flags['dry-run']) return { file: path, inPlace: true };
  if (!isFile(path)) return { dataDir: path };
  throw new UsageError(
    'io.not-a-directory',
    `defrag of a file needs ${flagText('output')} or ${flagText('in-place')}`,
    {
      hint: `to write a new file: ${sh`etcdkit defrag ${argument(path)} -o small.db`}`,
    },
  );
}

/** The report of {@link defrag}, as `--json` prints it. */
export type DefragResult = DocumentOf<ReturnType<typeof defragEntry>>;

export function defragEntry(input: string, report: DefragReport) {
  const { sizeBeforeBytes, sizeAfterBytes, freeBytes, isDryRun } = report;
  const saved = sizeBeforeBytes - sizeAfterBytes;
  return [
    { json: 'path', field: 'Path', column: 'path', value: input },
    { json: 'output', field: 'Output', value: report.output },
    {
      json: 'dryRun',
      field: 'Dry run',
      column: 'status',
      value: isDryRun,
      cell: isDryRun ? 'would be' : 'done',
    },
    { json: 'sizeBefore', field: 'Size before', column: 'before', ...sizeItem(sizeBeforeBytes) },
    { json: 'sizeAfter', field: 'Size after', column: 'after', ...sizeItem(sizeAfterBytes) },
    {
      json: 'freed',
      field: 'Freed',
      column: 'freed',
      value: saved,
      cell: saved < 0 ? `-${humanizeBytes(-saved)}` : humanizeBytes(saved),
    },
    { json: 'diskNeeded', field: 'Disk needed', column: 'disk needed', ...sizeItem(sizeAfterBytes) },
    { json: 'diskFree', field: 'Disk free', column: 'disk free', ...sizeItem(freeBytes) },
    { json: 'history', field: 'History', value: report.historyBytes ?? null },
    { json: 'records', field: 'Records', value: report.recordCount },
    { json: 'hash', field: 'Hash', value: report.hash },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
