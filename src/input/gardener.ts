/** Counts the deltas beside the full backups of gardener. They are never read: gardener's `etcdbrctl restore` applies them. */
import { lstatSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path/posix';
import { isFile } from '../base/fs/directory.ts';
import { plural } from '../base/text/humanize.ts';
import { ToolError } from '../errors.ts';
import type { Context } from '../context.ts';
import type { FolderEntry } from './folder-entry.ts';
import { type Folder, listFolder } from './folder.ts';
import { isDelta, parseGardenerName } from '../backups/layouts.ts';

const APPLY_HINT = "gardener's etcdbrctl restore applies deltas";
const HINT = `pass the path of one file Full-*; ${APPLY_HINT}`;

/** Returns the name of the newest complete full backup. */
function findNewestFull(entries: readonly FolderEntry[]): string | undefined {
  const fulls = entries.flatMap(({ name, isDirectory }) => {
    const parsed = parseGardenerName(name);
    return parsed?.isFull && !parsed.isTemporary && !isDirectory ? { name, ...parsed } : [];
  });
  return fulls.sort((a, b) => a.timeMs - b.timeMs || a.revision - b.revision).at(-1)?.name;
}

/** Returns a sentence if a path leads to the newest full backup of its folder, and deltas beside it may have later writes. */
export async function describeLaterDeltas(given: string, context: Context): Promise<string | undefined> {
  // A link with a name of gardener's counts for the folder in which it lies.
  const isLink = !parseGardenerName(basename(given)) && isFile(given) && lstatSync(given).isSymbolicLink();
  const path = isLink ? realpathSync(given) : given;
  const own = parseGardenerName(basename(path));
  if (!own) return undefined;
  const entries = await listFolder(dirname(path), context).catch((error: unknown) => {
    // The folder can be inside an archive, or a policy may allow only the backup itself.
    if (error instanceof ToolError && error.code !== 'interrupted') return [];
    throw error;
  });
  if (entries.length === 0) return `${path} may lack the writes of later deltas: its folder cannot be listed`;
  const later = entries
    .flatMap(({ name }) => parseGardenerName(name) ?? [])
    // gardener's compaction job stores a full backup after the deltas that continue it.
    .filter(({ isFull, timeMs, revision }) => !isFull && (timeMs > own.timeMs || revision > own.revision));
  if (later.length === 0 || findNewestFull(entries) !== basename(path)) return undefined;
  return `${path} lacks the writes of ${plural(later.length, 'later delta')}; ${APPLY_HINT}`;
}

/** Throws `kind.unknown` for a delta. */
export function assertNotDelta(path: string): void {
  if (!isDelta(basename(path))) return;
  throw new ToolError('kind.unknown', `${path} is a delta of gardener, which etcdkit does not read`, {
    where: { file: path },
    hint: HINT,
    affects: 'path',
  });
}

/** Throws `kind.unknown` for a folder of gardener, because no single backup in it stands for the folder. */
export function assertNotGardenerFolder({ path, entries, isMember }: Folder): void {
  const deltaCount = entries.filter(({ name }) => isDelta(name)).length;
  if (isMember || (findNewestFull(entries) === undefined && deltaCount === 0)) return;
  const unread = deltaCount > 0 ? `, with ${plural(deltaCount, 'delta')} that etcdkit does not read` : '';
  throw new ToolError('kind.unknown', `${path} is a folder of gardener${unread}`, {
    where: { file: path },
    hint: HINT,
    affects: 'path',
  });
}
