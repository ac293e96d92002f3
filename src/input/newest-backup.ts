/** Chooses the backup that stands for a folder of backups. */
import { chooseNewest, type Doubt, type NewestChoice } from '../backups/newest.ts';
import { describeShortfall } from '../backups/warnings.ts';
import type { Context } from '../context.ts';
import { RefusedError } from '../errors.ts';
import { type BackupList, listBackups, type ListedBackup, looksLikeBackup } from './backup-list.ts';
import { describeLaterDeltas } from './gardener.ts';

/** The doubts at which each use of a folder needs the name of a backup. The others are warnings. */
const REFUSALS = {
  read: ['several'],
  drill: ['several', 'fall', 'future'],
  recover: ['several', 'fall', 'new-id'],
  restore: ['several', 'fall', 'future', 'new-id', 'suspect'],
} satisfies Record<string, Array<Doubt['kind']>>;

export type FolderUse = keyof typeof REFUSALS;

export const isRefused = (kind: Doubt['kind'], use: FolderUse): boolean =>
  REFUSALS[use].some((refused) => refused === kind);

interface NewestBackup {
  path: string;
  /** Number of backups in the folder. */
  count: number;
  doubts: Doubt[];
  /** A sentence on the deltas of gardener that continue it. */
  deltas: string | undefined;
}

/** Returns undefined if the list is not a folder, or if none of its local files looks like a backup. */
export function chooseInList({ isFolder, backups }: BackupList): NewestChoice<ListedBackup> | undefined {
  return isFolder && backups.some(looksLikeBackup) ? chooseNewest(backups, Date.now()) : undefined;
}

/** Throws `backup.choice` if a doubt rules out the newest backup of the folder for this use. */
export function assertChosen(
  folder: string,
  doubts: readonly Doubt[],
  use: FolderUse,
  alternative = '',
): void {
  const doubt = doubts.find(({ kind }) => isRefused(kind, use));
  if (!doubt) return;
  throw new RefusedError('backup.choice', `cannot choose a backup in ${folder}: ${doubt.text}`, {
    hint: `pass one backup instead of the folder${alternative}`,
  });
}

/** Returns undefined if the path is not a folder with backups. Throws if it cannot be listed. */
export async function chooseNewestBackup(
  folder: string,
  context: Context,
): Promise<NewestBackup | undefined> {
  const list = await listBackups(folder, {}, context);
  if (list.error) throw list.error;
  const backups = list.backups.filter(({ sizeBytes }) => sizeBytes !== undefined);
  const choice = chooseInList({ ...list, backups });
  if (choice === undefined || choice.newest.path === folder) return undefined;
  const { newest, doubts } = choice;
  const { path } = newest;
  if (doubts.length === 0 && !looksLikeBackup(newest))
    doubts.push({ kind: 'suspect', text: `its newest file, ${path}, may not be a good backup` });
  return { path, count: backups.length, doubts, deltas: await describeLaterDeltas(path, context) };
}

/** Returns the newest backup, and names it in a notice. Throws like {@link assertChosen}. */
export async function takeNewestBackup(
  folder: string,
  use: FolderUse,
  context: Context,
): Promise<string | undefined> {
  const newest = await chooseNewestBackup(folder, context);
  if (!newest) return undefined;
  const { path, count, doubts, deltas } = newest;
  if (deltas !== undefined) doubts.push({ kind: 'suspect', text: deltas });
  assertChosen(folder, doubts, use);
  const choice = `${folder}: reading ${path}, ${count === 1 ? 'its only backup' : `the newest of ${count} backups`}`;
  const warnings = [...doubts.map(({ text }) => text), ...describeShortfall(path)];
  context.notice?.([choice, ...warnings].join('; '), warnings.length > 0 ? undefined : 'routine');
  return path;
}
