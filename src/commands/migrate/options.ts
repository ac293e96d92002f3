/** The options of `migrate`, and its library function. */
import type { Context } from '../../context.ts';
import type { MigrateReport } from './migrate.ts';
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const MIGRATE_FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'target-version': {
    ...SHARED_FLAGS['target-version'],
    kind: 'text',
    words: SUPPORTED_VERSIONS,
    isRequired: true,
  },
  force: { kind: 'boolean', text: 'Continue even if the migration or the target etcd would reject the data' },
  'dry-run': SHARED_FLAGS['dry-run'],
  'fix-cluster-version': {
    kind: 'boolean',
    text: 'Lower the cluster version and write a raft snapshot if the target needs it',
  },
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

/** The options of {@link migrate}. */
export type MigrateOptions = OptionsOf<typeof MIGRATE_FLAGS>;

/** Migrates a stopped member in place. Throws `migrate.blocked`, `migrate.diverges`, `CorruptError`, and `RefusedError` if etcd runs on it. */
export function migrate(dataDir: string, options: MigrateOptions): Promise<MigrateResult> {
  return callFunction({ flags: MIGRATE_FLAGS, inputs: [dataDir], options }, async (call, context) =>
    documentOf(migrateEntry(dataDir, await runMigrate(dataDir, call, context))),
  );
}

export async function runMigrate(
  dataDir: string,
  { flags }: FlagCall<typeof MIGRATE_FLAGS>,
  context: Context,
): Promise<MigrateReport> {
  const { parseTarget } = await import('./plan.ts');
  const options = {
    dataDir,
    walDir: flags['wal-dir'],
    target: parseTarget(flags['target-version']),
    force: flags.force,
    isDryRun: flags['dry-run'],
    fixClusterVersion: flags['fix-cluster-version'],
    noLock: flags['no-lock'],
    timeoutMs: flags.timeout,
  };
  const operation = await import('./migrate.ts');
  return await operation.migrate(options, context);
}

/** The report of {@link migrate}, as `--json` prints it. */
export type MigrateResult = DocumentOf<ReturnType<typeof migrateEntry>>;

export function migrateEntry(dataDir: string, report: MigrateReport) {
  const { steps, fixes, isDryRun } = report;
  const isChanged = steps.length > 0 || fixes.length > 0;
  const done = isDryRun ? 'would be changed' : 'changed';
  const texts = <const Name extends string>(json: Name, field: string, values: readonly string[]) =>
    [
      { json, value: values },
      { field, value: values.join('; ') },
    ] as const;
  return [
    { json: 'path', field: 'Path', column: 'path', value: dataDir },
    { json: 'from', field: 'From', column: 'from', value: report.from },
    { json: 'to', field: 'To', column: 'to', value: report.to },
    {
      json: 'changed',
      field: 'Changed',
      column: 'status',
      value: isChanged,
      cell: isChanged ? done : 'as it was',
    },
    { json: 'dryRun', field: 'Dry run', value: isDryRun },
    { json: 'forced', field: 'Forced', value: report.isForced },
    ...texts('steps', 'Steps', steps),
    ...texts('found', 'Found', report.found),
    ...texts('fixes', 'Fixes', fixes),
    { column: 'fixes', value: fixes.join('; ') || 'none' },
    ...texts('remaining', 'Remaining', report.remaining),
    ...texts('notes', 'Notes', report.notes),
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
