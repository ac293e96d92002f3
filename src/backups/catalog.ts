/**
 * Turns a listing into series, and judges each from the names and the sizes alone. A series is the backups of one
 * source, also across a restore. Only if two clusters share a source does each have a series of its own.
 */
import { basename } from 'node:path';
import { formatId } from '../format/ids.ts';
import { groupClusterIds } from './clusters.ts';
import { type Fall, findFalls, findOpenFall } from './falls.ts';
import { type BackupName, isUsable, parseBackupName } from './name.ts';

/** Allowed difference between the clocks of this host and of the host that wrote a backup. */
export const CLOCK_SKEW_MS = 5 * 60_000;
/** The compressed backup of an empty cluster is larger. */
const STORED_BYTES_MIN = 256;

/** A file of a listing. */
export interface ListedFile {
  path: string;
  /** Undefined if the file was not examined. */
  sizeBytes?: number | undefined;
  /** The start of its SHA-256, if it was read. */
  digest?: string | undefined;
}

/** A file that `backup` has named. If it contradicts its name, it has the mark `damaged`. */
export interface StoredBackup extends BackupName, ListedFile {
  /** Whether the size or the digest of the file contradicts its name. */
  isAltered: boolean;
}

export interface Series {
  /** Undefined for names of version 1 that no source continues. Each of their cluster ids is a series. */
  source: string | undefined;
  /** The id that the cluster had last. */
  clusterId: bigint;
  /** All backups, the oldest first. */
  backups: StoredBackup[];
  /** The backups that are not dated in the future. No other one is judged, or it would hide a job that has stopped. */
  past: StoredBackup[];
  /** The last of those that is usable. */
  newest: StoredBackup | undefined;
  falls: Array<Fall<StoredBackup>>;
  /** The fall that an operator has yet to look into. */
  openFall: Fall<StoredBackup> | undefined;
  /** The backups of each other cluster with this source, without those in the future. */
  rivals: StoredBackup[][];
}

function toStoredBackup(file: ListedFile): StoredBackup | undefined {
  const name = parseBackupName(basename(file.path));
  if (!name) return undefined;
  const { seal } = name;
  const { sizeBytes = seal?.sizeBytes ?? Infinity, digest = seal?.digest } = file;
  const isAltered = seal
    ? sizeBytes !== seal.sizeBytes || digest !== seal.digest
    : sizeBytes < STORED_BYTES_MIN;
  return { ...file, ...name, isAltered, mark: isAltered ? 'damaged' : name.mark };
}

/** Groups the backups by source. Names without one go to the only source that has continued their cluster. */
function groupBySource(backups: readonly StoredBackup[]): Map<string | bigint, StoredBackup[]> {
  const successors = new Map<bigint, string | bigint>();
  for (const [clusterId, own] of Map.groupBy(backups, (backup) => backup.clusterId)) {
    const later = own.slice(own.findLastIndex(({ source }) => source === undefined) + 1);
    const sources = new Set(own.flatMap(({ source }) => source ?? []));
    const hasTakenOver = sources.size === 1 && own.find(({ source }) => source !== undefined) === later[0];
    successors.set(clusterId, hasTakenOver ? later[0]!.source! : clusterId);
  }
  return Map.groupBy(backups, ({ source, clusterId }) => source ?? successors.get(clusterId)!);
}

/** Returns the series of one source: one, unless the ids of several clusters alternate. */
function judgeSource(source: string | undefined, all: StoredBackup[], latestMs: number): Series[] {
  const isPast = ({ timeMs }: StoredBackup): boolean => timeMs <= latestMs;
  const clusters = groupClusterIds(all.filter(isPast));
  // An id that has only backups in the future goes to the first cluster.
  const indexOf = ({ clusterId }: StoredBackup): number =>
    Math.max(
      0,
      clusters.findIndex((ids) => ids.includes(clusterId)),
    );
  const groups = [...Map.groupBy(all, indexOf).values()];
  return groups.map((backups) => {
    const past = backups.filter(isPast);
    const usable = past.filter(isUsable);
    const newest = usable.at(-1);
    const falls = findFalls(usable);
    return {
      source,
      clusterId: (past.at(-1) ?? backups[0]!).clusterId,
      backups,
      past,
      newest,
      falls,
      openFall: findOpenFall(falls, usable),
      rivals: groups
        .filter((other) => other !== backups && other.some(isPast))
        .map((other) => other.filter(isPast)),
    };
  });
}

/**
 * Returns the series, in the order of their first backups. Files that `backup` has not named are ignored. A time after
 * `latestMs` is in the future.
 */
export function catalog(files: readonly ListedFile[], latestMs = Date.now() + CLOCK_SKEW_MS): Series[] {
  const backups = files.flatMap((file) => toStoredBackup(file) ?? []).sort((a, b) => a.timeMs - b.timeMs);
  return [...groupBySource(backups)]
    .flatMap(([key, own]) => judgeSource(typeof key === 'string' ? key : undefined, own, latestMs))
    .sort((a, b) => a.backups[0]!.timeMs - b.backups[0]!.timeMs);
}

/** Returns the word with which `--source` selects a series. */
export const nameSeries = ({ source, clusterId }: Series): string => source ?? formatId(clusterId);

export function describeSeries({ source, clusterId }: Series): string {
  return `cluster ${formatId(clusterId)} from ${source ?? 'an earlier release'}`;
}

/** Returns the newest usable backup of all series. */
export function findNewestOfAll(all: readonly Series[]): StoredBackup | undefined {
  const newest = all.flatMap((series) => series.newest ?? []);
  return newest.sort((a, b) => a.timeMs - b.timeMs).at(-1);
}
