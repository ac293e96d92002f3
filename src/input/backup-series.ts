/** Draws conclusions from the names of backups. A series is the backups of one cluster id from one source. */
import { basename } from 'node:path';
import { formatId } from '../format/ids.ts';
import { type BackupName, isUsable, parseBackupName } from './backup-name.ts';

export interface NamedBackup extends BackupName {
  path: string;
}

/** Two consecutive backups, of which the later one may lack data. */
export interface Fall<T> {
  before: T;
  after: T;
}

type SeriesId = Pick<BackupName, 'clusterId' | 'source'>;

/** Returns the files that `backup` has named, the oldest first. */
export function parseBackupPaths(paths: readonly string[]): NamedBackup[] {
  const backups = paths.flatMap((path) => {
    const name = parseBackupName(basename(path));
    return name ? { ...name, path } : [];
  });
  return backups.sort((a, b) => a.timeMs - b.timeMs);
}

/** Returns the series in the order of their first backups. Each keeps the order of `backups`. */
export function groupBySeries<T extends SeriesId>(backups: readonly T[]): T[][] {
  return [...Map.groupBy(backups, describeSeries).values()];
}

export function describeSeries({ clusterId, source }: SeriesId): string {
  return `cluster ${formatId(clusterId)}${source === undefined ? '' : ` from ${source}`}`;
}

/** Returns a warning for each series whose newest usable backup is too old, although another series has a later one. */
export function describeSilentSeries(
  paths: readonly string[],
  { maxAgeMs, nowMs }: { maxAgeMs: number; nowMs: number },
): string[] {
  const backups = parseBackupPaths(paths).filter((backup) => isUsable(backup) && backup.timeMs <= nowMs);
  const withSource = new Set(backups.flatMap(({ clusterId, source }) => (source ? clusterId : [])));
  return groupBySeries(backups)
    .map((series) => series.at(-1)!)
    .filter((last) => last !== backups.at(-1) && nowMs - last.timeMs > maxAgeMs)
    // The job that wrote names without a source goes on with one.
    .filter(({ clusterId, source }) => source !== undefined || !withSource.has(clusterId))
    .map((last) => {
      const day = new Date(last.timeMs).toISOString().slice(0, 10);
      return `${describeSeries(last)} has had no backup since ${day}: check its job, or move its files away`;
    });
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

/** Returns whether two jobs have stored backups with one cluster id. The names cannot show whether the cluster is the same. */
export function areOfTwoSources(a: SeriesId, b: SeriesId): boolean {
  const areKnown = a.source !== undefined && b.source !== undefined;
  return areKnown && a.clusterId === b.clusterId && a.source !== b.source;
}

function describeDifference({ before, after }: Fall<NamedBackup>): string {
  const difference =
    after.revision < before.revision
      ? `revision ${before.revision}, but a later backup from source ${after.source} has ${after.revision}`
      : `${before.keyCount} keys, but a later backup from source ${after.source} has ${after.keyCount}`;
  return `${before.path} has ${difference}: two clusters have the same id, or data is lost`;
}

/**
 * Returns a sentence if the names show that an older backup has data which the newest one, at `path`, lacks. All sources
 * count, because a restored cluster may have a new one.
 */
export function doubtAboutNewest(path: string, all: ReadonlyArray<{ path: string }>): string | undefined {
  const newest = parseBackupName(basename(path));
  if (!newest || !isUsable(newest)) return undefined;
  const named = parseBackupPaths(all.map((backup) => backup.path)).filter(isUsable);
  const own = named.filter(
    ({ clusterId, timeMs }) => clusterId === newest.clusterId && timeMs <= newest.timeMs,
  );
  const ofSource = own.filter((backup) => !areOfTwoSources(backup, newest));
  const fall = findFalls(ofSource).at(-1) ?? findFalls(own).at(-1);
  if (fall && areOfTwoSources(fall.before, fall.after)) return describeDifference(fall);
  if (fall) return `${describeFall(fall)}: ${fall.before.path} may have more data`;
  const other = named.findLast(({ clusterId }) => clusterId !== newest.clusterId);
  if (!other || other.revision <= newest.revision || own.some(({ timeMs }) => timeMs <= other.timeMs))
    return undefined;
  return `the cluster id changed and the revision fell: ${other.path} may have more data`;
}
