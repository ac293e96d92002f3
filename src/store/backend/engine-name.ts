/** Determines the storage engine of a database, without loading either engine. */
import { statSync } from 'node:fs';
import { ioError } from '../../base/fs/io-error.ts';

export type EngineName = 'bolt' | 'level';

/** Returns the engine of the database at `path`, or undefined if there is none. Throws `io.` errors. */
export function engineAt(path: string): EngineName | undefined {
  try {
    const stat = statSync(path, { throwIfNoEntry: false });
    if (!stat) return undefined;
    return stat.isDirectory() ? 'level' : 'bolt';
  } catch (error) {
    throw ioError(error, { operation: 'stat', path });
  }
}
