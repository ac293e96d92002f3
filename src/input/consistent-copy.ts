/**
 * Takes a consistent copy of a database that etcd is writing to. bbolt does not overwrite the pages of a state until
 * the next transaction has committed, so a copy is consistent if no commit completed while it was made.
 */
import { copyFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ioError } from '../bytes/disk/io-error.ts';
import { isLockedByOther } from '../bytes/disk/lock.ts';
import { makeTemporaryDirectory } from '../bytes/disk/temporary-directory.ts';
import type { FindingSink } from '../errors.ts';
import { type Database, hasChanged, openDatabase } from '../store/database.ts';

/** Maximum file size. Copying a larger file takes longer than the commit interval of a busy server. */
const SIZE_MAX = 256 << 20;
const TRIES = 25;
const PAUSE_MS = 15;

interface CopyOptions {
  signal?: AbortSignal | undefined;
  /** Receives findings about the database. */
  report?: FindingSink;
}

/** Opens a consistent copy if etcd has locked the database and a copy can be made. Otherwise opens the file itself. */
export async function openStill(path: string, options: CopyOptions = {}): Promise<Database> {
  const copy = isLockedByOther(path) ? await openConsistentCopy(path, options) : undefined;
  return copy ?? openDatabase(path, options.report);
}

/** Opens a temporary copy, which is unlinked at once. Returns undefined if the file is too large or keeps changing. */
export async function openConsistentCopy(
  path: string,
  { signal, report }: CopyOptions = {},
): Promise<Database | undefined> {
  for (let left = TRIES; left > 0 && statSync(path).size <= SIZE_MAX; left--) {
    const original = openDatabase(path);
    const directory = makeTemporaryDirectory('copy');
    const copy = join(directory, 'db');
    try {
      copyFileSync(path, copy);
      if (!hasChanged(original)) return openDatabase(copy, report, path);
    } catch (error) {
      throw (error as NodeJS.ErrnoException).syscall
        ? ioError(error, { operation: 'write', path: copy })
        : error;
    } finally {
      original.close();
      rmSync(directory, { recursive: true, force: true });
    }
    // etcd commits at regular intervals. Varying the pause helps the next attempt to fall between two commits.
    await sleep(((TRIES - left) % 5) * PAUSE_MS, undefined, signal ? { signal } : {});
  }
  return undefined;
}
