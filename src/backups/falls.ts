/** Decides whether a cluster has lost data between two backups, and for how long that matters. */

/** The time for which a fall stays open, measured by the later backups. */
const OPEN_FALL_MS = 7 * 86_400_000;
/** The share of its keys with which a cluster counts as whole again. */
const REGROWN_SHARE_MIN = 0.9;

/** The size of a cluster, as a backup shows it. */
export interface ClusterSize {
  revision: number;
  /** Undefined if the keys were not counted. */
  keyCount?: number | undefined;
}

type Dated = ClusterSize & { timeMs: number; keyCount: number; clusterId: bigint };

/** Two consecutive backups, of which the later one may lack data. */
export interface Fall<T> {
  before: T;
  after: T;
}

/** Returns whether the revision is lower, or more than half of the keys are gone. */
export function isFall({ before, after }: Fall<ClusterSize>): boolean {
  return after.revision < before.revision || (after.keyCount ?? Infinity) < (before.keyCount ?? 0) / 2;
}

/** Returns the falls between usable backups, which are in order of time. */
export function findFalls<T extends ClusterSize>(backups: readonly T[]): Array<Fall<T>> {
  return backups
    .slice(1)
    .map((after, index) => ({ before: backups[index]!, after }))
    .filter(isFall);
}

/** Returns the fall that lost the most keys, and of equal ones the latest. */
export function findDeepestFall<T extends Dated>(falls: ReadonlyArray<Fall<T>>): Fall<T> | undefined {
  const countLost = ({ before, after }: Fall<T>): number => before.keyCount - after.keyCount;
  return falls.toSorted((a, b) => countLost(a) - countLost(b)).at(-1);
}

/** A new id shows a restore. Without one, the cluster may only have grown again. */
function isDataBack({ before, after }: Fall<Dated>, later: Dated): boolean {
  if (isFall({ before, after: later })) return false;
  return later.clusterId !== after.clusterId || later.keyCount >= REGROWN_SHARE_MIN * before.keyCount;
}

/** Returns the deepest fall of the last seven days whose data no later backup has again. `backups` are the usable ones. */
export function findOpenFall<T extends Dated>(
  falls: ReadonlyArray<Fall<T>>,
  backups: readonly T[],
): Fall<T> | undefined {
  const isOpen = (fall: Fall<T>): boolean =>
    backups.at(-1)!.timeMs - fall.after.timeMs < OPEN_FALL_MS &&
    !backups.slice(backups.indexOf(fall.after)).some((later) => isDataBack(fall, later));
  return findDeepestFall(falls.filter(isOpen));
}

export function describeFall({ before, after }: Fall<ClusterSize>): string {
  return after.revision < before.revision
    ? `the revision fell from ${before.revision} to ${after.revision}`
    : `the key count fell from ${before.keyCount} to ${after.keyCount}`;
}
