/** Decides from the names alone which backups of a series stay, and why. */
import type { Series, StoredBackup } from './catalog.ts';
import { hasSuccessor } from './clusters.ts';
import { findDeepestFall, findFalls } from './falls.ts';
import { type BackupMark, isUsable } from './name.ts';

const DAY_MS = 86_400_000;
/** 1970 began three days after a Monday. */
const WEEK_START_MS = -3 * DAY_MS;

/** The rules of retention. A backup stays if any rule keeps it. Without a rule, all stay. */
export interface RetentionRules {
  /** Number of newest backups to keep, including the new one. With `follow`, it counts periods, and all their backups stay. */
  keep?: number | undefined;
  /** Number of days of which the first backup stays. Only days with a backup count, in UTC. */
  keepDaily?: number | undefined;
  /** The same for weeks, which begin on Monday. */
  keepWeekly?: number | undefined;
  /** The same for months. */
  keepMonthly?: number | undefined;
}

/** The rules of one run. */
export interface RunRules extends RetentionRules {
  /** The time between two backups of `follow`. */
  periodSeconds?: number | undefined;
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
  | 'last-of-cluster'
  | 'other-cluster'
  | 'first-marked'
  | 'newest-is-marked'
  | 'future'
  | 'other-rules'
  | 'no-source'
  | 'no-rule';

/** The reasons of each backup, the oldest backup first. One without a reason has expired. */
export type Retention = Map<StoredBackup, KeepReason[]>;

/** `own` applies the rules only to the backups that were stored under them, as a run does. */
export type RetentionScope = 'own' | 'all';

type Keep = (reason: KeepReason, backups: ReadonlyArray<StoredBackup | undefined>) => void;

interface Rule {
  key: keyof RetentionRules;
  /** Its mark in the name of a backup. */
  letter: string;
  reason: KeepReason;
  periodOf: (timeMs: number) => number;
}

/** Each of these rules keeps the first backup of its newest periods. */
const RULES: readonly Rule[] = [
  { key: 'keepDaily', letter: 'd', reason: 'daily', periodOf: (timeMs) => Math.floor(timeMs / DAY_MS) },
  {
    key: 'keepWeekly',
    letter: 'w',
    reason: 'weekly',
    periodOf: (timeMs) => Math.floor((timeMs - WEEK_START_MS) / (7 * DAY_MS)),
  },
  {
    key: 'keepMonthly',
    letter: 'm',
    reason: 'monthly',
    periodOf: (timeMs) => new Date(Math.floor(timeMs / DAY_MS) * DAY_MS).setUTCDate(1),
  },
];

/** A backup competes only with those of its rank and of better ones, so a worse backup never displaces a better one. */
const RANKS: Record<BackupMark, number> = {
  good: 0,
  unencrypted: 1,
  incomplete: 2,
  damaged: 3,
  unchecked: 3,
};

const isGood = ({ mark }: StoredBackup): boolean => mark === 'good';

/** Returns the rules as the name of a backup has them, such as `n7d14`. It is empty if there is none. */
export function formatRules(rules: RunRules): string {
  const fields = [
    { key: 'keep', letter: 'n' } as const,
    ...RULES,
    { key: 'periodSeconds', letter: 'p' } as const,
  ];
  return fields.map(({ key, letter }) => (rules[key] === undefined ? '' : `${letter}${rules[key]}`)).join('');
}

const readCount = ({ rules }: StoredBackup, letter: 'n' | 'p'): number =>
  Number(new RegExp(`${letter}(\\d+)`).exec(rules)?.[1] ?? 0);

/** Returns the length of the periods of the job that has stored a backup, if that job follows the WAL. */
export const readPeriodSeconds = (backup: StoredBackup): number | undefined =>
  readCount(backup, 'p') || undefined;

/**
 * Returns the backups of the last `keep` periods. A backup without a period is one by itself. In the scope `own`, each
 * backup counts by the `keep` that it was stored under.
 */
export function listRecent<T extends StoredBackup>(
  backups: readonly T[],
  { keep = 0, scope }: RetentionRules & { scope: RetentionScope },
): T[] {
  const findPeriod = (backup: T): string => {
    const periodMs = readCount(backup, 'p') * 1000;
    return periodMs > 0 ? `${periodMs} ${Math.floor(backup.timeMs / periodMs)}` : backup.path;
  };
  const periods = [...Map.groupBy(backups, findPeriod).values()];
  return periods.flatMap((period, at) =>
    period.filter((backup) => periods.length - at <= (scope === 'own' ? readCount(backup, 'n') : keep)),
  );
}

export function planRetention(series: Series, rules: RunRules, scope: RetentionScope): Retention {
  const reasons: Retention = new Map(series.backups.map((backup) => [backup, []]));
  const keep: Keep = (reason, backups) => {
    for (const backup of new Set(backups)) if (backup) reasons.get(backup)!.push(reason);
  };
  const { past } = series;
  const ownRules = formatRules(rules);
  keep('future', series.backups.slice(past.length));
  if (ownRules === '') {
    keep('no-rule', past);
    return reasons;
  }
  const earlierIds = new Set(past.map(({ clusterId }) => clusterId)).difference(new Set([series.clusterId]));
  const undecidedIds = new Set([...earlierIds].filter((clusterId) => !hasSuccessor(clusterId, past)));
  const findExemption = (backup: StoredBackup): KeepReason | undefined => {
    if (scope === 'own' && backup.source === undefined) return 'no-source';
    if (scope === 'own' && backup.rules !== ownRules) return 'other-rules';
    return undecidedIds.has(backup.clusterId) ? 'other-cluster' : undefined;
  };
  const groups = Map.groupBy(past, findExemption);
  for (const [reason, backups] of groups) if (reason) keep(reason, backups);
  const ruled = groups.get(undefined) ?? [];
  applyRules(ruled, rules, keep);
  // A run that has failed removes no good backup. These do not grow in number meanwhile.
  if (scope === 'own' && ruled.at(-1)?.mark !== 'good') keep('newest-is-marked', ruled.filter(isGood));
  pinFalls(series, undecidedIds, keep);
  pin(series, ruled, keep);
  return reasons;
}

function applyRules(backups: readonly StoredBackup[], rules: RetentionRules, keep: Keep): void {
  const last = backups.at(-1);
  if (!last) return;
  keep('newest', [last]);
  for (const rank of new Set(backups.map(({ mark }) => RANKS[mark]))) {
    const hasRank = ({ mark }: StoredBackup): boolean => RANKS[mark] === rank;
    const competing = backups.filter(({ mark }) => RANKS[mark] <= rank);
    keep('last', listRecent(competing, { ...rules, scope: 'all' }).filter(hasRank));
    for (const rule of RULES)
      keep(rule.reason, selectFirstOfPeriods(competing, rule, rules[rule.key] ?? 0).filter(hasRank));
  }
  const sinceGood = backups.slice(backups.findLastIndex(isGood) + 1);
  keep('first-marked', [sinceGood[0]]);
}

/** Returns the first backup of each cluster id in each of the last `count` periods. */
function selectFirstOfPeriods(
  backups: readonly StoredBackup[],
  { periodOf }: Rule,
  count: number,
): StoredBackup[] {
  if (count === 0) return [];
  const periods = [...Map.groupBy(backups, ({ timeMs }) => periodOf(timeMs)).values()];
  return periods
    .slice(-count)
    .flatMap((period) => [...Map.groupBy(period, ({ clusterId }) => clusterId).values()])
    .map(([first]) => first!);
}

/** Keeps the last fall, the deepest and the open one. The backups of an id that may be a second cluster displace none of them. */
function pinFalls({ past, falls, openFall }: Series, undecidedIds: ReadonlySet<bigint>, keep: Keep): void {
  const decided = past.filter((backup) => isUsable(backup) && !undecidedIds.has(backup.clusterId));
  const pinned = [falls, findFalls(decided)].flatMap((each) => [each.at(-1), findDeepestFall(each)]);
  // Without the backup after it, a fall would move to a later one, or vanish with its pin.
  keep(
    'fall',
    [...pinned, openFall].flatMap((fall) => [fall?.before, fall?.after]),
  );
}

/** Keeps what else no rule can replace. The number of these backups grows only with the number of cluster ids. */
function pin({ past, rivals }: Series, ruled: readonly StoredBackup[], keep: Keep): void {
  const isBundle = ({ extension }: StoredBackup): boolean => extension.startsWith('.tar.');
  for (const own of Map.groupBy(ruled.filter(isGood), (backup) => backup.rules).values())
    keep('included-files', [own.findLast(isBundle)]);
  for (const own of Map.groupBy(past.filter(isUsable), ({ clusterId }) => clusterId).values()) {
    const last = own.findLast(isGood) ?? own.at(-1);
    if (last !== ruled.at(-1)) keep('last-of-cluster', [last]);
  }
  // These show that the ids alternate. Without them, an earlier id of the other cluster would count as one of this cluster.
  const lastOfIds = new Map(rivals.flat().map((rival) => [rival.clusterId, rival]));
  const witnesses = [...lastOfIds.values()].map((rival) =>
    past.findLast(({ timeMs }) => timeMs < rival.timeMs),
  );
  keep('other-cluster', witnesses);
}

/** Returns the backups that have expired, the oldest first. */
export const listExpired = (retention: Retention): StoredBackup[] =>
  [...retention].flatMap(([backup, reasons]) => (reasons.length === 0 ? backup : []));
