/** Checks the meta pages and the small buckets of a database that is about to be copied. */
import type { Pacer } from '../base/work/pacer.ts';
import { type FindingSink, throwDamage } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { assertMetas } from '../format/bolt/meta.ts';
import type { Database } from '../store/database.ts';
import { walkDatabase } from './database.ts';
import { checkSchema } from './schema.ts';

/** Throws the first damage that `verify` finds in the meta pages, and in the small buckets except the members. */
export async function assertSchema({ source, bolt }: Database, pacer: Pacer): Promise<void> {
  assertMetas(source, bolt.metas);
  const report: FindingSink = (finding) => {
    if (finding.code !== 'schema.membership') throwDamage(finding);
  };
  // The copy checks the pages of the records, and does not use the freelist.
  const pages: FindingSink = (finding) => {
    if (finding.where.bucket !== undefined) throwDamage(finding);
  };
  const sinks = { pages, history: undefined, schema: report };
  checkSchema(await walkDatabase(new BoltFile(source), sinks, pacer, { skipsRecords: true }), report);
}
