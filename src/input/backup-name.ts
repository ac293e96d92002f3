/**
 * The names that `backup` gives its files, such as `etcd-20260302T090000.000Z-cdf818194e3a8c32-r3200-k398-5f0c9a1e.db.gz`.
 * They sort by time. They hold all that retention needs, so it takes neither a download nor a secret key.
 */
import { randomBytes } from 'node:crypto';
import { basename } from 'node:path';

export interface BackupName {
  /** Time at which the backup was requested, in milliseconds since 1970. */
  timeMs: number;
  clusterId: bigint;
  revision: number;
  keyCount: number;
}

/** Two consecutive backups of a cluster, of which the later one may lack data. */
export interface Fall<T> {
  before: T;
  after: T;
}

export const NAME_START = 'etcd-';
/** The end of the name of a backup that has not passed its checks. */
export const FAILED_SUFFIX = /\.(?:damaged|unchecked)$/;
const NAME =
  /^etcd-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([0-9a-f]{16})-r(\d+)-k(\d+)-[0-9a-f]{8}\.(?:db\.gz|db\.gz\.age|tar\.gz\.age)$/;

/** Returns a new name. Its random part keeps the names of two jobs apart. */
export function formatBackupName(
  { timeMs, clusterId, revision, keyCount }: BackupName,
  suffix: '.db.gz' | '.db.gz.age' | '.tar.gz.age',
): string {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  const cluster = clusterId.toString(16).padStart(16, '0');
  return `${NAME_START}${time}-${cluster}-r${revision}-k${keyCount}-${randomBytes(4).toString('hex')}${suffix}`;
}

/** Returns undefined for any name that {@link formatBackupName} does not return. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, year, month, dayAndHour, minute, second, cluster, revision, keyCount] = NAME.exec(name) ?? [];
  const timeMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (cluster === undefined || Number.isNaN(timeMs)) return undefined;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    revision: Number(revision),
    keyCount: Number(keyCount),
  };
}

/** Returns each fall of the revision, or of the key count by more than half. `backups` are in order of time. */
export function findFalls<T extends BackupName>(backups: readonly T[]): Array<Fall<T>> {
  return backups
    .slice(1)
    .map((after, index) => ({ before: backups[index]!, after }))
    .filter(({ before, after }) => after.revision < before.revision || after.keyCount < before.keyCount / 2);
}

export function describeFall({ before, after }: Fall<BackupName>): string {
  return after.revision < before.revision
    ? `the revision fell from ${before.revision} to ${after.revision}`
    : `the key count fell from ${before.keyCount} to ${after.keyCount}`;
}

/** Returns a sentence if the names show that an older backup has data which the newest one, at `path`, lacks. */
export function doubtAboutNewest(path: string, all: ReadonlyArray<{ path: string }>): string | undefined {
  const newest = parseBackupName(basename(path));
  if (!newest) return undefined;
  const named = all.flatMap((backup) => {
    const name = parseBackupName(basename(backup.path));
    return name ? { ...name, path: backup.path } : [];
  });
  named.sort((a, b) => a.timeMs - b.timeMs);
  const own = named.filter(({ clusterId }) => clusterId === newest.clusterId);
  const fall = findFalls(own).at(-1);
  if (fall) return `${describeFall(fall)}: ${fall.before.path} may have more data`;
  const other = named.findLast(({ clusterId }) => clusterId !== newest.clusterId);
  if (!other || other.revision <= newest.revision || own.some(({ timeMs }) => timeMs <= other.timeMs))
    return undefined;
  return `the cluster id changed and the revision fell: ${other.path} may have more data`;
}
