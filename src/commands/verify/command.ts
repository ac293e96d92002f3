/** The `snapshot verify` command. */
import { LAYERS } from '../../check/report.ts';
import { ToolError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { runWithMetrics } from '../../ui/metrics-job.ts';
import { type CommandSteps, defineOperation } from '../../ui/operation.ts';
import { writeNotice, writeReport } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { formatOrMetrics, type Gauge, METRICS_FLAGS } from '../../ui/print/metrics.ts';
import type { Format } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import type { ReportValue } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { fleetEntries, printSeries, seriesCountLine } from './print-fleet.ts';
import { summaryGauges } from './print-metrics.ts';
import {
  backupCountLine,
  backupEntry,
  backupLines,
  noticeLines,
  piecesLine,
  worstFirst,
} from './print-summary.ts';
import { judgedInput } from './print-verify.ts';
import type { VerifiedInput, VerifyResult } from './result.ts';
import type { VerifyOptions } from './verify-series.ts';

const FLAGS = {
  summary: { kind: 'boolean', text: 'Print one line per backup, damaged ones first, and the totals' },
  'max-age': SHARED_FLAGS['max-age'],
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  recursive: { kind: 'boolean', text: 'Check each folder with backups below the input on its own' },
  shard: { kind: 'text', text: 'With --recursive, check only part I of N, as I/N; I counts from 0' },
  'write-out': { ...METRICS_FLAGS['write-out'], isCommandOnly: true },
  output: { ...METRICS_FLAGS.output, isCommandOnly: true },
  verbose: SHARED_FLAGS.verbose,
  quick: SHARED_FLAGS.quick,
  layers: {
    kind: 'list',
    words: LAYERS,
    text: 'Check only these layers, separated by commas (default: all)',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'encryption-config': {
    ...SHARED_FLAGS['encryption-config'],
    text: 'Fail unless this file of the API server decrypts every live object',
  },
  'max-size': {
    kind: 'integer',
    isSize: true,
    min: 1,
    text: 'Reject archives that unpack to more bytes (default: 256 GiB)',
  },
  'max-ratio': {
    kind: 'integer',
    min: 1,
    text: 'Reject a higher compression ratio beyond the first GiB (default: 250)',
  },
  'max-entries': { kind: 'integer', min: 1, text: 'Reject archives with more entries (default: 20,000)' },
  ...CONNECTION_FLAGS,
  endpoints: { kind: 'list', text: 'Compare with the cluster of this running member, http://host:port' },
} as const satisfies Flags;

type VerifyCall = CommandCall<typeof FLAGS>;

export const verifyCommand = defineOperation({
  name: 'snapshot verify',
  summary: 'Verify backups (snapshots), databases and data directories',
  detail: [
    'Reads every byte once, without locking or changing anything, and checks the SHA-256, pages, revisions, values and schema. For a data directory it also checks the WAL and compares the database with it.',
    'An archive or a bundle is unpacked to TMPDIR first, and - reads standard input. Any other directory, and a prefix in S3, stands for the backups in it.',
    'In a folder of backup --follow, it also reads the pieces, replays each backup to the next one, and compares their hashes. TMPDIR then holds two backups at a time.',
    'Prints one verdict per input: GOOD, DAMAGED, UNCHECKED, CHANGED WHILE READ, or with --endpoints FOREIGN. With --quiet, it prints only warnings, the inputs that are not good or have a warning, and a backup that is too old.',
    'Exits with 3 if anything is damaged. Otherwise exits with 1 if a backup is missing, unchecked, too old or of another cluster.',
  ],
  operands: { usage: '<file|dir>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  isHashed: true,
  examples: [
    ['snapshot verify backup.db', 'verify a backup'],
    ['snapshot verify /backups --summary --max-age 26h', 'verify all backups, and the age of the newest'],
    ['snapshot verify s3://backups/etcd/ --summary --newest 3', 'verify the last three backups in a bucket'],
    ['snapshot verify s3://backups/ --recursive --newest 1', 'verify the last backup of each cluster'],
    ['snapshot verify /backups -w prometheus -o etcdkit.prom', 'write metrics for the node exporter'],
    ['snapshot verify /backups/*.db --quick', 'check only the SHA-256 and size of many backups'],
    ['snapshot verify /var/lib/etcd --json', 'verify a stopped member and its WAL, and print JSON'],
    ['snapshot verify /wal', 'verify a WAL alone, such as one on a separate disk'],
    ['snapshot verify backup.db --endpoints 127.0.0.1:2379', 'show how far the backup is behind the cluster'],
  ],
  callbacks: ['onListed', 'onInput', 'onSeries'],
  load: async () => (await import('./verify-series.ts')).verifyInputs,
  inputs: ({ operands }) => [operands],
  status: ({ verdict }) => toExitStatus(verdict),
  entries: ({ inputs, fleet }, call) =>
    fleet
      ? fleetEntries(call, fleet)
      : worstFirst(inputs.filter((input) => isShown(call, input))).map(backupEntry),
  async run(call, steps) {
    const result = await runWithMetrics(call, {
      run: (onListed) => verifyAndPrint(call, steps, onListed),
      gauges: summaryGauges,
      failureGauges: (error) => listFailureGauges(call, error),
    });
    return toExitStatus(result.verdict);
  },
});

/**
 * Verifies backups, databases, data directories and folders of backups. A damaged or missing input is not an error:
 * read `verdict`. Throws `rpc.status` if a given cluster does not answer.
 */
export const verify = verifyCommand.call;

export function toExitStatus(verdict: VerifyResult['verdict']): 'good' | 'damage' | 'failed' {
  if (verdict === 'good') return 'good';
  return verdict === 'damaged' ? 'damage' : 'failed';
}

async function verifyAndPrint(
  call: VerifyCall,
  { perform, print }: CommandSteps<VerifyOptions, VerifyResult>,
  onListed: VerifyOptions['onListed'],
): Promise<VerifyResult> {
  const format = formatOrMetrics(call);
  const hasMetricsFile = call.flags.output !== undefined;
  const summary = call.flags.summary || format === 'prometheus';
  const result = await perform({
    summary,
    onListed,
    ...(!call.flags.recursive && { onInput: (input) => printInput(call, format, input) }),
    onSeries: (series) => printSeries(call, hasMetricsFile ? 'simple' : format, series),
  });
  const hasRows = result.fleet
    ? fleetEntries(call, result.fleet).length > 0
    : result.inputs.some((input) => isShown(call, input));
  if (format === 'json' || (hasRows && (format === 'table' || format === 'fields'))) print(result);
  if (summary || result.folders.length > 0 || result.maxAgeMs !== null)
    printTotals(call, result, { hasText: format === 'simple' || hasMetricsFile, summary });
  return result;
}

function isShown({ flags }: VerifyCall, input: VerifiedInput): boolean {
  return !flags.quiet || input.verdict !== 'good' || input.warnings.length > 0;
}

/** Prints one input while the check runs, in the formats that allow it. */
function printInput(call: VerifyCall, format: Format | 'prometheus', input: VerifiedInput): void {
  if (!isShown(call, input)) return;
  if (format === 'jsonl') writeReport(`${encodeJson(input as object as ReportValue)}\n`);
  else if (format === 'simple' && !call.flags.summary)
    writeVerdicts(call, judgedInput(input, { isVerbose: call.flags.verbose }));
}

/** Prints the end of a series of backups. If the metrics go to a file, stdout has the text, for the log of the job. */
function printTotals(
  call: VerifyCall,
  result: VerifyResult,
  { hasText, summary }: { hasText: boolean; summary: boolean },
): void {
  const { quiet = false } = call.flags;
  if (hasText && summary)
    writeVerdicts(call, backupLines(worstFirst(result.inputs.filter((input) => isShown(call, input)))));
  for (const line of noticeLines(result, { quiet, maxAge: call.given.get('max-age') })) writeNotice(line);
  if (!hasText || quiet) return;
  writeReport(
    result.pieceFolders.map(piecesLine).join('') +
      (result.fleet ? seriesCountLine(result.fleet) : backupCountLine(result)),
  );
}

/** Returns the gauges for the file of a check that an error has prevented, such as an unreadable identity. */
async function listFailureGauges(call: VerifyCall, error: unknown): Promise<Gauge[] | undefined> {
  const isFailure = error instanceof ToolError && error.code !== 'interrupted';
  if (!isFailure || call.flags.output === undefined) return undefined;
  const { failAll } = await import('./verify-series.ts');
  return summaryGauges(await failAll(call.operands, error));
}
