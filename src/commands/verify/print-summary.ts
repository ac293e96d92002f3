/** Formats a summary of backups as text, JSON or table rows. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import type { BackupSummary, CheckedBackup } from './backup-summary.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { wrapped } from '../../ui/print/text.ts';

const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');

/** Returns one line for each backup. */
export function backupLines({ backups }: BackupSummary): string {
  const stateWidth = backups.reduce((width, { state }) => Math.max(width, state.length), 0);
  const pathWidth = backups.reduce((width, { path }) => Math.max(width, path.length), 0);
  const line = (backup: CheckedBackup): string =>
    wrapped(
      `${backup.state.toUpperCase().padEnd(stateWidth)}  ${escapeControls(backup.path).padEnd(pathWidth)} `,
      ` ${detailOf(backup)}`,
      stateWidth + 2,
    );
  return backups.map(line).join('');
}

function detailOf({
  kind,
  verdict,
  modifiedMs,
  sizeBytes,
  revision,
  alarms = [],
  problem,
}: CheckedBackup): string {
  if (problem) return problem.code ? `${problem.code}: ${problem.message}` : problem.message;
  return [
    modifiedMs === undefined ? [] : timeText(modifiedMs),
    sizeBytes === undefined ? [] : humanizeBytes(sizeBytes),
    revision === undefined ? [] : `revision ${revision}`,
    kind === 'database' ? 'no SHA-256' : [],
    alarms.map((name) => `alarm ${name}`),
    verdict === 'GOOD' || alarms.length > 0 ? [] : 'with notes',
  ]
    .flat()
    .join(', ');
}

/** Returns the last line, such as `50 backups: 44 good, 6 damaged`. Other states are named only if they occur. */
export function backupCountLine({ backups, counts, newest, isTooOld }: BackupSummary): string {
  const { good, damaged, unchecked, foreign, missing } = counts;
  return [
    `${plural(backups.length - missing, 'backup')}: ${good} good, ${damaged} damaged`,
    unchecked > 0 ? `, ${unchecked} unchecked` : '',
    foreign > 0 ? `, ${foreign} of another cluster` : '',
    missing > 0 ? `; ${plural(missing, 'path')} without a backup` : '',
    isTooOld && newest ? '; the newest is too old' : '',
    '\n',
  ].join('');
}

/** Returns the warnings, which do not change the exit code. */
export function backupWarnings({
  postdated,
  hasAdvanced,
  newestGood,
  previousGood,
  newest,
  isOldByName,
  doubts,
}: BackupSummary): string[] {
  const warnings = postdated.map(
    ({ path, modifiedMs }) =>
      `the time of ${path}, ${timeText(modifiedMs!)}, is in the future and is ignored`,
  );
  if (isOldByName)
    warnings.push(
      `by the date in its name, ${newest!.path} is too old; it may be a new copy of an old backup`,
    );
  if (hasAdvanced === false && newestGood && previousGood) {
    warnings.push(
      `the revision ${newestGood.revision! < previousGood.revision! ? 'fell, as after a wipe or a restore' : 'did not advance'}: ${newestGood.path} has ${newestGood.revision}, and the previous backup ${previousGood.path} has ${previousGood.revision}`,
    );
  }
  return hasAdvanced === false && newestGood!.revision! < previousGood!.revision!
    ? warnings
    : [...warnings, ...doubts];
}

/** Returns the message for a summary that is too old. `limit` is the flag with its value. */
export function tooOldText({ newest }: BackupSummary, limit: string): string {
  if (!newest) return `there is no backup within ${limit}`;
  return `the newest backup, ${newest.path} of ${timeText(newest.modifiedMs!)}, is older than ${limit}`;
}

/** Returns one JSON object. Every field is always present, and is null if its value is unknown. */
export function backupSummaryJson(summary: BackupSummary): string {
  const { outcome, counts, newest, newestGood, maxAgeMs } = summary;
  const value = {
    outcome,
    checked: timeText(summary.checkedMs),
    counts,
    newest: newest && backupJson(newest),
    newestGood: newestGood && backupJson(newestGood),
    maxAgeSeconds: maxAgeMs && maxAgeMs / 1000,
    isTooOld: summary.isTooOld,
    hasAdvanced: summary.hasAdvanced,
    warnings: backupWarnings(summary),
    backups: summary.backups.map(backupJson),
    skipped: summary.skipped.map(({ path, reason }) => ({ path, reason })),
  };
  return `${JSON.stringify(value, (_name, field: unknown) => field ?? null)}\n`;
}

function backupJson({
  path,
  state,
  verdict,
  modifiedMs,
  sizeBytes,
  revision,
  problem,
}: CheckedBackup): object {
  const modified = modifiedMs === undefined ? undefined : timeText(modifiedMs);
  return {
    path,
    state,
    verdict,
    modified,
    size: sizeBytes,
    revision,
    code: problem?.code,
    message: problem?.message,
  };
}

/** Returns the entry for `table` and `fields`. */
export function backupEntry(backup: CheckedBackup): ReportEntry {
  return [
    { field: 'State', column: 'state', value: backup.state },
    { field: 'Path', column: 'path', value: backup.path },
    { field: 'Detail', column: 'detail', value: detailOf(backup) },
  ];
}
