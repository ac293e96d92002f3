/** Helpers to list directories and test paths. */
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { ioError } from './io-error.ts';

/** Returns the sorted names in a directory, or an empty list if it does not exist. Throws `io.` errors. */
export function listNames(path: string): string[] {
  try {
    return readdirSync(path).sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw ioError(error, { operation: 'open', path });
  }
}

/** Returns the `lstat` of `path`, or undefined if it does not exist. Throws `io.` errors. */
export function entryAt(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    throw ioError(error, { operation: 'stat', path });
  }
}

/** Returns whether `path` exists, following symbolic links. Throws `io.permission` if access is denied. */
export function isThere(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return false;
    throw ioError(error, { operation: 'stat', path });
  }
}

/** Returns the first of `STEM`, `STEM-2`, … with the extension that does not exist, for a printed command. Does not throw. */
export function freeName(stem: string, extension = ''): string {
  let name = stem + extension;
  for (let number = 2; existsSync(name); number++) name = `${stem}-${number}${extension}`;
  return name;
}

/** Returns `path` if it exists, otherwise its nearest existing ancestor. */
export function nearestExisting(path: string): string {
  let at = resolve(path);
  while (!isThere(at)) at = dirname(at);
  return at;
}

/** Returns whether `path` leads to a regular file. Returns false if it cannot be examined. */
export function isFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  } catch {
    return false;
  }
}

/** Returns the size of an entry without following links, or 0 for a directory or a missing entry. */
export function entrySize(path: string): number {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return !stat || stat.isDirectory() ? 0 : stat.size;
}

/** Returns whether `path` is below `directory`. Both must be absolute. */
export function isWithin(path: string, directory: string): boolean {
  return path.startsWith(directory.endsWith(sep) ? directory : directory + sep);
}

/** Returns the size of a file or a directory tree. Does not follow links. A hidden directory, such as `lost+found`, counts as 0. */
export function treeSize(path: string): number {
  if (!isRealDirectory(path) || isReadDenied(path)) return entrySize(path);
  return listNames(path).reduce((sum, name) => sum + treeSize(join(path, name)), 0);
}

/** Returns whether `path` is a directory and not a link to one. */
export function isRealDirectory(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

/** Returns whether `path` exists, following links. */
export function pathExists(path: string): boolean {
  return existsSync(path);
}

/** Returns whether `path` is a directory. Returns false on error; opening the path reports that error later. */
export function isDirectory(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
  } catch {
    return false;
  }
}

/** Resolves the links in the part of a path that exists. Returns the absolute path if that fails. */
export function resolveLinks(path: string): string {
  try {
    const existing = nearestExisting(resolve(path));
    return join(realpathSync(existing), relative(existing, resolve(path)));
  } catch {
    return resolve(path);
  }
}

/** Returns whether this process may not read a file. */
export function isReadDenied(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}
