/** The strict check of one tree, for the callers that use a database only if it has no damage. */
import type { Source } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { type FindingSink, throwDamage } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { isFreelistDamage } from '../format/bolt/freelist.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { type DatabaseWalkOptions, walkDatabase } from './database.ts';
import type { HistoryCheck } from './history.ts';
import { checkSchema } from './schema.ts';

/** Checks every page and row of the live tree, and returns its schema. Throws `CorruptError`. */
export async function assertUndamaged(
  source: Source,
  pacer: Pacer,
  options?: Pick<DatabaseWalkOptions, 'skipsRecords'>,
): Promise<{ schema: SchemaState; history: HistoryCheck }> {
  const report: FindingSink = (finding) => {
    if (!isFreelistDamage(finding)) throwDamage(finding);
  };
  const sinks = { pages: report, history: report, schema: report };
  const walk = await walkDatabase(new BoltFile(source, { report }), sinks, pacer, options);
  return { schema: checkSchema(walk, report), history: walk.history! };
}
