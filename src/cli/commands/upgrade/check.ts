/** The `upgrade check` command. */
import { countsAsDamage } from '../../../check/outcome.ts';
import type { UpgradeReport } from '../../../ops/inspect/upgrade/check.ts';
import { SUPPORTED_VERSIONS } from '../../../store/versions.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { hostOptionsOf } from '../../host-flags.ts';
import { choosePrinter } from '../../print/printer.ts';
import type { ConfigVerdict } from '../../../host/settings/version-check.ts';
import { describeLostFlags } from '../../../host/settings/known-flags.ts';
import { writeVerdicts } from '../../print/verdict-colours.ts';
import { HOST_FLAGS, SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { upgradeEntry, upgradeText } from './check-printer.ts';

const FLAGS = {
  'target-version': {
    kind: 'choice',
    alias: 'to',
    words: SUPPORTED_VERSIONS,
    text: 'Check against this etcd version',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'config-file': {
    kind: 'text',
    text: "Check this configuration file or static pod instead of the host's settings",
  },
  ...HOST_FLAGS,
  'quota-backend-bytes': {
    kind: 'integer',
    text: 'Assume this quota; 0 is 2 GiB (default: from the settings, or 0)',
  },
  'max-learners': {
    kind: 'integer',
    text: 'Assume this learner limit (default: from the settings, or 1)',
  },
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
  required: ['target-version'],
  examples: [
    ['upgrade check --to 3.7', 'check the data and the flags of the etcd of this host'],
    ['upgrade check /var/lib/etcd --to 3.6', 'check a running member before an upgrade from 3.5'],
    ['upgrade check /var/lib/etcd --to 3.7 --config-file /etc/etcd.yml', 'also check its settings'],
    ['upgrade check backup.db --to 3.6', 'check whether 3.6 can start from a restored backup'],
  ],
  run,
});

const NO_FILE: ConfigVerdict = { findings: [], quotaBytes: undefined, learnersMax: undefined };

async function run(call: UpgradeCall): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const { flags } = call;
  const to = flags['target-version']!;
  const { readUpgradeSubject } = await import('../../../host/upgrade-subject.ts');
  const asked = { ...hostOptionsOf(call), path: call.operands[0], configFile: flags['config-file'], to };
  const { path, walDir, source, release, config = NO_FILE } = readUpgradeSubject(asked);
  const context = await call.context();
  if (source !== undefined) context.notice?.(`using the settings in ${source}`);
  const options = {
    to,
    release,
    walDir: flags['wal-dir'] ?? walDir,
    quotaBytes: flags['quota-backend-bytes'] ?? config.quotaBytes ?? 0,
    learnersMax: flags['max-learners'] ?? config.learnersMax ?? 1,
  };
  const { checkUpgrade } = await import('../../../ops/inspect/upgrade/check.ts');
  const files = await checkUpgrade(path, options, context);
  const report = withSettings(files, config, config !== NO_FILE);
  if (flags['write-out'] === 'simple') writeVerdicts(call, upgradeText(report, { isVerbose: flags.verbose }));
  else print({ entries: [upgradeEntry(report)] });
  return report.findings.some(countsAsDamage) ? 'damage' : 'good';
}

/**
 * Adds the findings about the configuration file to the report. If no file was given, the report lists the settings as
 * unchecked.
 */
function withSettings(report: UpgradeReport, { findings }: ConfigVerdict, isGiven: boolean): UpgradeReport {
  if (isGiven)
    return {
      ...report,
      findings: [...report.findings, ...findings],
      checked: [...report.checked, 'settings'],
    };
  const lost = report.from && describeLostFlags(report.from, report.to);
  const flags = lost ? `; on the command line, etcd ${report.to} rejects ${lost}` : '';
  return { ...report, unseen: [...report.unseen, `settings (${flagText('config-file')}${flags})`] };
}
