/**
 * Distinguishes a restore from a second cluster among the backups of one source. Both bring a new cluster id. After a restore,
 * the old id stays away, or returns without its data after a wipe. Two clusters go on side by side.
 */
import { isFall } from './falls.ts';
import { type BackupName, isUsable } from './name.ts';

/** A job is overdue after this many of its periods, which leaves room for a random delay. */
const OVERDUE_PERIODS = 1.5;

/** Returns the longer of the last two intervals, because a run by hand shortens one. It is 0 for a single backup. */
function estimatePeriodMs(backups: readonly BackupName[]): number {
  const times = backups.slice(-3).map(({ timeMs }) => timeMs);
  return Math.max(0, ...times.slice(1).map((timeMs, index) => timeMs - times[index]!));
}

/**
 * Returns whether another cluster has taken the place of this id by the end of `backups`, which are in order of time.
 * The first backup of the other one proves nothing, and neither do more while the job of this one is not overdue.
 */
export function hasSuccessor(clusterId: bigint, backups: readonly BackupName[]): boolean {
  const [previous, last] = [backups.at(-2), backups.at(-1)!];
  if (last.clusterId === clusterId || previous?.clusterId !== last.clusterId) return false;
  const own = backups.filter((backup) => backup.clusterId === clusterId);
  // A single backup has no period, so that of the earlier ones stands in.
  const paced = own.length > 1 ? own : backups.slice(0, backups.indexOf(own[0]!) + 1);
  return last.timeMs - own.at(-1)!.timeMs > OVERDUE_PERIODS * estimatePeriodMs(paced);
}

/** Returns the backups of two ids, and the indexes at which the id changes among them. */
function traceIds(
  ids: readonly bigint[],
  all: readonly BackupName[],
): { backups: BackupName[]; changes: number[] } {
  const backups = all.filter(({ clusterId }) => ids.includes(clusterId));
  const hasChanged = (index: number): boolean => backups[index]!.clusterId !== backups[index - 1]!.clusterId;
  return { backups, changes: [...backups.keys()].slice(1).filter(hasChanged) };
}

/** Returns whether a backup has less than an earlier one, unless that one is plainly of another cluster. */
function isAfterLoss(after: BackupName, all: readonly BackupName[]): boolean {
  const fuller = all
    .slice(0, all.indexOf(after))
    .filter((before) => isUsable(before) && isFall({ before, after }));
  const ids = new Set(fuller.map(({ clusterId }) => clusterId));
  return [...ids].some((id) => traceIds([id, after.clusterId], all).changes.length <= 2);
}

/** Returns whether two ids are those of two clusters. `all` are the backups of their source, in order of time. */
function doAlternate(ids: readonly bigint[], all: readonly BackupName[]): boolean {
  const { backups, changes } = traceIds(ids, all);
  if (changes.length !== 2) return changes.length > 2;
  // Only the first id has returned.
  const [left, returned] = changes as [number, number];
  if (hasSuccessor(backups[0]!.clusterId, backups.slice(0, returned))) return false;
  const before = backups.slice(0, left).findLast(isUsable);
  const after = backups.slice(returned).find(isUsable);
  if (!before || !after) return true;
  // A cluster that was wiped before its restore can be wiped again, and then has no less than it had.
  return !isFall({ before, after }) && !isAfterLoss(before, all);
}

/** Returns the ids that each cluster has had. The backups are those of one source, in order of time. */
export function groupClusterIds(backups: readonly BackupName[]): bigint[][] {
  const byId = Map.groupBy(backups, ({ clusterId }) => clusterId);
  const endMs = (ids: readonly bigint[]): number =>
    Math.max(...ids.map((id) => byId.get(id)!.at(-1)!.timeMs));
  const areApart = (a: bigint, b: bigint): boolean =>
    endMs([a]) >= byId.get(b)![0]!.timeMs && doAlternate([a, b], backups);
  const clusters: bigint[][] = [];
  for (const id of byId.keys()) {
    const candidates = clusters.filter((ids) => !ids.some((other) => areApart(other, id)));
    const continued = candidates.toSorted((a, b) => endMs(a) - endMs(b)).at(-1);
    if (continued) continued.push(id);
    else clusters.push([id]);
  }
  return clusters;
}
