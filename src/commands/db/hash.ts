/** `db hash`: hashes the database like `Maintenance.Hash`, excluding fields that differ between members. */
import { countsAsDamage } from '../../check/outcome.ts';
import { affectedBy, CorruptError, type Finding } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { Context } from '../../context.ts';
import { hashDatabase } from '../../store/database-hash.ts';
import { readDatabase } from './reading.ts';

export interface DatabaseHash {
  /** Resolved path of the database file. */
  path: string;
  hash: number;
}

/** Returns the hash. Throws `CorruptError` if any page is damaged, because a partial hash is meaningless. */
export async function databaseHash(path: string, context: Context): Promise<DatabaseHash> {
  return readDatabase(
    path,
    { report: rejectCopyDamage, label: 'hashing' },
    context,
    async ({ database, pacer }) => ({
      path: database.path,
      hash: await hashDatabase(new BoltFile(database.source), pacer),
    }),
  );
}

/** The hash of a damaged database is useful. That of an incomplete copy, from an archive or a LevelDB, is not. */
function rejectCopyDamage(finding: Finding): void {
  const { code, message, where } = finding;
  if (countsAsDamage(finding) && ['archive', 'level'].includes(affectedBy(finding)))
    throw new CorruptError(code, message, { where });
}
