/**
 * Chooses the backup and the pieces that lead to a point, from their names alone. The newest backup before the point has
 * every earlier write, so only the streams that go on after it count. The audit then proves that all are of one history.
 */
import { CLOCK_SKEW_MS, type Series, type StoredBackup } from './catalog.ts';
import type { Fall } from './falls.ts';
import { isUsable } from './name.ts';
import {
  type FollowedFiles,
  type FollowedBackup,
  isFollowed,
  listPiecesFrom,
  type Piece,
  type PieceStream,
} from './streams.ts';

/** A point as `--until` names it. */
export type Point = { timeMs: number } | { revision: number } | { index: number } | { deletedKey: string };

/** The files among which a point lies. */
export interface Way {
  destination: FollowedFiles;
  /** The backups from before the point, the newest first. */
  bases: FollowedBackup[];
  /** The first backup after the point, if the point has to be searched before it. */
  end: FollowedBackup | undefined;
  /** Whether the point is the newest state of `destination`, which then has no later files. */
  isAtEnd: boolean;
  /** The revision that the cluster is known to have had at the point. */
  revisionMin: number;
  /** A sentence for each piece that is missing around the point. */
  losses: string[];
  /** Backups of other sources that must have the same history, though `destination` lacks them. */
  witnesses?: StoredBackup[];
}

/** The files that a recovery reads, and what their names require of its result. */
export interface PieceRoute extends Pick<Way, 'revisionMin' | 'losses'> {
  base: FollowedBackup;
  streams: PieceStream[];
  /** The backups of other sources that no stream links to the base. They show whether those have its history. */
  witnesses: StoredBackup[];
  /** The last entry that the files hold. */
  lastIndex: number;
}

const byTime = (a: { timeMs: number }, b: { timeMs: number }): number => a.timeMs - b.timeMs;

const listBackups = ({ series }: FollowedFiles): StoredBackup[] =>
  series.flatMap(({ past }) => past).sort(byTime);

/** Returns the time of the newest file. */
export const findEndMs = (destination: FollowedFiles): number =>
  Math.max(...[listBackups(destination), ...destination.streams].map((files) => files.at(-1)?.timeMs ?? 0));

/** Returns whether a stream begins early enough to continue the backup. */
export const isContinued = ({ streams }: FollowedFiles, { clusterId, index }: FollowedBackup): boolean =>
  streams.some(([first]) => first!.clusterId === clusterId && first!.firstIndex <= index + 1);

/** Returns undefined if the point is a matter of the backups alone. Without a point, the way leads to the newest state. */
export function findWay(destination: FollowedFiles, point: Point | undefined): Way | undefined {
  if (point && 'timeMs' in point) return findWayToTime(destination, point.timeMs);
  if (point && 'revision' in point) return findWayToRevision(destination, point.revision);
  if (point && 'index' in point) return findWayToPosition(destination, point);
  const way = findWayToEnd(destination);
  if (point) return way && { ...way, isAtEnd: false };
  return way && !isOneBackup(way) ? way : undefined;
}

function findWayToRevision(destination: FollowedFiles, revision: number): Way | undefined {
  const { files, startMs } = chooseHistory(destination, revision);
  const way = findWayToPosition(files, { revision }, startMs);
  if (way || listStartsMs(destination).length === 1) return way;
  // The newest backup of the folder can be of another history.
  return findWayBack(destination, revision);
}

/** Returns the way from the first backup that has reached a revision, for one that no piece leads to. */
export function findWayBack(destination: FollowedFiles, revision: number): Way | undefined {
  const { files, startMs } = chooseHistory(destination, revision);
  const next = listBackups(files).find(
    (backup) => backup.timeMs >= startMs && isUsable(backup) && backup.revision >= revision,
  );
  if (!next || !isFollowed(next)) return undefined;
  return {
    destination: { series: [], streams: [] },
    bases: [next],
    end: undefined,
    isAtEnd: false,
    revisionMin: 0,
    losses: [],
    witnesses: listNeighbours(next, files, startMs),
  };
}

/** Returns the backup of each other source that is nearest to `base`, from the last history of that source. */
function listNeighbours(
  base: FollowedBackup,
  { series, streams }: FollowedFiles,
  startMs: number,
): StoredBackup[] {
  return series
    .filter((other) => other.source !== base.source && goesOnAfter(startMs, other))
    .flatMap((other) => {
      const [ownStartMs] = listStartsMs({ series: [other], streams });
      const latest = other.past.filter(({ timeMs }) => timeMs >= ownStartMs!);
      return findWitness(latest, base) ?? [];
    });
}

/** A job that has ended before a restore or a wipe, as on a lost host, has only the abandoned history. */
const goesOnAfter = (startMs: number, { past }: Series): boolean =>
  past.some(({ timeMs }) => timeMs >= startMs);

/** Returns the nearest usable backup. Else it returns one that has failed, because an unread history is a doubt. */
function findWitness(backups: readonly StoredBackup[], base: FollowedBackup): StoredBackup | undefined {
  const distanceOf = ({ timeMs }: StoredBackup): number => Math.abs(timeMs - base.timeMs);
  const nearest = backups.toSorted((a, b) => distanceOf(a) - distanceOf(b));
  return nearest.find(isUsable) ?? nearest[0];
}

/** No base is older than `startMs`. */
function findWayToPosition(
  destination: FollowedFiles,
  point: { revision: number } | { index: number },
  startMs = -Infinity,
): Way | undefined {
  const all = listBackups(destination)
    .filter((backup) => isUsable(backup) && backup.timeMs >= startMs)
    .filter(isFollowed)
    .toReversed();
  const at = all.findIndex((backup) =>
    'revision' in point ? backup.revision <= point.revision : backup.index <= point.index,
  );
  if (at < 0 || !isContinued(destination, all[at]!)) return undefined;
  return { destination, bases: all.slice(at), end: all[at - 1], isAtEnd: false, revisionMin: 0, losses: [] };
}

/**
 * Returns the time of the first file of the history that a wipe or a restore has begun between two backups. Returns undefined
 * if the names show neither.
 */
function findRestartMs(
  { streams }: FollowedFiles,
  { before, after }: Fall<StoredBackup>,
): number | undefined {
  const isOther = (clusterId: bigint, revision = Infinity): boolean =>
    clusterId !== before.clusterId || revision < before.revision;
  if (!isOther(after.clusterId, after.revision) && (after.index ?? Infinity) >= (before.index ?? 0))
    return undefined;
  const firsts = streams
    .map(([first]) => first!)
    .filter(
      ({ timeMs, clusterId, revisionMax }) => timeMs > before.timeMs && isOther(clusterId, revisionMax),
    );
  return Math.min(after.timeMs, ...firsts.map(({ timeMs }) => timeMs));
}

/** Returns the time of the last file before a wipe or a restore between two backups. */
export function findLastMsBefore(destination: FollowedFiles, fall: Fall<StoredBackup>): number | undefined {
  if (findRestartMs(destination, fall) === undefined) return undefined;
  // The job of another host can have stored the new history first.
  const restartMs = listStartsMs(destination).findLast((startMs) => startMs > fall.before.timeMs)!;
  return findEndMs(cutAt(destination, restartMs - 1));
}

/** Returns the times at which the histories begin, the newest first. The oldest has −Infinity. */
function listStartsMs(destination: FollowedFiles): number[] {
  const restarts = destination.series.flatMap(({ past }) => {
    const usable = past.filter(isUsable);
    return usable
      .slice(1)
      .flatMap((after, at) => findRestartMs(destination, { before: usable[at]!, after }) ?? []);
  });
  return [...restarts.sort((a, b) => b - a), -Infinity];
}

/** No later piece dates the end of a history, so the exact time of its last file stands for it. Returns undefined for other points. */
export function findWayToLastFile(destination: FollowedFiles, point: Point | undefined): Way | undefined {
  if (!point || !('timeMs' in point)) return undefined;
  const isLast = (nextMs: number): boolean => findEndMs(cutAt(destination, nextMs - 1)) === point.timeMs;
  return [Infinity, ...listStartsMs(destination)].some(isLast)
    ? findWayToEnd(cutAt(destination, point.timeMs))
    : undefined;
}

/** Returns the way from a backup to the end of its history. By default that is the oldest continued one of the newest history. */
export function findWayOnward(destination: FollowedFiles, base: FollowedBackup | undefined): Way | undefined {
  const startsMs = listStartsMs(destination);
  const nextMs = startsMs.findLast((startMs) => startMs > (base?.timeMs ?? Infinity)) ?? Infinity;
  const way = findWayToEnd(cutAt(destination, nextMs - 1));
  const first =
    base ??
    way?.bases.findLast((backup) => backup.timeMs >= startsMs[0]! && isContinued(destination, backup));
  return way && first && { ...way, bases: [first] };
}

/** Returns the start of the newest history that can have written the revision, and the files up to its end. Else returns all. */
function chooseHistory(
  destination: FollowedFiles,
  revision: number,
): { files: FollowedFiles; startMs: number } {
  let files = destination;
  for (const startMs of listStartsMs(destination)) {
    const isWithin = ({ timeMs }: { timeMs: number }): boolean => timeMs >= startMs;
    const backups = listBackups(files).filter(isWithin);
    const isReached =
      backups.some((backup) => backup.revision >= revision) ||
      files.streams.some((stream) =>
        stream.filter(isWithin).some(({ revisionMax = Infinity }) => revisionMax >= revision),
      );
    // A history begins at entry 1, and each entry adds at most one revision.
    const first = backups.find(isFollowed) ?? backups[0];
    if (isReached && first && first.revision - (first.index ?? Infinity) <= revision)
      return { files, startMs };
    files = cutAt(files, startMs - 1);
  }
  return { files: destination, startMs: -Infinity };
}

/** Returns undefined if a job without `--follow` has stored the last file. */
export function findWayToEnd(destination: FollowedFiles): Way | undefined {
  const backups = listBackups(destination).filter(isUsable);
  const bases = backups.filter(isFollowed).toReversed();
  const streamEndMs = findEndMs({ series: [], streams: destination.streams });
  if (bases.length === 0 || backups.at(-1)!.timeMs > Math.max(bases[0]!.timeMs, streamEndMs))
    return undefined;
  return { destination, bases, end: undefined, isAtEnd: true, revisionMin: 0, losses: [] };
}

/** Returns whether the newest backup is the newest state, with nothing to join or to compare. */
function isOneBackup(way: Way): boolean {
  const { streams, losses } = planRoute(way, way.bases[0]!);
  const [series, ...others] = way.destination.series;
  return !series!.openFall && others.length + streams.length + losses.length === 0;
}

function findWayToTime(destination: FollowedFiles, timeMs: number): Way | undefined {
  const earlier = cutAt(destination, timeMs);
  const way = findWayToEnd(earlier);
  const base = way?.bases[0];
  if (!base) return undefined;
  const end = listBackups(destination)
    .filter(isFollowed)
    .find((backup) => backup.timeMs > timeMs && isUsable(backup));
  const own = destination.streams.filter(([first]) => first!.clusterId === base.clusterId);
  const around = own.flatMap((stream) => {
    const at = stream.findIndex((piece) => piece.timeMs > timeMs);
    return at > 0 ? { before: stream[at - 1]!, after: stream[at]! } : [];
  });
  const { whole = [], broken = [] } = Object.groupBy(around, ({ before, after }) =>
    after.sequence === before.sequence + 1 ? 'whole' : 'broken',
  );
  const hasPieces = isContinued(destination, base);
  // If the next piece is on time, the earlier ones have every write up to an interval before it.
  if (hasPieces && whole.some(({ after }) => !after.isLate)) return way;
  // A WAL without writes, as after a restore, has no piece. A job that had restarted since would have stored a backup.
  const endsIdleStart = ([first]: PieceStream): boolean =>
    first!.sequence === 0 &&
    !first!.isLate &&
    first!.source === base.source &&
    timeMs < first!.timeMs &&
    first!.timeMs < (end?.timeMs ?? Infinity) &&
    first!.firstIndex <= base.index &&
    base.index < first!.lastIndex;
  if (around.length === 0 && own.some(endsIdleStart)) return way;
  const revisions = [base.revision, ...planRoute(way, base).streams.map((each) => each.at(-1)!.revisionMax)];
  const wasIdle = end?.clusterId === base.clusterId && revisions.includes(end.revision);
  if (wasIdle) return { ...way, revisionMin: end.revision };
  if (!hasPieces) return undefined;
  if (broken.length > 0)
    return { ...way, losses: broken.map(({ before }) => `the piece after ${before.path} is missing`) };
  return { ...way, destination, end, isAtEnd: false };
}

function cutAt({ series, streams }: FollowedFiles, endMs: number): FollowedFiles {
  const isEarlier = ({ timeMs }: { timeMs: number }): boolean => timeMs <= endMs;
  return {
    series: series.map((each) => ({ ...each, past: each.past.filter(isEarlier) })),
    // A clock can go back, so a stream ends before its first later piece.
    streams: streams
      .map((stream) => stream.slice(0, [...stream.map(isEarlier), false].indexOf(false)))
      .filter(({ length }) => length > 0),
  };
}

export function planRoute({ destination, end, isAtEnd, ...way }: Way, base: FollowedBackup): PieceRoute {
  const restartMs = end && findRestartMs(destination, { before: base, after: end });
  const endMs = restartMs === undefined ? (end?.timeMs ?? Infinity) : restartMs - 1;
  const endIndex = end && restartMs === undefined ? end.index : Infinity;
  const startMs = listStartsMs(destination).find((timeMs) => timeMs <= base.timeMs)!;
  const going = destination.streams
    .filter((stream) => stream.at(-1)!.timeMs >= startMs && stream[0]!.timeMs <= endMs)
    .filter((stream) => goesOn(stream, base, destination));
  const isOfCluster = ({ clusterId }: { clusterId: bigint }): boolean => clusterId === base.clusterId;
  const streams = going
    .filter(([first]) => isOfCluster(first!))
    .map((stream) => listPiecesFrom(stream, base))
    .map((pieces) => pieces.filter(({ firstIndex }) => firstIndex <= endIndex))
    .filter(({ length }) => length > 0);
  const later = isAtEnd ? listBackups(destination).filter(({ timeMs }) => timeMs > base.timeMs) : [];
  const laterPieces = isAtEnd
    ? going.flatMap((stream) => stream.find(({ timeMs }) => timeMs > base.timeMs) ?? [])
    : [];
  const foreign = [...laterPieces, ...later].find((file) => !isOfCluster(file));
  const linkedSources = new Set([base.source, ...streams.map(([first]) => first!.source)]);
  const witnesses = destination.series
    .filter((series) => !linkedSources.has(series.source) && goesOnAfter(startMs, series))
    .map(({ past }) => past.filter(({ timeMs }) => timeMs <= base.timeMs))
    .flatMap((earlier) => findWitness(earlier, base) ?? [])
    .concat(way.witnesses ?? [])
    .filter(isOfCluster);
  return {
    base,
    streams,
    witnesses,
    lastIndex: Math.max(base.index, ...streams.map((stream) => stream.at(-1)!.lastIndex)),
    revisionMin: Math.max(way.revisionMin, ...later.filter(isOfCluster).map(({ revision }) => revision)),
    losses: [...way.losses, ...(foreign ? [`${foreign.path} is later, but of another cluster id`] : [])],
  };
}

/** Returns whether the route has files of a job other than that of its backup. */
export function hasOtherSource({ base, streams, witnesses }: PieceRoute): boolean {
  return witnesses.length > 0 || streams.some(([first]) => first!.source !== base.source);
}

/** Returns whether a stream can have writes that the backup lacks. */
function goesOn(stream: PieceStream, base: FollowedBackup, { streams }: FollowedFiles): boolean {
  const [first, last] = [stream[0]!, stream.at(-1)!];
  if (first.timeMs > base.timeMs) return true;
  if (first.clusterId === base.clusterId && last.lastIndex <= base.index) return false;
  const hasSuccessor = streams.some(
    ([other]) => other!.source === first.source && other!.timeMs > first.timeMs,
  );
  // The backup can be from another host, with another clock.
  return last.timeMs > base.timeMs - (hasSuccessor ? 0 : CLOCK_SKEW_MS);
}

/** Returns the first backup from `base` on that has reached a revision, unless the names show a restore or a wipe before it. */
export function findBackupWith(
  revision: number,
  base: FollowedBackup,
  destination: FollowedFiles,
): StoredBackup | undefined {
  const endMs = listStartsMs(destination).findLast((startMs) => startMs > base.timeMs) ?? Infinity;
  return listBackups(destination)
    .filter(({ source, timeMs }) => source === base.source && base.timeMs <= timeMs && timeMs < endMs)
    .find((backup) => isUsable(backup) && backup.revision >= revision);
}

/** Returns the time of the file that has first stored an entry. */
export function findTimeOf(index: number, { base, streams }: PieceRoute): number {
  const holds = (piece: Piece): boolean => piece.firstIndex <= index && index <= piece.lastIndex;
  const times = streams.flatMap((stream) => stream.find(holds)?.timeMs ?? []);
  return index <= base.index || times.length === 0 ? base.timeMs : Math.min(...times);
}
