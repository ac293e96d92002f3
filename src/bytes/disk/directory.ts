/** Helpers to list directories and test paths. */
import { lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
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

/** Returns `path` if it exists, otherwise its nearest existing ancestor. */
export function nearestExisting(path: string): string {
  let at = resolve(path);
  while (!isThere(at)) at = dirname(at);
  return at;
}

/** Returns whether `path` leads to a regular file. Returns false if it cannot be examined. */
export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
