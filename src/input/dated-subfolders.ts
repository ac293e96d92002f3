/**
 * The one rule for subfolders with a time in their name: such a subfolder is one run of a job, and its backups belong to
 * the parent. The name of a cluster can have a date too, so the neighbours and the content must agree.
 */
import { childPath, type FolderEntry } from './folder-entry.ts';
import { type Folder, isLink } from './folder.ts';
import {
  layoutOfCompanion,
  layoutOfFolder,
  nameWithoutTime,
  reasonToSkip,
  timeInName,
} from '../backups/layouts.ts';

/** The largest difference between the times in the names of a subfolder and of its backup: a day, and a time zone. */
const RUN_MS_MAX = 2 * 86_400_000;

/** Seconds since 1970 count as a time only after a separator. */
const timeOfSubfolder = (name: string): number => timeInName(`-${name}`);

const isVisible = ({ name }: FolderEntry): boolean => !name.startsWith('.');

const mayBeBackup = ({ name, isDirectory }: FolderEntry): boolean =>
  !isDirectory && reasonToSkip(name) === undefined && layoutOfCompanion(name) === undefined;

/** Returns the part of the name that all runs of a job share. A counter may follow a time in UTC. */
const identifyJob = (name: string): string => nameWithoutTime(`-${name.replace(/(?<=\dZ)-\d+$/, '')}`);

/**
 * Returns the subfolders that are runs by their names; {@link holdsRun} judges their content. They are those of the only
 * job that has run repeatedly, or a single one without other backups beside it. Several jobs may be several clusters.
 */
export function findRunNames({ path, entries }: Pick<Folder, 'path' | 'entries'>): Set<string> {
  const dated = entries
    .filter((entry) => entry.isDirectory && isVisible(entry) && timeOfSubfolder(entry.name) > 0)
    .map(({ name }) => name);
  if (dated.some(isRunOfLayout)) return new Set(dated.filter(isRunOfLayout));
  // A link such as `latest.db` leads to the backup of a run.
  const isOwnBackup = (entry: FolderEntry): boolean => mayBeBackup(entry) && !isLink(path, entry);
  if (dated.length === 1) return new Set(entries.some(isOwnBackup) ? [] : dated);
  const jobs = [...Map.groupBy(dated, identifyJob).values()].filter((runs) => runs.length > 1);
  return new Set(jobs.length === 1 ? jobs[0] : []);
}

/** Returns whether the name alone shows a run, because a known writer uses it. Its content then needs no listing. */
export const isRunOfLayout = (name: string): boolean =>
  layoutOfFolder(name, [])?.folder?.backup !== undefined;

/** Returns false for a data directory, for a folder of folders, and for one with the backups of other days. */
export function holdsRun(name: string, { entries, isMember }: Folder): boolean {
  if (isMember) return false;
  if (isRunOfLayout(name)) return true;
  const backups = entries.filter(mayBeBackup);
  if (backups.length === 0) return !entries.some((entry) => entry.isDirectory && isVisible(entry));
  const timeMs = timeOfSubfolder(name);
  return !backups.some((backup) => Math.abs(timeInName(backup.name) - timeMs) > RUN_MS_MAX);
}

/** Returns the entry that reports a run without a backup. */
export const describeLostRun = (path: string, name: string): { path: string; modifiedMs: number } => ({
  path: childPath(path, '*'),
  // A local time in the name can lie ahead of UTC.
  modifiedMs: Math.min(timeOfSubfolder(name), Date.now()),
});
