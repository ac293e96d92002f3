/** Judges verified backups together: their states, the age of the newest one, and whether its revision advanced. */
import { basename } from 'node:path';
import { findBackupTimeMs, findDataTimeMs, isTooOld, judgeAges } from '../../backups/age.ts';
import { CLOCK_SKEW_MS, type Series } from '../../backups/catalog.ts';
import { isFall } from '../../backups/falls.ts';
import { nameWithoutTime, parseGardenerName, timeInName, zoneUncertaintyMs } from '../../backups/layouts.ts';
import { parseBackupName } from '../../backups/name.ts';
import { inOrderOfTime } from '../../backups/order.ts';
import { describeShortfall, listSeriesWarnings } from '../../backups/warnings.ts';
import { timeText } from '../../base/text/time.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { worstOutcome } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import type { ListedBackup, SkippedFile } from '../../input/backup-list.ts';
import { statInput } from '../../input/operand.ts';
import { BACKUP_STATES, type BackupState } from './states.ts';

export interface CheckedBackup {
  path: string;
  state: BackupState;
  /** Modification time in milliseconds since 1970. */
  modifiedMs: number | undefined;
  sizeBytes: number | undefined;
  /** Device and inode, which links to one file share, or else the path. */
  identity: string | undefined;
  /** Revision of a good backup. Undefined if the layer `content` was not checked. */
  revision: number | undefined;
  kubernetes?: KubeNeeds | undefined;
  /** Whether it has only one prefix, so that it never counts as the newest. */
  isPart?: boolean;
}

export interface BackupSummary {
  /** The worst state, or `too-old` if all backups are good but the newest is too old. */
  verdict: BackupState | 'too-old';
  checkedMs: number;
  /** Sorted by state, then from newest to oldest. */
  backups: CheckedBackup[];
  skipped: readonly SkippedFile[];
  /** Warnings from the names, such as an open fall or a silent series. */
  doubts: readonly string[];
  newest: CheckedBackup | undefined;
  newestGood: CheckedBackup | undefined;
  /** The good backup before `newestGood`, of its own series if it has one, except those that other hosts took at the same time. */
  previousGood: CheckedBackup | undefined;
  /** Undefined unless two good backups have a known revision. */
  hasAdvanced: boolean | undefined;
  maxAgeMs: number | undefined;
  /** Whether there is a maximum age, and the newest backup or its last write is not within it. */
  isTooOld: boolean;
  /** Whether only the date in the name of the newest backup exceeds the maximum age, in any time zone. */
  isOldByName: boolean;
  /** Backups with a time in the future. They never count as the newest, or they would hide a stopped backup job. */
  postdated: CheckedBackup[];
}

/** Reduces a report to the facts that a summary needs, and adds the time and size of the file. */
export function checkedBackup(report: VerifyReport, listed?: ListedBackup): CheckedBackup {
  const { path, facts } = report;
  // A local file may have been replaced since it was listed.
  const stat = statInput(path);
  const { modifiedMs, sizeBytes } = stat
    ? { modifiedMs: stat.mtimeMs, sizeBytes: stat.size }
    : (listed ?? {});
  const state = judgeBackup(report, sizeBytes !== undefined);
  return {
    path,
    state,
    modifiedMs: findBackupTimeMs({ path, modifiedMs }, Date.now()),
    sizeBytes,
    identity: stat ? `${stat.dev} ${stat.ino}` : path,
    revision: state === 'good' ? facts.revision : undefined,
    kubernetes: facts.kubernetes,
    ...(report.origin?.prefix !== undefined && { isPart: true }),
  };
}

function judgeBackup(report: VerifyReport, exists: boolean): BackupState {
  const outcome = worstOutcome([report]);
  if (outcome === 'damage') return 'damaged';
  if (report.cluster?.isSame === false) return 'foreign';
  if (outcome === 'good') return 'good';
  return !exists && report.findings[0]?.code === 'io.not-found' ? 'missing' : 'unchecked';
}

interface SummaryOptions {
  nowMs: number;
  maxAgeMs?: number | undefined;
  skipped?: readonly SkippedFile[];
  /** The series of all listed files, including those that were not read. */
  series?: readonly Series[];
  doubts?: readonly string[];
}

/** Summarizes the backups of one cluster. The verdict is never `good` without a good backup. */
export function summarizeBackups(checked: readonly CheckedBackup[], options: SummaryOptions): BackupSummary {
  const { nowMs, maxAgeMs, skipped = [], series = [], doubts = [] } = options;
  // If two files have the same time, the later name counts as newer.
  const byTime = inOrderOfTime(checked, nowMs).toReversed();
  const isPostdated = ({ modifiedMs = 0 }: CheckedBackup): boolean => modifiedMs > nowMs + CLOCK_SKEW_MS;
  const postdated = byTime.filter(isPostdated);
  const dated = byTime.filter(
    (backup) => backup.modifiedMs !== undefined && !isPostdated(backup) && !backup.isPart,
  );
  const [newest] = dated;
  const [newestGood, ...older] = dated.filter(({ state }) => state === 'good');
  const comparable = older.filter(
    ({ identity, path }) => identity !== newestGood!.identity && !isOfSameRound(path, newestGood!.path),
  );
  const own = series.find(({ backups }) => backups.some(({ path }) => path === newestGood?.path));
  const isOwn = ({ path }: CheckedBackup): boolean =>
    own?.backups.some((stored) => stored.path === path) ?? false;
  const previousGood = comparable.find(isOwn) ?? comparable[0];
  const inState = (wanted: BackupState): CheckedBackup[] => byTime.filter(({ state }) => state === wanted);
  const backups = BACKUP_STATES.flatMap(inState);
  const newestMs = findDataTimeMs(newest?.modifiedMs ?? -Infinity, newest?.kubernetes);
  const ages = judgeAges(series, { nowMs, maxAgeMs });
  // The newest file may be one that `backup` has not named.
  const isOld = isTooOld(newestMs, { nowMs, maxAgeMs }) || ages.isTooOld;
  const worst = backups[0]?.state ?? 'missing';
  return {
    verdict: worst === 'good' && isOld ? 'too-old' : worst,
    checkedMs: nowMs,
    backups,
    skipped,
    doubts: [...listSeriesWarnings(series), ...doubts, ...ages.warnings],
    newest,
    newestGood,
    previousGood,
    hasAdvanced:
      newestGood?.revision === undefined || previousGood?.revision === undefined
        ? undefined
        : newestGood.revision > previousGood.revision,
    maxAgeMs,
    isTooOld: isOld,
    isOldByName:
      !isOld &&
      newest?.state !== 'missing' &&
      nowMs - timeInName(newest?.path ?? '', nowMs) >
        (maxAgeMs ?? Infinity) + zoneUncertaintyMs(newest?.path ?? ''),
    postdated,
  };
}

/** Returns whether two hosts took these backups on one schedule. Their revisions can then be in any order. */
function isOfSameRound(a: string, b: string): boolean {
  const hasRevisionInName = parseBackupName(basename(a)) ?? parseGardenerName(basename(a));
  const areClose = Math.abs(timeInName(a) - timeInName(b)) <= CLOCK_SKEW_MS;
  return !hasRevisionInName && areClose && nameWithoutTime(a) !== nameWithoutTime(b);
}

/** Returns the warnings, which do not change the verdict. */
export function listWarnings(summary: BackupSummary): string[] {
  const { postdated, hasAdvanced, newestGood, previousGood, newest, isOldByName, doubts } = summary;
  const warnings = postdated.map(
    ({ path, modifiedMs }) =>
      `the time of ${path}, ${timeText(modifiedMs!)}, is in the future and is ignored`,
  );
  if (newestGood) warnings.push(...describeShortfall(newestGood.path));
  if (isOldByName)
    warnings.push(
      `by the date in its name, ${newest!.path} is too old; it may be a new copy of an old backup`,
    );
  if (hasAdvanced === false) warnings.push(...describeStandstill(newestGood!, previousGood!));
  return [...warnings, ...doubts];
}

/** The catalog reports the falls between the backups that `backup` has named. Other names have no revision. */
function describeStandstill(newest: CheckedBackup, previous: CheckedBackup): string[] {
  const hasFallen = isFall({
    before: { revision: previous.revision! },
    after: { revision: newest.revision! },
  });
  if (hasFallen && [newest, previous].every(({ path }) => parseBackupName(basename(path)))) return [];
  const change = hasFallen ? 'fell, as after a wipe or a restore' : 'did not advance';
  return [
    `the revision ${change}: ${newest.path} has ${newest.revision}, and the previous backup ${previous.path} has ${previous.revision}`,
  ];
}
