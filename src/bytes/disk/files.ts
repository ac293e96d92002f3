/** Queries about directory entries. */
import { existsSync, lstatSync } from 'node:fs';

/** Returns the size of an entry without following links, or 0 for a directory or a missing entry. */
export function entrySize(path: string): number {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return !stat || stat.isDirectory() ? 0 : stat.size;
}

/** Returns whether `path` is a directory and not a link to one. */
export function isRealDirectory(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

/** Returns whether `path` exists, following links. */
export function pathExists(path: string): boolean {
  return existsSync(path);
}
