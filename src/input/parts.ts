/** Keeps a part, which `edit --keep-prefix` has written, from standing for a folder of backups. */
import { basename } from 'node:path';
import { parseBackupName } from '../backups/name.ts';
import { isFile } from '../base/fs/directory.ts';
import { readSchemaLeniently } from '../datadir/schema-reader.ts';
import { RefusedError, ToolError } from '../errors.ts';
import { describePart, findPartPrefix } from '../store/schema/origin.ts';
import type { BackupList } from './backup-list.ts';

/** Returns undefined for any other file, also for one that is packed, remote or unreadable. */
function readPartPrefix(path: string): string | undefined {
  try {
    return isFile(path) ? findPartPrefix(readSchemaLeniently(path)) : undefined;
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Moves the parts among other backups to the skipped files. A packed part is found only by {@link assertNotPart}. */
export function skipParts(list: BackupList): BackupList {
  const skipped = list.backups.flatMap(({ path }) => {
    const prefix = parseBackupName(basename(path)) ? undefined : readPartPrefix(path);
    return prefix === undefined ? [] : { path, reason: `it ${describePart(prefix)}`, isKnown: true };
  });
  if (skipped.length === list.backups.length) return list;
  const paths = new Set(skipped.map(({ path }) => path));
  const backups = list.backups.filter(({ path }) => !paths.has(path));
  return { ...list, backups, skipped: [...list.skipped, ...skipped] };
}

/** Throws `backup.choice` if the backup that was chosen in a folder is a part. `path` is its unpacked file. */
export function assertNotPart({ name, path }: { name: string; path: string }): void {
  const prefix = readPartPrefix(path);
  if (prefix === undefined) return;
  throw new RefusedError('backup.choice', `${name} cannot stand for its folder: it ${describePart(prefix)}`, {
    hint: 'move it out of the folder, or pass one backup instead of the folder',
  });
}
