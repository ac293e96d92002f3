/** Formats the result of `verify` as a series of backups: one line or row for each, the notices and the totals. */
import { escapeControls } from '../../base/text/go-text.ts';
import { render } from '../../base/text/render.ts';
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import { findDataTimeMs, isTooOld } from '../../backups/age.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { inOrderOfTime } from '../../backups/order.ts';
import { isNamedAsBackup } from '../../backups/layouts.ts';
import { flagText } from '../../ui/flags.ts';
import { shortNames } from '../../ui/print/short-paths.ts';
import { headLine, wrapped } from '../../ui/print/text.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';
import { summarizeWarnings, type VerifiedInput, type VerifyResult } from './result.ts';
import type { VerifiedSeries } from './series-row.ts';
import { BACKUP_STATES, type BackupState } from './states.ts';
import type { VerifiedPieces } from './verified-pieces.ts';

/** Returns the state under which an input is counted. */
function toState({ verdict }: VerifiedInput): BackupState {
  return verdict === 'changed' ? 'unchecked' : verdict;
}

/** Sorts by state, then from newest to oldest. */
export function worstFirst(inputs: readonly VerifiedInput[]): VerifiedInput[] {
  const dated = inputs.map((input) => ({
    input,
    path: input.path,
    modifiedMs: input.modifiedAt === null ? undefined : Date.parse(input.modifiedAt),
  }));
  const newestFirst = inOrderOfTime(dated, Date.now())
    .map(({ input }) => input)
    .toReversed();
  return BACKUP_STATES.flatMap((state) => newestFirst.filter((input) => toState(input) === state));
}

/** Returns the inputs without those that stand for pieces. */
function listBackupInputs({ inputs, pieceFolders }: VerifyResult): VerifiedInput[] {
  return inputs.filter((input) => !pieceFolders.some(({ path }) => path === input.path));
}

/** Reduces the result for one series to the figures of its row and its metrics. */
export function toSeriesRow(path: string, result: VerifyResult): VerifiedSeries {
  const { inputs, verdict, checkedAt, advanced, tooOld, warnings } = result;
  const newestGood = inputs.find((input) => input.path === result.newestGood);
  const failed = worstFirst(inputs.filter((input) => input.verdict !== 'good'));
  return {
    path,
    verdict,
    checkedAt,
    goodCount: inputs.length - failed.length,
    failures: failed.map((input) => ({
      path: input.path,
      state: toState(input),
      reason: describeProblem(input),
    })),
    skippedCount: result.skipped.length,
    newestAt: findJudgedTime(result, result.newest),
    newestGoodAt: findJudgedTime(result, result.newestGood),
    sizeBytes: newestGood?.sizeBytes ?? null,
    revision: newestGood?.facts.revision ?? null,
    advanced,
    tooOld,
    alarms: [...new Set(inputs.flatMap(({ alarms }) => alarms))],
    warnings,
  };
}

/** Returns the time of an input as `--max-age` judges it, so that an alert on the metrics agrees with the verdict. */
function findJudgedTime({ inputs, maxAgeMs }: VerifyResult, path: string | null): string | null {
  const { modifiedAt = null, kubernetes } = inputs.find((input) => input.path === path) ?? {};
  if (modifiedAt === null || maxAgeMs === null) return modifiedAt;
  return new Date(findDataTimeMs(Date.parse(modifiedAt), kubernetes)).toISOString();
}

/** Returns one line for each backup. */
export function backupLines(inputs: readonly VerifiedInput[]): JudgedText[] {
  const stateWidth = inputs.reduce((width, input) => Math.max(width, toState(input).length), 0);
  const pathWidth = inputs.reduce((width, { path }) => Math.max(width, path.length), 0);
  const line = (input: VerifiedInput): string =>
    wrapped(
      `${toState(input).toUpperCase().padEnd(stateWidth)}  ${escapeControls(input.path).padEnd(pathWidth)} `,
      ` ${describeBackup(input)}`,
      stateWidth + 2,
    );
  return inputs.map((input) => ({ text: line(input), verdict: toState(input) }));
}

/** Returns the row for `table` and `fields`. */
export function backupEntry(input: VerifiedInput): ReportEntry {
  return [
    { field: 'verdict', column: 'verdict', value: input.verdict },
    { field: 'path', column: 'path', value: input.path },
    { field: 'detail', column: 'detail', value: describeBackup(input) },
  ];
}

function describeBackup(input: VerifiedInput): string {
  if (input.verdict !== 'good') return describeProblem(input);
  const { kind, modifiedAt, sizeBytes, facts, alarms, findings } = input;
  return [
    modifiedAt === null ? [] : timeText(modifiedAt),
    sizeBytes === null ? [] : humanizeBytes(sizeBytes),
    facts.revision === null ? [] : `revision ${facts.revision}`,
    kind === 'database' ? 'no SHA-256' : [],
    alarms.map((name) => `alarm ${name}`),
    findings.length === 0 || alarms.length > 0 ? [] : 'with notes',
  ]
    .flat()
    .join(', ');
}

function describeProblem({ path, findings, cluster, steps }: VerifiedInput): string {
  const finding = findings.find(countsAsDamage);
  if (finding) return `${finding.code}: ${render(finding.message, { names: shortNames([path]) })}`;
  if (cluster) return `not of the cluster at ${cluster.endpoint}: ${cluster.reason}`;
  return steps.map(({ text, commands }) => [text, ...commands].join(': ')).join('; ');
}

/** Returns the line of good pieces. Other pieces are an input. */
export function piecesLine({ path, verdict, pieceCount, replays }: VerifiedPieces): string {
  if (verdict !== 'good') return '';
  const equalCount = replays.filter(({ outcome }) => outcome === 'equal').length;
  const last = replays.at(-1);
  const goals = [
    equalCount > 0 ? `to ${plural(equalCount, 'backup')} with equal hashes` : [],
    last?.outcome === 'ended' ? `to revision ${last.revision}` : [],
  ].flat();
  const replayed = goals.length > 0 ? `replayed ${goals.join(', and ')}` : 'not replayed';
  const rest = last?.outcome === 'unlinked' ? '; the last ones continue no backup' : '';
  return headLine(path, `${plural(pieceCount, 'piece')}, ${replayed}${rest}`);
}

/** Returns the last line, such as `50 backups: 44 good, 6 damaged`. Other states are named only if they occur. */
export function backupCountLine(result: VerifyResult): string {
  const inputs = listBackupInputs(result);
  const count = (state: BackupState): number => inputs.filter((input) => toState(input) === state).length;
  const backups = plural(inputs.length - count('missing'), 'backup');
  const faults = new Set(result.pieceFolders.flatMap(({ verdict }) => (verdict === 'good' ? [] : verdict)));
  return [
    `${backups}: ${withCommas(count('good'))} good, ${withCommas(count('damaged'))} damaged`,
    count('unchecked') > 0 ? `, ${count('unchecked')} unchecked` : '',
    count('foreign') > 0 ? `, ${count('foreign')} of another cluster` : '',
    count('missing') > 0 ? `; ${plural(count('missing'), 'path')} without a backup` : '',
    faults.size > 0 ? `; pieces are ${[...faults].join(' or ')}` : '',
    result.tooOld && result.newest !== null
      ? `; ${isNewestOld(result) ? 'the newest' : 'one series'} is too old`
      : '',
    '\n',
  ].join('');
}

/** Returns the lines for stderr: the skipped files, the warnings and an exceeded age. `maxAge` is the flag as given. */
export function noticeLines(
  result: VerifyResult,
  { quiet, maxAge }: { quiet: boolean; maxAge: string | undefined },
): string[] {
  const { inputs, skipped, warnings, tooOld } = result;
  const inVerdicts = new Set(summarizeWarnings(inputs));
  const hasLayout = inputs.some(({ path }) => isNamedAsBackup(path));
  const mayBeOther = (input: VerifiedInput): boolean =>
    toState(input) === 'unchecked' && hasLayout && !isNamedAsBackup(input.path);
  const skippedLines = quiet ? [] : skipped.map(({ path, reason }) => `skipped ${path}: ${reason}`);
  // The row of each series has its warnings and its age.
  if (result.fleet) return skippedLines;
  return [
    ...skippedLines,
    ...warnings.filter((warning) => !inVerdicts.has(warning)).map((warning) => `Warning: ${warning}`),
    ...(listBackupInputs(result).some(mayBeOther)
      ? [`To skip a file that is not meant to be a backup, add ${flagText('exclude')} GLOB.`]
      : []),
    ...(tooOld ? [`Error: ${describeAge(result, `${flagText('max-age')} ${maxAge}`)}`] : []),
  ];
}

/** Returns whether the newest of all backups is too old. Otherwise only that of another series can be. */
function isNewestOld(result: VerifyResult): boolean {
  const time = findJudgedTime(result, result.newest);
  const limit = { nowMs: Date.parse(result.checkedAt), maxAgeMs: result.maxAgeMs ?? undefined };
  return isTooOld(time === null ? undefined : Date.parse(time), limit);
}

function describeAge(result: VerifyResult, limit: string): string {
  const { inputs, newest, checkedAt, maxAgeMs } = result;
  const input = inputs.find(({ path }) => path === newest);
  if (!input) return `there is no backup within ${limit}`;
  if (!isNewestOld(result)) return `a series has no usable backup within ${limit}`;
  const backup = `the newest backup, ${input.path} of ${timeText(input.modifiedAt!)}`;
  const isFileOld = Date.parse(checkedAt) - Date.parse(input.modifiedAt!) > maxAgeMs!;
  if (isFileOld) return `${backup}, is older than ${limit}`;
  const lastWrite = timeText(input.kubernetes!.lastWriteAt!);
  return `${backup}, has data that is older than ${limit}: Kubernetes last wrote to it at about ${lastWrite}`;
}
