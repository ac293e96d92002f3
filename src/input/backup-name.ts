/**
 * The names that `backup` gives its files, such as `etcd-20260302T090000.000Z-cdf818194e3a8c32-r3200-i3210-o2x9c1e-5f0c9a1e.db.gz`.
 * They sort by time. They describe the cluster and its history, so that pruning needs neither a download nor a secret key.
 */
import { randomBytes } from 'node:crypto';
import { basename } from 'node:path';

export interface BackupName {
  /** Time at which the backup was requested, in milliseconds since 1970. */
  timeMs: number;
  clusterId: bigint;
  revision: number;
  /** Consistent index. */
  index?: number | undefined;
  /** Revision and hex digest of the oldest record. */
  oldest?: { revision: number; digest: string } | undefined;
}

/** Jobs that start within this time can get their backups in either order. */
const CONCURRENT_MS = 1000;
const FOLLOWED_MS_MAX = 24 * 3_600_000;

export const NAME_START = 'etcd-';
/** The end of the name of a backup that has not passed its checks. */
export const FAILED_SUFFIX = /\.(?:damaged|unchecked|disputed)$/;
const NAME =
  /^etcd-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([0-9a-f]{16})-r(\d+)(?:-i(\d+))?(?:-o(\d+)x([0-9a-f]+))?-[0-9a-f]{8}\.db\.gz(?:\.age)?$/;

/** Returns a new name. Its random part keeps the names of two jobs apart. */
export function formatBackupName(
  { timeMs, clusterId, revision, index, oldest }: BackupName,
  isEncrypted: boolean,
): string {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  const cluster = clusterId.toString(16).padStart(16, '0');
  const suffix = isEncrypted ? '.db.gz.age' : '.db.gz';
  const marks = (index ? `-i${index}` : '') + (oldest ? `-o${oldest.revision}x${oldest.digest}` : '');
  return `${NAME_START}${time}-${cluster}-r${revision}${marks}-${randomBytes(4).toString('hex')}${suffix}`;
}

/** Returns undefined for any name that {@link formatBackupName} does not return. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, year, month, dayAndHour, minute, second, cluster, revision, index, oldest, digest] =
    NAME.exec(name) ?? [];
  const timeMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (cluster === undefined || Number.isNaN(timeMs)) return undefined;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    revision: Number(revision),
    ...(index && { index: Number(index) }),
    ...(digest && { oldest: { revision: Number(oldest), digest } }),
  };
}

/** Like {@link parseBackupName}, for a name with any prefix or suffix. That file still shows the history of its time. */
export function parseNameWithin(name: string): BackupName | undefined {
  return parseBackupName(/etcd-\d{8}T.*?\.db\.gz/.exec(name)?.[0] ?? '');
}

/**
 * Returns the evidence that a later backup does not continue an earlier one, or undefined if there is none. Within a
 * history, each revision takes a raft entry, records never change, and only a compaction removes them.
 */
function evidenceOfBreak(before: BackupName, after: BackupName): string | undefined {
  const revisionCount = after.revision - before.revision;
  if (revisionCount > 0 && before.index && after.index && after.index - before.index < revisionCount)
    return 'the raft log started anew';
  const [old, now] = [before.oldest, after.oldest];
  if (old && old.revision === now?.revision && old.digest !== now.digest) return 'the oldest record changed';
  if (after.timeMs - before.timeMs <= CONCURRENT_MS) return undefined;
  if (after.revision < before.revision) return 'the revision fell or the clock was set back';
  return old && now && now.revision < old.revision ? 'a compacted record came back' : undefined;
}

/**
 * Returns the time for the name of a new backup. It is after those of the stored backups, so that a clock that is
 * behind cannot reverse their order. A time far ahead is followed only to record a break of the history, because one
 * wrong clock would otherwise falsify all later names.
 */
export function timeForName(backup: BackupName, stored: readonly BackupName[]): number {
  const lastOf = (names: readonly BackupName[]): number =>
    names.reduce((last, one) => Math.max(last, one.timeMs), -Infinity);
  const isBreak = stored.some((one) => evidenceOfBreak(one, { ...backup, timeMs: Infinity }));
  const lastMs = lastOf(stored.filter(({ timeMs }) => isBreak || timeMs < backup.timeMs + FOLLOWED_MS_MAX));
  return backup.timeMs > lastMs ? backup.timeMs : lastMs + CONCURRENT_MS + 1;
}

export interface HistoryBreak<T> {
  /** The first backup of the new history, and the last one that it does not continue. */
  first: T;
  before: T;
  evidence: string;
}

/** Returns the start of the newest history, unless all backups can have one history. */
export function findLastBreak<T extends BackupName>(backups: readonly T[]): HistoryBreak<T> | undefined {
  let found: HistoryBreak<T> | undefined;
  let history: T[] = [];
  for (const after of backups.toSorted((a, b) => a.timeMs - b.timeMs)) {
    const before = history.findLast((one) => evidenceOfBreak(one, after));
    if (before) [found, history] = [{ before, first: after, evidence: evidenceOfBreak(before, after)! }, []];
    history.push(after);
  }
  return found;
}

/** Returns a sentence if the names show that an older backup has data which the newest one lacks. */
export function doubtAboutNewest(path: string, others: ReadonlyArray<{ path: string }>): string | undefined {
  const newest = parseBackupName(basename(path));
  if (!newest) return undefined;
  const named = others.flatMap((other) => {
    const name = parseBackupName(basename(other.path));
    return other.path !== path && name ? { ...name, path: other.path } : [];
  });
  const own = named.filter(({ clusterId }) => clusterId === newest.clusterId);
  const broken = findLastBreak([...own.filter(({ timeMs }) => timeMs < newest.timeMs), { ...newest, path }]);
  const isHigher = ({ revision }: BackupName): boolean => revision > newest.revision;
  const signs = [
    [
      'the revision fell',
      own.findLast((one) => isHigher(one) && Math.abs(newest.timeMs - one.timeMs) > CONCURRENT_MS),
    ],
    [broken?.evidence, broken?.before],
    ['the cluster id changed and the revision fell', predecessorsOf(newest, named).findLast(isHigher)],
  ] as const;
  const [evidence, other] = signs.find(([, one]) => one) ?? [];
  return other && `${evidence}, as after a wipe or a restore: ${other.path} may have more data`;
}

/** Returns the backups of the clusters that have had none since the first backup of this cluster. */
function predecessorsOf<T extends BackupName>(backup: BackupName, others: readonly T[]): T[] {
  const own = others.filter(({ clusterId }) => clusterId === backup.clusterId);
  const firstMs = own.reduce((first, { timeMs }) => Math.min(first, timeMs), backup.timeMs);
  const active = new Set(others.filter(({ timeMs }) => timeMs >= firstMs).map(({ clusterId }) => clusterId));
  return others.filter(({ clusterId }) => !active.has(clusterId));
}
