/** The options of `upgrade check`, and its library function. */
import { countsAsDamage } from '../../check/outcome.ts';
import { describeLostFlags } from '../../host/settings/known-flags.ts';
import type { ConfigVerdict } from '../../host/settings/version-check.ts';
import type { Context } from '../../context.ts';
import type { UpgradeReport } from './upgrade-check.ts';
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { callFunction } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { hostOptionsOf } from '../../ui/host-flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, findingJson, type ReportEntry } from '../../ui/report-entry.ts';
import { HOST_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const UPGRADE_CHECK_FLAGS = {
  'target-version': {
    kind: 'choice',
    alias: 'to',
    words: SUPPORTED_VERSIONS,
    text: 'Check against this etcd version',
    isRequired: true,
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
} as const satisfies Flags;

/** The options of {@link upgradeCheck}. */
export type UpgradeCheckOptions = OptionsOf<typeof UPGRADE_CHECK_FLAGS>;

/**
 * Checks whether another etcd version can start from the files. `verdict` is READY or NOT READY. Throws
 * `io.` errors and `kind.unknown`.
 */
export function upgradeCheck(input: string, options: UpgradeCheckOptions): Promise<UpgradeCheckResult> {
  return callFunction({ flags: UPGRADE_CHECK_FLAGS, inputs: [input], options }, async (call, context) =>
    documentOf(upgradeEntry(await runUpgradeCheck(input, call, context))),
  );
}

const NO_FILE: ConfigVerdict = { findings: [], quotaBytes: undefined, learnersMax: undefined };

/** Without an input, checks the etcd of this host. */
export async function runUpgradeCheck(
  input: string | undefined,
  call: FlagCall<typeof UPGRADE_CHECK_FLAGS>,
  context: Context,
): Promise<UpgradeReport> {
  const { flags } = call;
  const to = flags['target-version'];
  const { readUpgradeSubject } = await import('../../host/upgrade-subject.ts');
  const asked = { ...hostOptionsOf(call), path: input, configFile: flags['config-file'], to };
  const { path, walDir, source, release, config = NO_FILE } = readUpgradeSubject(asked);
  if (source !== undefined) context.notice?.(`using the settings in ${source}`);
  const options = {
    to,
    release,
    walDir: flags['wal-dir'] ?? walDir,
    quotaBytes: flags['quota-backend-bytes'] ?? config.quotaBytes ?? 0,
    learnersMax: flags['max-learners'] ?? config.learnersMax ?? 1,
  };
  const { checkUpgrade } = await import('./upgrade-check.ts');
  return withSettings(await checkUpgrade(path, options, context), config, config !== NO_FILE);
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

/** The report of {@link upgradeCheck}, as `--json` prints it. */
export type UpgradeCheckResult = DocumentOf<ReturnType<typeof upgradeEntry>>;

export const isReady = ({ findings }: UpgradeReport): boolean => !findings.some(countsAsDamage);

export function upgradeEntry(report: UpgradeReport) {
  const { path, kind, isRunning, from, to, findings, checked, unseen, facts } = report;
  const messages = findings.map(({ severity, message }) => `${severity}: ${message}`).join('; ');
  const verdict = isReady(report) ? 'READY' : 'NOT READY';
  const list = findings.map(findingJson);
  return [
    { json: 'path', field: 'Path', column: 'path', value: path },
    { json: 'kind', field: 'Kind', value: kind },
    { json: 'running', field: 'Running', value: isRunning },
    { json: 'from', field: 'From', column: 'from', value: from ?? '' },
    { json: 'to', field: 'To', column: 'to', value: to },
    { json: 'verdict', field: 'Verdict', column: 'verdict', value: verdict },
    { json: 'findings', value: list },
    { field: 'Findings', column: 'findings', value: messages || 'none' },
    { json: 'checked', value: checked },
    { field: 'Checked', value: checked.join(', ') },
    { json: 'notChecked', value: unseen },
    { field: 'Not checked', value: unseen.join(', ') },
    { json: 'facts', value: facts },
  ] as const satisfies ReportEntry;
}
