/** Chooses the newest backup of a folder, and finds the reasons why it may be the wrong one. */
import { formatId } from '../format/ids.ts';
import { catalog, CLOCK_SKEW_MS, describeSeries, type ListedFile, type Series } from './catalog.ts';
import { isNamedAsBackup, isOutsideLayout, timeInName } from './layouts.ts';
import { FAILED_SUFFIX, isUsable } from './name.ts';
import { type DatedFile, inOrderOfTime, isPostdated } from './order.ts';
import { describeAltered, describeOpenFall } from './warnings.ts';

/**
 * A reason to name a backup instead.
 *
 * - `several`: the folder has several series.
 * - `fall`: an older backup has data that the newest one lacks.
 * - `future`: the order is unknown.
 * - `new-id`: the newest backup may be the first one of a second cluster.
 * - `suspect`: the newest file has failed, or its name does not fit.
 */
export interface Doubt {
  kind: 'several' | 'fall' | 'future' | 'new-id' | 'suspect';
  /** A sentence that names the backups to choose from. */
  text: string;
}

export interface NewestChoice<T> {
  /** The last file, even if it has failed. It has a time in the future only if all have. */
  newest: T;
  /** The gravest first. */
  doubts: Doubt[];
}

/** Files that have changed within this time were copied, and are in no order. */
const COPY_MS_MAX = 1000;

type File = ListedFile & DatedFile;

function describeSeveral(all: readonly Series[]): string {
  const choices = all.map(
    (series) => `${(series.newest ?? series.past.at(-1)!).path} of ${describeSeries(series)}`,
  );
  return `there are ${all.length} series, whose newest backups are ${choices.join(', and ')}`;
}

function describeNewId({ past }: Series): string | undefined {
  const [previous, newest] = past.filter(isUsable).slice(-2);
  if (!newest || newest.clusterId === previous!.clusterId) return undefined;
  const [before, after] = [previous!, newest].map(
    ({ path, clusterId }) => `${path} is of ${formatId(clusterId)}`,
  );
  return `the cluster id has changed, by a restore or with a second cluster: ${before}, and ${after}`;
}

function describeFailedRun({ past, newest }: Series): string | undefined {
  const last = past.at(-1)!;
  if (last === newest) return undefined;
  const problem = last.isAltered ? describeAltered(last) : `the last backup, ${last.path}, is ${last.mark}`;
  return newest ? `${problem}; the newest usable one is ${newest.path}` : problem;
}

/** Checks a name that `backup` has not given against those of the other files. */
function describeStrangeName(
  { path, modifiedMs = NaN, sizeBytes }: File,
  files: readonly File[],
): string | undefined {
  if (FAILED_SUFFIX.test(path)) return `the newest file, ${path}, is marked as failed`;
  if (isOutsideLayout(path, files))
    return `the newest file, ${path}, is not named like the other backups, and may be an old copy`;
  if (isNamedAsBackup(path)) return undefined;
  const later = files.find((file) => timeInName(file.path) > timeInName(path));
  if (later) return `${path} was changed last, but ${later.path} has a later time in its name`;
  // A link, such as `latest`, has the time and the size of its target.
  const isSameFile = (file: File): boolean => file.modifiedMs === modifiedMs && file.sizeBytes === sizeBytes;
  const isAsNew = (file: File): boolean =>
    file.path !== path && !isSameFile(file) && Math.abs(modifiedMs - (file.modifiedMs ?? NaN)) < COPY_MS_MAX;
  const twin = Number.isNaN(timeInName(path)) ? files.findLast(isAsNew) : undefined;
  return twin && `${path} and ${twin.path} were written together, as by a copy, so the newest is unknown`;
}

/** Returns undefined if there is no file. */
export function chooseNewest<T extends File>(
  files: readonly T[],
  nowMs: number,
): NewestChoice<T> | undefined {
  const ordered = inOrderOfTime(files, nowMs);
  const postdated = files.length > 1 ? ordered.findLast((file) => isPostdated(file, nowMs)) : undefined;
  const newest = ordered.findLast((file) => !isPostdated(file, nowMs)) ?? ordered.at(-1);
  if (!newest) return undefined;
  const all = catalog(files, nowMs + CLOCK_SKEW_MS).filter(({ past }) => past.length > 0);
  const own = all.find(({ past }) => past.at(-1)!.path === newest.path);
  const texts: Array<[Doubt['kind'], string | undefined]> = [
    ['several', all.length > 1 ? describeSeveral(all) : undefined],
    ['fall', all.map(describeOpenFall).find(Boolean)],
    ['future', postdated && `${postdated.path} has a time in the future, so the newest backup is unknown`],
    ['new-id', own && describeNewId(own)],
    ['suspect', own ? describeFailedRun(own) : describeStrangeName(newest, files)],
  ];
  return { newest, doubts: texts.flatMap(([kind, text]) => (text === undefined ? [] : { kind, text })) };
}

/** Returns the files that are neither among the newest `count` of all, nor among those of their series. */
export function listOlder<T extends File>(files: readonly T[], count: number, nowMs: number): T[] {
  const ofSeries = catalog(files, nowMs + CLOCK_SKEW_MS).flatMap(({ past }) => past.slice(-count));
  const kept = new Set(ofSeries.map(({ path }) => path));
  const dated = inOrderOfTime(files, nowMs).filter((file) => !isPostdated(file, nowMs));
  return dated.slice(0, -count).filter(({ path }) => !kept.has(path));
}
