/**
 * Finds the folders of backups below a folder, each together with its dated subfolders. A folder with neither backups nor
 * subfolders counts too, so that a cluster that has lost its backups is reported.
 */
import { basename, join } from 'node:path';
import { resolveLinks } from '../base/fs/directory.ts';
import type { Context } from '../context.ts';
import { ToolError } from '../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import {
  type BackupList,
  EXCLUDED,
  failedList,
  holdsPieces,
  listBackups,
  listFolderBackups,
  LISTINGS_AT_ONCE,
  type ListOptions,
  loadMatcher,
  type SkippedFile,
} from './backup-list.ts';
import { findRunNames, holdsRun, isRunOfLayout } from './dated-subfolders.ts';
import { childPath, type FolderEntry } from './folder-entry.ts';
import { describeSameFolder, type Folder, listFolder, readFolder } from './folder.ts';
import {
  isBesideLayout,
  isGardenerFolder,
  layoutOfCompanion,
  parseGardenerName,
  reasonToSkip,
} from '../backups/layouts.ts';
import { isS3Url } from './s3/url.ts';

export interface FoundSeries {
  /** Path below the root, or `.` for the root itself. */
  name: string;
  /** Whether the walk has failed here, so that it may have missed other folders. */
  isObstacle: boolean;
  list(): Promise<BackupList>;
}

interface WalkOptions extends ListOptions {
  /** Receives each folder that is not searched. */
  onSkipped(folder: SkippedFile): void;
}

interface Walk {
  options: WalkOptions;
  context: Context;
  isExcluded(path: string): boolean;
  /** The path under which each local folder was searched, by its resolved path. */
  searched: Map<string, string>;
  /** The links that wait for the end of the walk, so that a folder is searched under its own name. */
  links: Set<Visit>;
}

interface Visit {
  path: string;
  name: string;
  /** The local folders above it, with their links resolved. */
  parents: readonly string[];
}

/** The backups in one folder, and the subfolders that remain to be searched. */
interface Visited {
  series?: FoundSeries;
  below: Visit[];
}

const MEMBER_PARTS = [MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY];

/** Yields the folders in the order of their names, and then those that only a link leads to. It lists only a few folders ahead of the caller. */
export async function* walkSeries(
  root: string,
  options: WalkOptions,
  context: Context,
): AsyncGenerator<FoundSeries> {
  const isExcluded = await loadMatcher(options.exclude);
  const walk: Walk = { options, context, isExcluded, searched: new Map(), links: new Set() };
  yield* visitAll([{ path: root, name: '.', parents: [] }], walk);
  for (const link of walk.links) yield* visitAll([link], walk);
}

async function* visitAll(visits: Visit[], walk: Walk): AsyncGenerator<FoundSeries> {
  while (visits.length > 0) {
    const batch = visits.splice(0, LISTINGS_AT_ONCE).map((at) =>
      visit(at, walk).catch((error: unknown): Visited => {
        const list = failedList(at.path, error);
        return { series: { name: at.name, isObstacle: true, list: async () => list }, below: [] };
      }),
    );
    for (const { series, below } of await Promise.all(batch)) {
      if (series) yield series;
      yield* visitAll(below, walk);
    }
  }
}

/** Throws `io.` and `s3.` errors, also for a loop of links. */
async function visit(at: Visit, walk: Walk): Promise<Visited> {
  const { path, name } = at;
  const { options, context } = walk;
  const parents = isS3Url(path) ? [] : [...at.parents, resolveFolder(at)];
  if (parents.length > 0 && !claimFolder(at, parents.at(-1)!, walk)) return { below: [] };
  const folder = await readFolder(path, context);
  const included = folder.entries.filter((entry) => isIncluded(toChild(at, entry, parents), walk));
  const runNames = findRunNames({ path, entries: included });
  const entries: FolderEntry[] = [];
  const below: Visit[] = [];
  for (const entry of included) {
    const child = toChild(at, entry, parents);
    const isRun = runNames.has(entry.name) && !folder.isMember;
    const inner = isRun ? await listBelowRun(child, walk) : undefined;
    if (inner || !entry.isDirectory || (await isPartOfParent(entry.name, folder, context)))
      entries.push(entry);
    else if (isSearched(child, walk)) below.push(child);
    for (const subfolder of inner ?? []) below.push(subfolder);
  }
  const hasBackups = folder.isMember || entries.some((entry) => mayHoldBackup(entry));
  if (!hasBackups && below.length > 0) return { below };
  const isBareRoot = !hasBackups && name === '.';
  const list = (): Promise<BackupList> =>
    folder.isMember || (isBareRoot && folder.entries.length === 0)
      ? listBackups(path, options, context)
      : listFolderBackups({ ...folder, entries, runNames }, options, context).catch((error: unknown) =>
          failedList(path, error),
        );
  return { series: { name, isObstacle: isBareRoot, list }, below };
}

const toChild = ({ path, name }: Visit, entry: FolderEntry, parents: readonly string[]): Visit => ({
  path: childPath(path, entry.name),
  name: join(name, entry.name),
  parents,
});

/** Returns false for an excluded entry, and reports it. */
function isIncluded({ path, name }: Visit, walk: Walk): boolean {
  const isExcluded = [basename(name), name, path].some((spelling) => walk.isExcluded(spelling));
  if (isExcluded) walk.options.onSkipped({ path, reason: EXCLUDED });
  return !isExcluded;
}

/** Returns false for a hidden folder, and reports it. */
function isSearched({ path, name }: Visit, { options }: Walk): boolean {
  const isHidden = basename(name).startsWith('.') || basename(name) === 'lost+found';
  if (isHidden) options.onSkipped({ path, reason: 'hidden or system folder' });
  return !isHidden;
}

/**
 * Returns the folders in a dated subfolder, which may be other clusters. Returns undefined if it is not a run, or is
 * unreadable: its own visit then reports that.
 */
async function listBelowRun(run: Visit, walk: Walk): Promise<Visit[] | undefined> {
  const name = basename(run.name);
  if (isRunOfLayout(name)) return [];
  try {
    const folder = await readFolder(run.path, walk.context);
    if (!holdsRun(name, folder)) return undefined;
    const parents = isS3Url(run.path) ? [] : [...run.parents, resolveFolder(run)];
    return folder.entries
      .filter((entry) => entry.isDirectory && !layoutOfCompanion(entry.name, folder.layout))
      .map((entry) => toChild(run, entry, parents))
      .filter((child) => isIncluded(child, walk) && isSearched(child, walk));
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return undefined;
    throw error;
  }
}

/** Returns whether to search a local folder now. Otherwise it is skipped, or waits in `links`. */
function claimFolder(at: Visit, resolved: string, { searched, links, options }: Walk): boolean {
  const { path, parents } = at;
  const isLink = parents.length > 0 && resolved !== join(parents.at(-1)!, basename(path), '/');
  if (isLink && !links.has(at)) {
    links.add(at);
    return false;
  }
  const first = searched.get(resolved);
  if (first === undefined) searched.set(resolved, path);
  else options.onSkipped({ path, reason: describeSameFolder(first) });
  return first === undefined;
}

const mayHoldBackup = ({ name }: FolderEntry): boolean => reasonToSkip(name) === undefined;

/** Returns the path without links. Throws `io.failed` if it leads to a folder that the walk is in, or above one. */
function resolveFolder({ path, parents }: Visit): string {
  const resolved = join(resolveLinks(path), '/');
  if (!parents.some((parent) => parent.startsWith(resolved))) return resolved;
  throw new ToolError('io.failed', `cannot search ${path}: the link leads back to ${resolved}`, {
    where: { file: path },
    hint: 'remove the link, or exclude it',
  });
}

/**
 * Returns whether a subfolder that is not a run belongs to its parent. Its content alone does not decide that, or
 * clusters that each have a folder with the files of one layout would be checked as one.
 */
async function isPartOfParent(name: string, parent: Folder, context: Context): Promise<boolean> {
  if (parent.isMember) return MEMBER_PARTS.includes(name);
  if (layoutOfCompanion(name, parent.layout) || holdsPieces(name, parent)) return true;
  if (!isGardenerFolder(name)) return isBesideLayout(name, parent.entries);
  const entries = await listFolder(childPath(parent.path, name), context);
  return entries.some((entry) => isGardenerFolder(entry.name) || parseGardenerName(entry.name));
}
