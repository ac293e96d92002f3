/** The files in a folder of gardener, and which of them belong together by their names. */
import { basename } from 'node:path/posix';
import { childOf, type FolderEntry } from '../folder-entry.ts';
import type { Folder } from '../folder.ts';
import { type GardenerName, parseGardenerName } from '../layouts.ts';

export interface GardenerFile extends FolderEntry, GardenerName {
  path: string;
}

/** Each list is sorted by time. */
export interface GardenerFiles {
  fulls: GardenerFile[];
  deltas: GardenerFile[];
  /** Temporary files and folders of chunks that are newer than all files. Their upload has failed, or is still running. */
  unfinished: GardenerFile[];
  /** The older ones. They still show which revisions the cluster had at their time. */
  abandoned: GardenerFile[];
}

/** Sorts the entries that have a name of gardener by their kind. */
export function gardenerFilesOf(folder: string, entries: readonly FolderEntry[]): GardenerFiles {
  const named = entries
    .flatMap((entry) => {
      const name = parseGardenerName(basename(entry.name));
      return name ? { ...entry, ...name, path: childOf(folder, entry.name) } : [];
    })
    .sort((a, b) => a.timeMs - b.timeMs || a.revision - b.revision);
  const files = named.filter(({ isDirectory, isTemporary }) => !isDirectory && !isTemporary);
  const lastMs = files.at(-1)?.timeMs ?? Infinity;
  return {
    fulls: files.filter(({ isFull }) => isFull),
    deltas: files.filter(({ isFull }) => !isFull),
    unfinished: named.filter(({ timeMs }) => timeMs > lastMs),
    abandoned: named.filter((one) => (one.isDirectory || one.isTemporary) && one.timeMs <= lastMs),
  };
}

/** Returns the files of gardener in a folder, or undefined if it has none. */
export function gardenerPartsOf({ path, entries, isMember }: Folder): GardenerFile[] | undefined {
  const { fulls, deltas, unfinished, abandoned } = gardenerFilesOf(path, entries);
  const parts = [...fulls, ...deltas, ...unfinished, ...abandoned];
  return fulls.length + deltas.length > 0 && !isMember ? parts : undefined;
}

/** Returns the deltas from before the newest full backup. */
export function olderDeltasOf({ fulls, deltas }: GardenerFiles): GardenerFile[] {
  return deltas.filter(({ timeMs }) => timeMs < (fulls.at(-1)?.timeMs ?? -Infinity));
}

/** The point to stop at. A field is infinite if it is not set. */
export interface GardenerLimit {
  revision: number;
  timeMs: number;
}

/** The revisions that were read from a full backup. */
interface FullState {
  baseRevision: number;
  compactRevision: number;
}

/** Returns the full backups to start from, best first. The list is empty for a time before the oldest. */
export function fullsToTry(
  { fulls, deltas }: GardenerFiles,
  { revision, timeMs }: GardenerLimit,
): GardenerFile[] {
  const earlier = fulls.filter((full) => full.revision <= revision && full.timeMs <= timeMs).reverse();
  const [best] = earlier;
  // After a restore, older deltas can hold the same revisions of an abandoned history.
  const newest = fulls.slice(-1).filter((full) => full.revision > revision);
  // The last revisions before a full backup are in no delta, but in the history of that backup.
  const later = fulls.slice(best ? fulls.indexOf(best) : 0).find((full) => full.revision > revision);
  const isInDelta = deltas.some((delta) => delta.firstRevision <= revision && revision <= delta.revision);
  const others = !later || best?.revision === revision || (best && isInDelta) ? earlier : [later];
  return [...new Set([...newest, ...others])];
}

/**
 * Returns the deltas that continue a full backup or must agree with it, in the order in which to apply them.
 *
 * A restore makes a cluster use its revisions again, so only time tells which files belong together. A delta from
 * before the full backup can still continue it, because gardener's compaction job stores its result late. It is used
 * only to reach a later delta, and only if the full backup is compacted at its revision, as that job leaves it.
 */
export function deltasAfter(
  full: GardenerFile,
  { baseRevision: revision, compactRevision }: FullState,
  { fulls, deltas, abandoned }: GardenerFiles,
): GardenerFile[] {
  const nextMs = fulls.find(({ timeMs }) => timeMs > full.timeMs)?.timeMs ?? Infinity;
  const inOrder = (files: readonly GardenerFile[]): GardenerFile[] =>
    files.toSorted(
      (a, b) => Number(a.timeMs > nextMs) - Number(b.timeMs > nextMs) || a.firstRevision - b.firstRevision,
    );
  const later = deltas.filter(({ timeMs }) => timeMs >= full.timeMs);
  const earlier = deltas.filter((delta) => delta.timeMs < full.timeMs && delta.revision > revision);
  const hasGoneDown = fulls.some((one) => one.timeMs < full.timeMs && one.revision > revision);
  if (earlier.length === 0 || compactRevision !== revision || hasGoneDown) return inOrder(later);
  // Only its first new delta tells the result of a compaction job from that of a restore.
  const lost = abandoned.filter(({ isFull, timeMs }) => !isFull && timeMs >= full.timeMs);
  const [first] = inOrder([...later, ...lost]).filter((delta) => delta.revision > revision);
  if (first && first.timeMs > nextMs) return [];
  return inOrder(first && first.firstRevision > revision + 1 ? [...earlier, ...later] : later);
}

/**
 * Returns whether a full backup is the result of a compaction job during which a regular full backup was stored. The
 * next delta then continues the regular one.
 */
export function isOvertaken(
  full: GardenerFile,
  { baseRevision, compactRevision }: FullState,
  { fulls, deltas }: GardenerFiles,
): boolean {
  const [before, after] = [-1, 1].map((step) => fulls[fulls.indexOf(full) + step]);
  const next = deltas.find(({ timeMs }) => full.timeMs <= timeMs && timeMs < (after?.timeMs ?? Infinity));
  const isContinued = (next?.firstRevision ?? 0) > baseRevision + 1;
  return compactRevision === baseRevision && isContinued && (before?.revision ?? 0) > baseRevision;
}

/** Returns the file with the highest revision that may be from before `timeMs`. */
export function furthestFile({ fulls, deltas }: GardenerFiles, timeMs: number): GardenerFile {
  // The revisions between the last delta and the next full backup have no time.
  const endMs = fulls.find((full) => full.timeMs > timeMs)?.timeMs ?? Infinity;
  const files = [...fulls, ...deltas].filter((file) => file.timeMs <= endMs);
  return files.reduce((furthest, file) => (file.revision > furthest.revision ? file : furthest));
}
