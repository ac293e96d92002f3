/** The options of `drill`, and its library function. */
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { DrillReport } from './drill.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

export const DRILL_FLAGS = {
  etcd: { kind: 'text', text: 'Start this etcd program instead of the bundled server' },
  output: { ...SHARED_FLAGS.output, text: 'Keep the restored data directory at this new path' },
  'start-timeout': { kind: 'duration', default: '10m', text: 'Wait this long for the server to answer' },
  exclude: SHARED_FLAGS.exclude,
  until: SHARED_FLAGS.until,
  'target-version': SHARED_FLAGS['target-version'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': SHARED_FLAGS['accept-loss'],
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
} as const satisfies Flags;

/** The options of {@link drill}. */
export type DrillOptions = OptionsOf<typeof DRILL_FLAGS>;

/**
 * Restores a backup, starts a server on it, and reads every key. Times are in milliseconds. Throws a `drill.` error if
 * the server does not come up or has other keys, and the errors of `restore`.
 */
export function drill(input: string, options: DrillOptions = {}): Promise<DrillResult> {
  return callFunction({ flags: DRILL_FLAGS, inputs: [input], options }, async (call, context) =>
    documentOf(drillEntry(await runDrill(input, call, context))),
  );
}

export async function runDrill(
  input: string,
  { flags }: FlagCall<typeof DRILL_FLAGS>,
  context: Context,
): Promise<DrillReport> {
  if (flags.etcd === '')
    throw new UsageError('usage', '--etcd must not be empty', { hint: 'pass the path of an etcd program' });
  const options = {
    etcd: flags.etcd,
    output: flags.output,
    startTimeoutMs: flags['start-timeout'],
    exclude: flags.exclude,
    until: readUntil(flags, context.notice),
    targetVersion: flags['target-version'],
    keepTail: flags['keep-tail'],
    acceptsLoss: flags['accept-loss'],
    isHashCheckSkipped: flags['skip-hash-check'],
  };
  const operation = await import('./drill.ts');
  return await operation.drill(input, options, context);
}

/** The report of {@link drill}, as `--json` prints it. */
export type DrillResult = DocumentOf<ReturnType<typeof drillEntry>>;

export function drillEntry(report: DrillReport) {
  const { restoreMs, startMs, readMs } = report;
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'verdict', field: 'Verdict', value: 'COMES UP' },
    { json: 'server', field: 'Server', column: 'server', value: report.server },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'keys', field: 'Keys', column: 'keys', value: report.keyCount },
    { json: 'keysSha256', field: 'SHA-256 of keys', value: report.hash },
    { json: 'alarms', field: 'Alarms', column: 'alarms', value: report.alarms },
    { json: 'isLossy', field: 'Lossy', column: 'lossy', value: report.isLossy },
    { json: 'notes', value: report.notes },
    { json: 'output', field: 'Output', value: report.output ?? null },
    {
      json: 'recoveryMs',
      field: 'Recovery ms',
      column: 'recovery ms',
      value: Math.round(restoreMs + startMs),
    },
    { json: 'restoreMs', field: 'Restore ms', value: Math.round(restoreMs) },
    { json: 'startMs', field: 'Start ms', value: Math.round(startMs) },
    { json: 'readMs', field: 'Read ms', value: Math.round(readMs) },
  ] as const satisfies ReportEntry;
}
