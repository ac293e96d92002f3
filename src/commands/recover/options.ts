/** The options of `recover`, and its library function. */
import type { Context } from '../../context.ts';
import { affectedJson, type RecoverReport } from '../../recovery/recover-summary.ts';
import type { Until } from '../../replay/until.ts';
import { callFunction, inputListOf } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

export const RECOVER_FLAGS = {
  output: SHARED_FLAGS.output,
  until: SHARED_FLAGS.until,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  lost: {
    kind: 'text',
    writes: 'plain',
    text: 'List every loss and every affected key in this new file, as JSON lines',
  },
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
} as const satisfies Flags;

/** The options of {@link recover}. */
export type RecoverOptions = OptionsOf<typeof RECOVER_FLAGS>;

/**
 * Builds a sound backup from all that is left of one cluster. Without `output`, only the plan is made. A loss is not an
 * error: `verdict` is then `PARTIAL`. Throws `recover.nothing`, `recover.until`, `agreement.cluster` for two histories,
 * and `restore.target-exists`.
 */
export function recover(
  inputs: string | readonly string[],
  options: RecoverOptions = {},
): Promise<RecoverResult> {
  const paths = inputListOf(inputs);
  return callFunction({ flags: RECOVER_FLAGS, inputs: paths, options }, async (call, context) =>
    documentOf(recoverEntry(await runRecover(paths, call, readUntil(call.flags, context.notice), context))),
  );
}

export async function runRecover(
  inputs: readonly string[],
  { flags }: FlagCall<typeof RECOVER_FLAGS>,
  until: Until | undefined,
  context: Context,
): Promise<RecoverReport> {
  const options = {
    output: flags.output,
    lost: flags.lost,
    exclude: flags.exclude,
    newest: flags.newest,
    until,
    keepTail: flags['keep-tail'],
    walDir: flags['wal-dir'],
    ignoreClusterId: flags['ignore-cluster-id'],
  };
  const operation = await import('../../recovery/recover.ts');
  return await operation.recover(inputs, options, context);
}

/** The report of {@link recover}, as `--json` prints it. */
export type RecoverResult = DocumentOf<ReturnType<typeof recoverEntry>>;

export function recoverEntry(report: RecoverReport) {
  const { base, replay, backup, losses, affected } = report;
  const affectedCount = affected.reduce((sum, { count }) => sum + count, 0);
  return [
    { json: 'inputs', value: report.paths.map((path) => ({ path })) },
    { field: 'Inputs', value: report.paths },
    { json: 'verdict', field: 'Verdict', column: 'verdict', value: report.verdict },
    {
      json: 'histories',
      value: report.histories.map(({ paths, revision, keyCount }) => ({
        inputs: paths,
        revision,
        keys: keyCount,
      })),
    },
    { json: 'walEnds', value: report.walEnds ? { ...report.walEnds } : null },
    { json: 'limits', value: report.limits },
    { json: 'valuesWithoutChecksum', field: 'Values without checksum', value: report.uncoveredCount ?? null },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'until', value: report.until ?? null },
    { json: 'base', value: { ...base, index: base.index ?? null } },
    { field: 'Base', column: 'base', value: base.kind },
    { json: 'appliedIndex', field: 'Applied index', value: replay?.to ?? base.index ?? null },
    { json: 'requests', value: Object.fromEntries(replay?.counts ?? []) },
    {
      json: 'sources',
      value: report.sources.map(({ path, by, recordCount }) => ({ path, by, records: recordCount })),
    },
    {
      json: 'losses',
      value: losses.map(({ revisions, entries, ...loss }) => ({
        ...loss,
        entries: entries?.map((range) => ({ ...range })),
        revisions: revisions?.map((range) => ({ ...range })),
      })),
    },
    { field: 'Losses', column: 'losses', value: losses.length },
    {
      json: 'affected',
      value: affected.map(({ examples, ...group }) => ({ ...group, examples: examples.map(affectedJson) })),
    },
    { field: 'Affected keys', column: 'affected keys', value: affectedCount },
    { json: 'warnings', value: report.warnings },
    {
      json: 'output',
      field: 'Output',
      column: 'output',
      value: backup?.path ?? null,
      cell: backup?.path ?? '',
    },
    { json: 'size', field: 'Size', value: backup?.sizeBytes ?? null },
    { json: 'sha256', field: 'SHA-256', value: backup ? Buffer.from(backup.sha256).toString('hex') : null },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
