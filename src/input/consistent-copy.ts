/**
 * Takes a consistent copy of a database that etcd is writing to. bbolt does not overwrite the pages of a state until
 * the next transaction has committed, so a copy is consistent if no commit completed while it was made.
 */
import { copyFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ioError } from '../bytes/disk/io-error.ts';
import { isLockedByOther } from '../bytes/disk/lock.ts';
import { makeTemporaryDirectory } from '../bytes/disk/temporary-directory.ts';
import type { FindingSink } from '../errors.ts';
import { CHANGED, retryIfChanged } from '../member/changing-files.ts';
import { type Database, hasChanged, openDatabase } from '../store/database.ts';

/** Maximum file size. Copying a larger file takes longer than the commit interval of a busy server. */
const SIZE_MAX = 256 << 20;
const TRIES = 25;

interface CopyOptions {
  signal?: AbortSignal | undefined;
  /** Receives findings about the database. */
  report?: FindingSink;
}

/** Opens a consistent copy if etcd has locked the database and a copy can be made. Otherwise opens the file itself. */
export async function openConsistent(path: string, options: CopyOptions = {}): Promise<Database> {
  const copy = isLockedByOther(path) ? await openConsistentCopy(path, options) : undefined;
  return copy ?? openDatabase(path, options.report);
}

/** Opens a temporary copy, which is unlinked at once. Returns undefined if the file is too large or keeps changing. */
export async function openConsistentCopy(
  path: string,
  { signal, report }: CopyOptions = {},
): Promise<Database | undefined> {
  const attempt = (): Database | undefined | typeof CHANGED =>
    statSync(path).size > SIZE_MAX ? undefined : copyOnce(path, report);
  const copy = await retryIfChanged(attempt, { tries: TRIES, signal });
  return copy === CHANGED ? undefined : copy;
}

function copyOnce(path: string, report: FindingSink | undefined): Database | typeof CHANGED {
  using original = openDatabase(path);
  const directory = makeTemporaryDirectory('copy');
  const copy = join(directory, 'db');
  try {
    copyFileSync(path, copy);
    return hasChanged(original) ? CHANGED : openDatabase(copy, report, path);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).syscall
      ? ioError(error, { operation: 'write', path: copy })
      : error;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
