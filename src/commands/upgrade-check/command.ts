/** The `upgrade check` command. */
import { isReady, runUpgradeCheck, UPGRADE_CHECK_FLAGS, upgradeEntry } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags } from '../../ui/flags.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { upgradeText } from './print.ts';

const FLAGS = {
  ...UPGRADE_CHECK_FLAGS,
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

type UpgradeCall = CommandCall<typeof FLAGS>;

export const check = defineCommand({
  name: 'upgrade check',
  summary: 'Check whether another etcd version can start from these files',
  detail:
    "Applies to upgrades and downgrades. Checks the versions in the database, .snap files and WAL, v2 data and requests, membership, alarms and size. It also checks the flags and variables of this host's etcd if that uses the directory, or else the settings in --config-file. Without an argument, it checks the etcd of this host. Nothing is locked or changed, so the member may be running. Exits with 3 if the server would fail (FATAL) or would lose or misread data (LOSSY). Run it on every member of the cluster.",
  operands: { usage: '[dir|file]', min: 0, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['upgrade check --to 3.7', 'check the data and the flags of the etcd of this host'],
    ['upgrade check /var/lib/etcd --to 3.6', 'check a running member before an upgrade from 3.5'],
    ['upgrade check /var/lib/etcd --to 3.7 --config-file /etc/etcd.yml', 'also check its settings'],
    ['upgrade check backup.db --to 3.6', 'check whether 3.6 can start from a restored backup'],
  ],
  run,
});

async function run(call: UpgradeCall): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const { flags } = call;
  const report = await runUpgradeCheck(call.operands[0], call, await call.context());
  if (flags['write-out'] === 'simple') writeVerdicts(call, upgradeText(report, { isVerbose: flags.verbose }));
  else print({ entries: [upgradeEntry(report)] });
  return isReady(report) ? 'good' : 'damage';
}
