/** `db info`: summarizes the meta pages of a database. */
import type { FindingSink } from '../../errors.ts';
import { checkMetas, type Meta } from '../../format/bolt/meta.ts';
import type { Context } from '../../context.ts';
import { readDatabase } from './reading.ts';

export interface DatabaseInfo {
  /** Meta page of the newest transaction. */
  live: Meta;
  fileSize: number;
  /** Whether the file ends with the SHA-256 trailer of a backup. */
  isSealed: boolean;
}

/** Reads only the meta pages and reports any damage in them. */
export async function databaseInfo(
  path: string,
  options: { report: FindingSink },
  context: Context,
): Promise<DatabaseInfo> {
  return readDatabase(path, options, context, ({ database, bolt, report }) => {
    checkMetas(database.source, bolt.metas, report);
    return { live: bolt.live, fileSize: database.source.size, isSealed: database.trailer !== undefined };
  });
}
