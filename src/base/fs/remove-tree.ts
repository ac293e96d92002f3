/** Removal through the `Disk` of a context. */
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk } from './disk.ts';

/** Removes a file or a tree, if it exists. Does not follow symbolic links. */
export function removeTree(disk: Disk, path: string): void {
  if (!existsSync(path) && !lstatSync(path, { throwIfNoEntry: false })) return;
  if (!lstatSync(path).isDirectory()) {
    disk.remove(path);
    return;
  }
  for (const name of readdirSync(path)) removeTree(disk, join(path, name));
  disk.removeDirectory(path);
}
