/** Keeps a part, which `edit --keep-prefix` has written, from standing for a folder of backups. */
import { basename } from 'node:path';
import { parseBackupName } from '../backups/name.ts';
import { isFile } from '../base/fs/directory.ts';
import { readSchemaLeniently } from '../datadir/schema-reader.ts';
import { RefusedError, ToolError } from '../errors.ts';
import { describePart, findPartPrefix } from '../store/schema/origin.ts';

/** Returns undefined for any other file, also for one that is packed, remote or unreadable. */
function readPartPrefix(path: string): string | undefined {
  try {
    return isFile(path) ? findPartPrefix(readSchemaLeniently(path)) : undefined;
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Returns the parts that lie among other backups, each with its limit. A packed one is found only by {@link assertNotPart}. */
export function findParts(paths: readonly string[]): Map<string, string> {
  const parts = new Map<string, string>();
  for (const path of paths) {
    const prefix = parseBackupName(basename(path)) ? undefined : readPartPrefix(path);
    if (prefix !== undefined) parts.set(path, `it ${describePart(prefix)}`);
  }
  return parts.size === paths.length ? new Map() : parts;
}

/** Throws `backup.choice` if the backup that was chosen in a folder is a part. `path` is its unpacked file. */
export function assertNotPart({ name, path }: { name: string; path: string }): void {
  const prefix = readPartPrefix(path);
  if (prefix === undefined) return;
  throw new RefusedError('backup.choice', `${name} cannot stand for its folder: it ${describePart(prefix)}`, {
    hint: 'move it out of the folder, or pass one backup instead of the folder',
  });
}
