/** The `migrate` command. */
import { MIGRATE_FLAGS, migrateEntry, runMigrate } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { migrateText } from './print.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isRequired: true },
  ...MIGRATE_FLAGS,
} as const satisfies Flags;

type MigrateCall = CommandCall<typeof FLAGS>;

export const migrate = defineCommand({
  name: 'migrate',
  summary: "Migrate a stopped member's files to another etcd version",
  detail:
    'Changes the storage version as etcdutl does, and checks that the target version can start from the result. Without a fix, that is one transaction in place, and the rest of the database is not verified; --dry-run verifies it. The cluster version is stored in the database, the newest .snap file and the WAL, and 3.7 cannot read v2 requests. If there are obstacles, they are reported and nothing is changed, unless --fix-cluster-version is set. In a cluster of several members, it refuses to lower the cluster version, migrate up to 3.7, cancel a downgrade or discard v2 data, even with --force; see "etcdkit runbook failed-upgrade".',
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
  else print({ entries: [migrateEntry(call.flags['data-dir'], report)] });
}
