/** Repeats a read of files that a running etcd may change. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CorruptError } from '../errors.ts';
import { type Database, hasChanged, openDatabase } from '../store/database.ts';

/** Result of an attempt during which the files changed, so that nothing it found counts. */
export const CHANGED = Symbol('changed');

const PAUSE_MS = 15;
const SHORT_READ_TRIES = 50;

/** Returns the result of the first attempt without a change, or `CHANGED` after `tries` attempts. */
export async function retryIfChanged<T>(
  attempt: (isLast: boolean) => T | typeof CHANGED | Promise<T | typeof CHANGED>,
  { tries, signal }: { tries: number; signal: AbortSignal | undefined },
): Promise<T | typeof CHANGED> {
  for (let count = 1; ; count++) {
    const result = await attempt(count === tries);
    if (result !== CHANGED || count === tries) return result;
    // etcd commits at regular intervals. Varying the pause helps the next attempt to fall between two commits.
    await sleep(((count - 1) % 5) * PAUSE_MS, undefined, signal && { signal });
  }
}

/** Returns the result of a short read during which the database had no commit, or `CHANGED` if there always was one. */
export function readBetweenCommits<T>(
  path: string,
  read: (database: Database) => T,
  signal: AbortSignal | undefined,
): Promise<T | typeof CHANGED> {
  const attempt = (): T | typeof CHANGED => {
    using database = openDatabase(path);
    try {
      const result = read(database);
      return hasChanged(database) ? CHANGED : result;
    } catch (error) {
      if (error instanceof CorruptError && hasChanged(database)) return CHANGED;
      throw error;
    }
  };
  return retryIfChanged(attempt, { tries: SHORT_READ_TRIES, signal });
}
