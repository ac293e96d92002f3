/** Decides from the names alone which backups of a series stay, and why. */
import { type BackupMark, type BackupName, isUsable, parseBackupName } from '../../input/backup-name.ts';
import { type Fall, findFalls } from '../../input/backup-series.ts';
import type { FolderEntry } from '../../input/folder-entry.ts';

/** The compressed backup of an empty cluster is larger, so a smaller file counts as damaged. */
const STORED_BYTES_MIN = 256;
const DAY_MS = 86_400_000;
/** 1970 began three days after a Monday. */
const WEEK_START_MS = -3 * DAY_MS;

/** The rules of retention. A backup stays if any rule keeps it. Without a rule, all stay. */
export interface RetentionRules {
  /** Number of newest backups to keep, including the new one. */
  keep?: number | undefined;
  /** Number of days of which the first backup stays. Only days with a backup count, in UTC. */
  keepDaily?: number | undefined;
  /** The same for weeks, which begin on Monday. */
  keepWeekly?: number | undefined;
  /** The same for months. */
  keepMonthly?: number | undefined;
}

/** The reason why a backup stays. */
export type KeepReason =
  | 'newest'
  | 'last'
  | 'daily'
  | 'weekly'
  | 'monthly'
  | 'included-files'
  | 'fall'
  | 'first-marked'
  | 'newest-is-marked'
  | 'future'
  | 'no-source'
  | 'no-rule';

export interface StoredBackup extends BackupName {
  name: string;
  sizeBytes: number | undefined;
}

export interface Retention {
  /** The reasons of each backup, the oldest backup first. One without a reason has expired. */
  reasons: Map<StoredBackup, KeepReason[]>;
  falls: Array<Fall<StoredBackup>>;
}

/** Each rule keeps the first backup of its newest periods. For `keep`, each backup is a period. */
const RULES: ReadonlyArray<[keyof RetentionRules, KeepReason, (timeMs: number, index: number) => number]> = [
  ['keep', 'last', (_, index) => index],
  ['keepDaily', 'daily', (timeMs) => Math.floor(timeMs / DAY_MS)],
  ['keepWeekly', 'weekly', (timeMs) => Math.floor((timeMs - WEEK_START_MS) / (7 * DAY_MS))],
  ['keepMonthly', 'monthly', (timeMs) => new Date(Math.floor(timeMs / DAY_MS) * DAY_MS).setUTCDate(1)],
];

/** The rules apply to each group by itself, so that a worse backup never displaces a better one. The best comes first. */
const GROUPS: ReadonlyArray<readonly BackupMark[]> = [['good'], ['incomplete'], ['damaged', 'unchecked']];

const hasRules = (rules: RetentionRules): boolean => RULES.some(([key]) => rules[key] !== undefined);

/** Returns the backups in a listing, the oldest first. */
export function parseListing(entries: readonly FolderEntry[]): StoredBackup[] {
  const backups = entries.flatMap(({ name, isDirectory, sizeBytes }): StoredBackup | [] => {
    const parsed = isDirectory ? undefined : parseBackupName(name);
    if (!parsed) return [];
    const isStub = (sizeBytes ?? Infinity) < STORED_BYTES_MIN && isUsable(parsed);
    return { ...parsed, name, sizeBytes, mark: isStub ? 'damaged' : parsed.mark };
  });
  return backups.sort((a, b) => a.timeMs - b.timeMs);
}

/** Applies the rules to one series, which is in order of time. The backups after the time `nowMs` count for nothing. */
export function planRetention(
  series: readonly StoredBackup[],
  rules: RetentionRules,
  nowMs: number,
): Retention {
  const reasons = new Map(series.map((backup): [StoredBackup, KeepReason[]] => [backup, []]));
  const keep = (reason: KeepReason, backups: readonly StoredBackup[]): void => {
    for (const backup of new Set(backups)) reasons.get(backup)!.push(reason);
  };
  const past = series.filter(({ timeMs }) => timeMs <= nowMs);
  const falls = findFalls(past.filter(isUsable));
  const newest = past.at(-1);
  keep('future', series.slice(past.length));
  if (newest?.source === undefined) keep('no-source', past);
  else if (!hasRules(rules)) keep('no-rule', past);
  else {
    keep('newest', [newest]);
    const newestRank = GROUPS.findIndex((marks) => marks.includes(newest.mark));
    for (const [rank, marks] of GROUPS.entries()) {
      const group = past.filter(({ mark }) => marks.includes(mark));
      for (const [key, reason, periodOf] of RULES)
        keep(reason, firstOfPeriods(group, periodOf, rules[key] ?? 0));
      if (rank > 0) keep('first-marked', group.slice(0, 1));
      if (rank < newestRank) keep('newest-is-marked', group);
    }
    const bundles = past.filter(({ mark, extension }) => mark === 'good' && extension === '.tar.gz.age');
    keep('included-files', bundles.slice(-1));
  }
  const sides = falls.flatMap(({ before, after }) => [before, after]);
  keep('fall', sides);
  return { reasons, falls };
}

function firstOfPeriods(
  backups: readonly StoredBackup[],
  periodOf: (timeMs: number, index: number) => number,
  count: number,
): StoredBackup[] {
  if (count === 0) return [];
  const periods = backups.map(({ timeMs }, index) => periodOf(timeMs, index));
  return backups.filter((_, index) => periods[index] !== periods[index - 1]).slice(-count);
}
