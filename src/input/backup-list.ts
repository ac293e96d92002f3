/**
 * Expands folders to the backups in them, for every command. Files are skipped by name, because an empty or
 * overwritten backup must be reported as damaged. Only the record of a part shows that a file is no whole backup.
 */
import { basename, dirname, join } from 'node:path';
import { partitionPoint } from '../base/bytes/order.ts';
import { listNames } from '../base/fs/directory.ts';
import { plural } from '../base/text/humanize.ts';
import { ToolError } from '../errors.ts';
import { containerOf } from '../format/archive/container.ts';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import { isBackup } from '../datadir/locate.ts';
import { recogniseWal } from '../datadir/paths.ts';
import { parseBackupName } from '../backups/name.ts';
import { listOlder } from '../backups/newest.ts';
import { PIECES_FOLDER } from '../backups/piece-name.ts';
import type { Context } from '../context.ts';
import { describeLostRun, findRunNames, holdsRun, isRunOfLayout } from './dated-subfolders.ts';
import { childPath, type FolderEntry } from './folder-entry.ts';
import {
  describeFolder,
  describeSameFolder,
  type Folder,
  identifyFolder,
  isLink,
  listFolder,
} from './folder.ts';
import {
  type BackupLayout,
  backupOfCompanion,
  isDelta,
  isGardenerFolder,
  isNamedAsTemporary,
  layoutOfCompanion,
  layoutOfFolder,
  reasonToSkip,
  timeInName,
} from '../backups/layouts.ts';
import { locate } from './location.ts';
import { isLocalDirectory } from './operand.ts';
import { findParts } from './parts.ts';
import { isS3Url } from './s3/url.ts';

export interface ListOptions {
  /** Globs of the entries to skip. Each is matched with the name, and with the path below the operand. */
  exclude?: readonly string[] | undefined;
  /** Number of backups to keep from each folder and from each series in it, the newest. Defaults to all. */
  newest?: number | undefined;
  /** Also lists the dated files in a data directory, so that a stray `member` cannot hide a folder of backups. */
  isNightly?: boolean | undefined;
}

export interface ListedBackup extends Pick<FolderEntry, 'sizeBytes' | 'modifiedMs'> {
  path: string;
}

export interface SkippedFile {
  path: string;
  reason: string;
  /** Whether a layout or the operator says that it is not an input. Any other file was skipped on a guess. */
  isKnown?: boolean;
}

/** An operand, expanded. */
export interface BackupList {
  path: string;
  /** Whether the operand is a folder of backups. Otherwise it is the only item of `backups`. */
  isFolder: boolean;
  /** Sorted by path within each folder. */
  backups: ListedBackup[];
  /** The backups that the option `newest` has left out. */
  older?: ListedBackup[];
  skipped: SkippedFile[];
  /** Whether the folder has the pieces of `backup --follow`. */
  hasPieces?: boolean;
  /** The reason why S3 could not be listed. */
  error?: ToolError;
}

/** Enough for gardener's `v1/Backup-TIME`. */
const DEPTH_MAX = 3;
/** A temporary file that has not changed for this time belongs to a job that has failed. */
const WRITING_MS_MAX = 3_600_000;
export const LISTINGS_AT_ONCE = 8;
/** The reason for skipping a file that a glob of `exclude` matches. */
export const EXCLUDED = 'excluded';

/**
 * Expands the operands. `FOLDER/*` in a shell means the same as the folder: among several operands, companions, deltas
 * and excluded files are skipped.
 */
export async function listInputs(
  operands: readonly string[],
  options: ListOptions,
  context: Context,
): Promise<BackupList[]> {
  const isExcluded = await loadMatcher(options.exclude);
  const skipped: SkippedFile[] = [];
  for (const path of operands.length > 1 ? operands : []) {
    const name = basename(path);
    const own = name === MEMBER_DIRECTORY ? (await locate(dirname(path), context)).folder?.layout : undefined;
    const reason = findSkipReason([name, path], own, isExcluded);
    if (reason !== undefined) skipped.push({ path, reason, isKnown: true });
  }
  if (skipped.length === operands.length) skipped.length = 0;
  const skippedPaths = new Set(skipped.map(({ path }) => path));
  const paths = operands.filter((path) => !skippedPaths.has(path));

  const lists: BackupList[] = [];
  for (const path of paths) lists.push(await listBackups(path, options, context));
  for (const entry of skipped) lists[0]?.skipped.push(entry);
  return lists;
}

/** Returns why an entry is certainly not an input. `spellings` are its name, and then its paths. */
function findSkipReason(
  spellings: readonly [name: string, ...paths: string[]],
  own: BackupLayout | undefined,
  isExcluded: Walk['isExcluded'],
): string | undefined {
  if (spellings.some((spelling) => isExcluded(spelling))) return EXCLUDED;
  const [name] = spellings;
  if (isDelta(name)) return 'delta of gardener';
  const writer = layoutOfCompanion(name, own)?.writer;
  if (writer === undefined) return undefined;
  return name === MEMBER_DIRECTORY
    ? `the v2 backup of ${writer}, without v3 keys`
    : `companion file of ${writer}`;
}

/** Expands one operand. It descends into dated subfolders and those of gardener, and into no others. */
export async function listBackups(path: string, options: ListOptions, context: Context): Promise<BackupList> {
  try {
    const { folder, object } = await locate(path, context);
    if (!folder || folder.isMember) {
      const { sizeBytes, modifiedMs } = object ?? (folder && (await statRemoteDatabase(path, context))) ?? {};
      const backups = [{ path, sizeBytes: object && sizeBytes, modifiedMs }];
      const beside = options.isNightly ? await datedFilesIn(folder, options) : backupIn(folder);
      return { path, isFolder: beside.length > 0, backups: [...backups, ...beside], skipped: [] };
    }
    return await listFolderBackups(folder, options, context);
  } catch (error) {
    return failedList(path, error);
  }
}

/** A folder of which a caller has removed entries. It passes the runs that it has found among all of them. */
type SiftedFolder = Folder & { runNames?: ReadonlySet<string> };

/** Expands a folder that is not a data directory. Throws `io.` and `s3.` errors. */
export async function listFolderBackups(
  folder: SiftedFolder,
  options: ListOptions,
  context: Context,
): Promise<BackupList> {
  const isExcluded = await loadMatcher(options.exclude);
  const list: BackupList = { path: folder.path, isFolder: true, backups: [], skipped: [] };
  await addFolder(list, folder, [], { isExcluded, options, context, listings: new Map(), added: new Map() });
  const parts = findParts(list.backups.map(({ path }) => path));
  for (const [path, reason] of parts) list.skipped.push({ path, reason, isKnown: true });
  list.backups = list.backups.filter(({ path }) => !parts.has(path));
  return withNewest(list, options.newest ?? Infinity);
}

/** Returns the list of an operand that cannot be listed. Throws the error again if it concerns the whole run. */
export function failedList(path: string, error: unknown): BackupList {
  if (!(error instanceof ToolError) || error.code === 'interrupted' || error.code === 'usage') throw error;
  return { path, isFolder: path.endsWith('/'), backups: [], skipped: [], error };
}

/** A prefix in S3 has no time, so that of the database stands for a data directory. */
async function statRemoteDatabase(
  folder: string,
  context: Context,
): Promise<Pick<FolderEntry, 'sizeBytes' | 'modifiedMs'> | undefined> {
  if (!isS3Url(folder)) return undefined;
  const { statObject } = await import('./s3/read.ts');
  return (
    (await statObject(childPath(folder, 'member/snap/db'), context)) ??
    (await statObject(childPath(folder, 'snap/db'), context))
  );
}

/** Returns the test for the globs of `exclude`. */
export async function loadMatcher(globs: readonly string[] = []): Promise<Walk['isExcluded']> {
  if (globs.length === 0) return () => false;
  const { default: picomatch } = await import('picomatch');
  const patterns = globs.map((glob) => glob.replace(/\/$/, '')).filter((glob) => glob !== '');
  return picomatch(patterns, { dot: true, nonegate: true });
}

interface Walk {
  isExcluded: (path: string) => boolean;
  options: ListOptions;
  context: Context;
  /** The entries of each subfolder, by {@link identifyFolder}. */
  listings: Map<string, Promise<FolderEntry[]>>;
  /** The path of each folder whose backups are in the list, by {@link identifyFolder}. */
  added: Map<string, string>;
}

/** `parents` are the names of the folders between the operand and the entries. */
async function addFolder(
  list: BackupList,
  folder: SiftedFolder,
  parents: string[],
  walk: Walk,
): Promise<void> {
  const { layout } = folder;
  walk.added.set(identifyFolder(folder.path), folder.path);
  const countBefore = list.backups.length;
  const directories: FolderEntry[] = [];
  const files: FolderEntry[] = [];
  const deltaCount = folder.entries.filter(({ name }) => isDelta(name)).length;
  if (deltaCount > 0) {
    const reason = `${plural(deltaCount, 'delta')} of gardener, which etcdkit does not read`;
    list.skipped.push({ path: childPath(folder.path, 'Incr-*'), reason, isKnown: true });
  }
  for (const entry of folder.entries.filter(({ name }) => !isDelta(name))) {
    const { name, sizeBytes, modifiedMs } = entry;
    const path = childPath(folder.path, name);
    const known = findSkipReason([name, [...parents, name].join('/'), path], layout, walk.isExcluded);
    const reason = reasonToSkip(name);
    if (known !== undefined) list.skipped.push({ path, reason: known, isKnown: true });
    else if (entry.isDirectory && holdsPieces(name, folder)) list.hasPieces = true;
    else if (entry.isDirectory) directories.push(entry);
    else if (reason) list.skipped.push({ path, reason });
    else {
      files.push(entry);
      list.backups.push({ path, sizeBytes, modifiedMs });
    }
  }
  const expected = layout?.folder?.backup;
  const isLost = list.backups.length === countBefore && folder.entries.every(({ name }) => name !== expected);
  if (expected !== undefined && isLost && !walk.isExcluded(expected))
    list.backups.push({
      path: childPath(folder.path, expected),
      modifiedMs: newestModifiedMs(folder.entries),
    });

  for (const lost of backupsLostBesideCompanions(folder, walk)) list.backups.push(lost);

  const runNames = folder.runNames ?? findRunNames({ ...folder, entries: [...files, ...directories] });
  const queue = withLinksLast(folder, directories);
  while (queue.length > 0) {
    const batch = queue.splice(0, LISTINGS_AT_ONCE);
    const paths = batch.map(({ name }) => childPath(folder.path, name));
    const inner = await Promise.all(
      paths.map(async (path) => (parents.length < DEPTH_MAX ? readSubfolder(path, walk) : undefined)),
    );
    for (const [i, { name, modifiedMs }] of batch.entries()) {
      const [path, subfolder] = [paths[i]!, inner[i]];
      const first = walk.added.get(identifyFolder(path));
      if (first !== undefined) list.skipped.push({ path, reason: describeSameFolder(first), isKnown: true });
      else if (subfolder?.layout && isGardenerFolder(name))
        await addFolder(list, subfolder, [...parents, name], walk);
      else if (subfolder && runNames.has(name) && holdsRun(name, subfolder))
        await addRun(list, subfolder, [...parents, name], walk);
      // The folder of a backup is never skipped, even if it is unreadable or holds only a member.
      else if (isRunOfLayout(name) || (runNames.has(name) && !subfolder))
        list.backups.push(...backupsOfMember({ path, modifiedMs }, subfolder, walk.options));
      else list.skipped.push({ path, reason: 'directory' });
    }
  }
}

/** Returns whether a subfolder is that of `backup --follow`. */
export function holdsPieces(name: string, { entries }: Pick<Folder, 'entries'>): boolean {
  return name === PIECES_FOLDER && entries.some((entry) => parseBackupName(entry.name)?.index !== undefined);
}

/** Adds a dated subfolder. One without a backup is a run that has failed, unless the operator has excluded its files. */
async function addRun(list: BackupList, folder: Folder, parents: string[], walk: Walk): Promise<void> {
  const [backupCount, skippedCount] = [list.backups.length, list.skipped.length];
  await addFolder(list, folder, parents, walk);
  const hasExcluded = list.skipped.slice(skippedCount).some(({ reason }) => reason === EXCLUDED);
  if (list.backups.length === backupCount && !hasExcluded)
    list.backups.push(describeLostRun(folder.path, parents.at(-1)!));
}

/** A folder is listed under its own name, and not under that of a link such as `latest`. */
function withLinksLast({ path }: Folder, directories: readonly FolderEntry[]): FolderEntry[] {
  const { own = [], links = [] } = Object.groupBy(directories, (entry) =>
    isLink(path, entry) ? 'links' : 'own',
  );
  return [...own, ...links];
}

/** Returns the backups that are absent although their companions exist, as after a job that has failed halfway. */
function backupsLostBesideCompanions({ path, entries }: Folder, { isExcluded }: Walk): ListedBackup[] {
  const isAbandoned = (file: FolderEntry): boolean =>
    isNamedAsTemporary(file.name) && Date.now() - (file.modifiedMs ?? Infinity) > WRITING_MS_MAX;
  const present = entries.flatMap((file) => (isAbandoned(file) ? [] : file.name)).sort();
  return entries.flatMap(({ name, modifiedMs }) => {
    const expected = isExcluded(name) ? undefined : backupOfCompanion(name);
    if (expected === undefined || isExcluded(expected)) return [];
    const isLost = !present[partitionPoint(present, (other) => other < expected)]?.startsWith(expected);
    return isLost ? { path: childPath(path, expected), modifiedMs } : [];
  });
}

/** Returns the subfolder of a layout that holds a member, and then its backup, which a nightly check requires. */
function backupsOfMember(
  own: ListedBackup,
  folder: Folder | undefined,
  { isNightly }: ListOptions,
): ListedBackup[] {
  const name = layoutOfFolder(basename(own.path), [])?.folder?.backup;
  const [backup] = backupIn(folder);
  // Writing the backup can be the last change of the folder, but the member is older.
  if (backup) return [{ ...own, modifiedMs: backup.modifiedMs }, backup];
  return folder && name !== undefined && isNightly
    ? [own, { ...own, path: childPath(own.path, name) }]
    : [own];
}

/** Returns the backup that a layout has put into a copy of a data directory. */
function backupIn(folder: Folder | undefined): ListedBackup[] {
  const name = folder && layoutOfFolder(basename(folder.path), [])?.folder?.backup;
  const entry = folder?.entries.find((candidate) => candidate.name === name);
  return entry ? [{ ...entry, path: childPath(folder!.path, entry.name) }] : [];
}

/** Returns the files beside a member that are named like backups. */
async function datedFilesIn(folder: Folder | undefined, { exclude }: ListOptions): Promise<ListedBackup[]> {
  const isExcluded = await loadMatcher(exclude);
  const dated = (folder?.entries ?? []).filter(
    ({ name, isDirectory }) =>
      !isDirectory &&
      timeInName(name) > 0 &&
      (reasonToSkip(name) ?? findSkipReason([name], undefined, isExcluded)) === undefined,
  );
  return [
    ...backupIn(folder),
    ...dated.map((entry) => ({ ...entry, path: childPath(folder!.path, entry.name) })),
  ];
}

/** Returns undefined for an unreadable directory, such as `lost+found`, unless it may hold the newest files of gardener. */
async function readSubfolder(path: string, { listings, added, context }: Walk): Promise<Folder | undefined> {
  try {
    const identity = identifyFolder(path);
    if (added.has(identity)) return undefined;
    if (!listings.has(identity)) listings.set(identity, listFolder(path, context));
    return await describeFolder(path, await listings.get(identity)!, context);
  } catch (error) {
    if (isS3Url(path) || isGardenerFolder(basename(path)) || !(error instanceof ToolError)) throw error;
    return undefined;
  }
}

function newestModifiedMs(entries: readonly FolderEntry[]): number | undefined {
  return entries.reduce<number | undefined>(
    (newest, { modifiedMs }) => (modifiedMs === undefined ? newest : Math.max(newest ?? 0, modifiedMs)),
    undefined,
  );
}

function withNewest(list: BackupList, count: number): BackupList {
  if (count === Infinity) return list;
  // The folder itself is the input that `restore` reads.
  const older = new Set(listOlder(list.backups, count, Date.now()).filter(({ path }) => path !== list.path));
  if (older.size === 0) return list;
  const olderFolders = new Set([...older].map(({ path }) => dirname(path)));
  const backups = list.backups.filter((backup) => !older.has(backup));
  for (const { path } of backups) olderFolders.delete(dirname(path));
  const reason = `${plural(older.size, 'backup')} before the newest ${count}`;
  return {
    ...list,
    backups,
    older: [...older],
    skipped: [
      ...list.skipped.filter(({ path, isKnown }) => !isKnown || !olderFolders.has(dirname(path))),
      { path: list.path, reason, isKnown: true },
    ],
  };
}

/** Returns false for a local file that does not begin like a database or an archive. */
export const looksLikeBackup = ({ path }: ListedBackup): boolean =>
  isS3Url(path) || isBackup(path) || isArchive(path);

function isArchive(path: string): boolean {
  try {
    return containerOf(path) !== undefined;
  } catch {
    return false;
  }
}

/** Returns the error for a folder in which no backup is left to read. */
export function noBackupError({ path, backups, skipped }: BackupList): ToolError {
  const isEmpty = backups.length + skipped.length === 0;
  const problem = isEmpty ? 'is an empty directory' : 'contains no backup and is not a data directory';
  return new ToolError('io.not-found', `${path} ${problem}`, {
    where: { file: path },
    hint: 'pass the directory that contains the backups, or the one that contains member/',
  });
}

/** Returns the backups in a directory that holds a WAL, but not the database of a member. */
export function backupsBesideWal(path: string): string[] {
  try {
    if (!isLocalDirectory(path) || recogniseWal(path).database !== undefined) return [];
    return listNames(path)
      .map((name) => join(path, name))
      .filter(isBackup);
  } catch (error) {
    if (error instanceof ToolError) return [];
    throw error;
  }
}
