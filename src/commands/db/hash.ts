/** `db hash`: hashes the database like `Maintenance.Hash`, excluding fields that differ between members. */
import { countsAsDamage } from '../../check/outcome.ts';
import { affectedBy, CorruptError, type Finding } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { Context } from '../../context.ts';
import { hashDatabase } from '../../store/database-hash.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { readDatabase } from '../../inspect/pages/reading.ts';

/** The hash of a database. */
export interface DbHashResult extends Warned {
  /** The input as given. */
  path: string;
  /** Path of the database file. */
  database: string;
  /** CRC-32C of all buckets, without the fields that differ between members. */
  hash: number;
}

export async function dbHash(path: string, _options: RunOptions, context: Context): Promise<DbHashResult> {
  return readDatabase(
    path,
    { report: rejectCopyDamage, label: 'hashing' },
    context,
    async ({ database, pacer }) => ({
      path,
      database: database.path,
      hash: await hashDatabase(new BoltFile(database.source), pacer),
      warnings: [],
    }),
  );
}

/** The hash of a damaged database is useful. That of an incomplete copy, from an archive or a LevelDB, is not. */
function rejectCopyDamage(finding: Finding): void {
  const { code, message, where } = finding;
  if (countsAsDamage(finding) && ['archive', 'level'].includes(affectedBy(finding)))
    throw new CorruptError(code, message, { where });
}
