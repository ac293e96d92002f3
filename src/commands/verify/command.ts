/** The `snapshot verify` command. */
import { isDirectory, isFile } from '../../base/fs/directory.ts';
import { sh } from '../../base/text/shell.ts';
import { ToolError } from '../../errors.ts';
import { plainContext } from '../../context.ts';
import { isOutsideLayout } from '../../input/layouts.ts';
import { locationOf } from '../../input/operand.ts';
import { loadVerifier, readVerifyOptions, VERIFY_FLAGS } from './options.ts';
import type { BackupSummary, CheckedBackup } from './backup-summary.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeNotice, writeReport } from '../../ui/output.ts';
import { formatOrMetrics, METRICS_FLAGS, metricsText } from '../../ui/print/metrics.ts';
import { choosePrinter, type Format } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { verdictPrinter } from './print-verdicts.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { summaryGauges } from './print-metrics.ts';
import {
  backupCountLine,
  backupEntry,
  backupLines,
  backupSummaryJson,
  backupWarnings,
  tooOldText,
} from './print-summary.ts';

const FLAGS = {
  summary: { kind: 'boolean', text: 'Print one line per backup, damaged ones first, and the totals' },
  'max-age': { kind: 'duration', text: 'Fail if the newest backup is older than this, such as 26h or 2d' },
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  ...METRICS_FLAGS,
  verbose: SHARED_FLAGS.verbose,
  ...VERIFY_FLAGS,
} as const satisfies Flags;

type VerifyCall = CommandCall<typeof FLAGS>;

export const verify = defineCommand({
  name: 'snapshot verify',
  summary: 'Verify backups, databases and data directories',
  detail:
    'Reads every byte once, without locking or changing anything, and checks the SHA-256, pages, revisions, values and schema. For a data directory it also checks the WAL and compares the database with it. An archive or a bundle is unpacked to TMPDIR first, and - reads standard input. Any other directory, and a prefix in S3, stands for the backups in it. Prints one verdict per input: GOOD, DAMAGED, UNCHECKED, CHANGED WHILE READ, or with --endpoints FOREIGN. Exits with 3 if anything is damaged. Otherwise exits with 1 if a backup is missing, unchecked, too old or of another cluster.',
  operands: { usage: '<file|dir>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  isHashed: true,
  examples: [
    ['snapshot verify backup.db', 'verify a backup'],
    ['snapshot verify /backups --summary --max-age 26h', 'verify all backups, and the age of the newest'],
    ['snapshot verify s3://backups/etcd/ --summary --newest 3', 'verify the last three backups in a bucket'],
    ['snapshot verify /backups -w prometheus -o etcdkit.prom', 'write metrics for the node exporter'],
    ['snapshot verify /backups/*.db --quick', 'check only the SHA-256 and size of many backups'],
    ['snapshot verify /var/lib/etcd --json', 'verify a stopped member and its WAL, and print JSON'],
    ['snapshot verify /wal', 'verify a WAL alone, such as one on a separate disk'],
    ['snapshot verify backup.db --endpoints 127.0.0.1:2379', 'show how far the backup is behind the cluster'],
  ],
  run,
});

async function run(call: VerifyCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const options = readVerifyOptions(call);
  const verifyOne = await loadVerifier(call);
  const format = formatOrMetrics(call);
  const file = flags.output === undefined ? undefined : await import('../../output/metrics-file.ts');
  const { listSeries, verifySeries } = await import('./verify-series.ts');
  const context = await call.context().catch(async (error: unknown) => {
    // An unreadable identity must not leave the metrics of an earlier success.
    if (error instanceof ToolError && flags.output?.endsWith('.prom') && isFile(flags.output)) {
      const failed = operands.map((path) => ({ path, isFolder: false, backups: [], skipped: [], error }));
      const summary = await verifySeries(failed, { verify: () => Promise.reject(error) }, plainContext());
      file!.writeMetricsFile(flags.output, metricsOf(call, summary), plainContext());
    }
    throw error;
  });
  const isNightly =
    flags.summary || format === 'prometheus' || flags['max-age'] !== undefined || flags.newest !== undefined;
  const inputs = await listSeries(
    operands,
    { ...options, exclude: flags.exclude, newest: flags.newest, isNightly },
    context,
  );
  file?.assertMetricsPath(flags.output!, inputs);
  const hasDirectory = inputs.some(({ isFolder }) => isFolder);
  const printer =
    flags.summary || format === 'prometheus'
      ? undefined
      : verdictPrinter(call, { isList: hasDirectory, isVerbose: flags.verbose });
  // A summary has one line per backup, so notices about unpacking go to the log.
  if (!printer) context.notice = (line) => context.log.info({}, line);
  const { inputFlags = sh`` } = context;
  const summary = await verifySeries(
    inputs,
    {
      maxAgeMs: flags['max-age'],
      exclude: flags.exclude,
      newest: flags.newest,
      isNightly,
      async verify({ path }) {
        const walDir = options.walDir ?? (await walDirOfHost(path, call));
        const report = await verifyOne(path, { ...options, walDir }, context);
        return { ...report, next: { ...report.next, inputFlags } };
      },
      onReport: printer?.add,
    },
    context,
  );
  printer?.end();
  if (!printer) printSummary(call, format, summary);
  else if (hasDirectory || flags['max-age'] !== undefined) {
    printNotices(call, summary);
    if (format === 'simple') writeReport(backupCountLine(summary));
  }
  file?.writeMetricsFile(flags.output!, metricsOf(call, summary), context);
  return summary.outcome;
}

/** Returns the `wal-dir` of this host's etcd, if that etcd uses the data directory and it has no WAL of its own. */
async function walDirOfHost(path: string, { environment }: VerifyCall): Promise<string | undefined> {
  if (!isDirectory(`${path}/member`) || isDirectory(`${path}/member/wal`)) return undefined;
  const { hostUsing } = await import('../../host/find.ts');
  const { settingPath } = await import('../../host/host.ts');
  const { Root } = await import('../../host/root.ts');
  const host = hostUsing(path, new Root(environment['ETCDKIT_ROOT'] || undefined));
  const walDir = host && settingPath(host, 'wal-dir');
  if (walDir !== undefined) writeNotice(`using the WAL in ${walDir}, from ${host!.source}`);
  return walDir;
}

/** Prints the summary. If the metrics go to a file, stdout receives the text, for the log of the job. */
function printSummary(call: VerifyCall, format: Format | 'prometheus', summary: BackupSummary): void {
  const isText = format === 'simple' || call.flags.output !== undefined;
  if (isText) writeVerdicts(call, backupLines(summary));
  else if (format === 'prometheus') writeReport(metricsOf(call, summary));
  else if (format === 'json' || format === 'jsonl') writeReport(backupSummaryJson(summary));
  else choosePrinter(call)({ entries: summary.backups.map(backupEntry) });
  printNotices(call, summary);
  if (isText) writeReport(backupCountLine(summary));
}

/** Writes the skipped files, the warnings and an exceeded age to stderr. */
function printNotices({ given }: VerifyCall, summary: BackupSummary): void {
  const limit = `${flagText('max-age')} ${given.get('max-age')}`;
  const mayBeOther = ({ state, path }: CheckedBackup): boolean =>
    state === 'unchecked' && isOutsideLayout(path, summary.backups);
  const lines = [
    ...summary.skipped.map(({ path, reason }) => `skipped ${path}: ${reason}`),
    ...backupWarnings(summary).map((warning) => `Warning: ${warning}`),
    ...(summary.backups.some(mayBeOther)
      ? [`To skip a file that is not meant to be a backup, add ${flagText('exclude')} GLOB.`]
      : []),
    ...(summary.isTooOld ? [`Error: ${tooOldText(summary, limit)}`] : []),
  ];
  for (const line of lines) writeNotice(line);
}

/** Labels the metrics with the directories of the inputs, which stay the same while the files in them change. */
function metricsOf({ operands }: VerifyCall, summary: BackupSummary): string {
  const directories = new Set(operands.map((operand) => locationOf(operand)));
  return metricsText(summaryGauges(summary), [...directories].sort().join(','));
}
