/** `db hash`: hashes the database like `Maintenance.Hash`, excluding fields that differ between members. */
import { BoltFile } from '../../../format/bolt/file.ts';
import type { Context } from '../../../input/context.ts';
import { hashDatabase } from '../../../store/database-hash.ts';
import { readDatabase } from './reading.ts';

export interface DatabaseHash {
  /** Resolved path of the database file. */
  path: string;
  hash: number;
}

/** Returns the hash. Throws `CorruptError` if any page is damaged, because a partial hash is meaningless. */
export async function databaseHash(path: string, context: Context): Promise<DatabaseHash> {
  return readDatabase(path, { report: () => {}, label: 'hashing' }, context, async ({ database, pacer }) => ({
    path: database.path,
    hash: await hashDatabase(new BoltFile(database.source), pacer),
  }));
}
