/** The `migrate` command. */
import { MIGRATE_FLAGS, runMigrate } from '../../library/functions/migrate.ts';
import type { MigrateReport } from '../../ops/maintenance/migrate.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import type { Flags } from '../../library/flags.ts';
import { writeReport } from '../output.ts';
import { migrateText } from '../print/maintenance.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import type { Item, Report } from '../print/report.ts';
import { SHARED_FLAGS } from '../../library/shared-flags.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isRequired: true },
  ...MIGRATE_FLAGS,
} as const satisfies Flags;

type MigrateCall = CommandCall<typeof FLAGS>;

export const migrate = defineCommand({
  name: 'migrate',
  summary: "Migrate a stopped member's files to another etcd version",
  detail:
    'Changes the storage version as etcdutl does, and checks that the target version can start from the result. The cluster version is stored in the database, the newest .snap file and the WAL, and 3.7 cannot read v2 requests. If there are obstacles, they are reported and nothing is changed, unless --fix-cluster-version is set. In a cluster of several members, it refuses to lower the cluster version, migrate up to 3.7, cancel a downgrade or discard v2 data, even with --force; see docs/recovery/failed-upgrade.md.',
  operands: { usage: '<dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'ignore' },
  flags: FLAGS,
  examples: [
    ['migrate /var/lib/etcd --target-version 3.6', 'migrate a stopped member'],
    [
      'migrate /var/lib/etcd --target-version 3.5 --fix-cluster-version',
      'downgrade the only member of a cluster to 3.5',
    ],
    ['migrate /var/lib/etcd --target-version 3.7 --dry-run', 'list the obstacles to 3.7'],
  ],
  run,
});

async function run(call: MigrateCall): Promise<void> {
  const print = choosePrinter(call);
  const report = await runMigrate(call.flags['data-dir'], call, await call.context());
  // etcdutl prints nothing to stdout.
  if (call.style.compat && !report.isDryRun) return;
  if (formatOf(call) === 'simple') writeReport(migrateText(report));
  else print(describeMigration(report));
}

function describeMigration(report: MigrateReport): Report {
  const { steps, fixes, isDryRun } = report;
  const isChanged = steps.length > 0 || fixes.length > 0;
  const done = isDryRun ? 'would be changed' : 'changed';
  const texts = (json: string, field: string, values: readonly string[]): Item[] => [
    { json, value: values },
    { field, value: values.join('; ') },
  ];
  return {
    entries: [
      [
        { json: 'path', field: 'Path', column: 'path', value: report.path },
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
      ],
    ],
  };
}
