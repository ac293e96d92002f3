/** Checks the database from a leader, `INDEX.snap.db`, that etcd would install at its start. */
import { join } from 'node:path';
import type { Pacer } from '../base/work/pacer.ts';
import { type Finding, findingOf, type FindingSink, isInaccessible, ToolError } from '../errors.ts';
import { checkMetas } from '../format/bolt/meta.ts';
import { receivedName } from '../format/snap/file.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { openDatabase } from '../store/database.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { checkAgreement } from './agreement.ts';
import { viewForComparison } from './agreement/subject.ts';
import { checkSize, walkDatabase } from './database.ts';
import { countsAsDamage } from './outcome.ts';
import { checkSchema } from './schema.ts';

interface ReceivedDatabase {
  snapDir: string;
  /** Index of the raft snapshot. */
  index: number;
  wal: EffectiveWal;
  pacer: Pacer;
}

/**
 * Returns the schema, with the alarms that are active after the WAL, or else the first reason why no etcd can continue
 * from the file. Throws if it is inaccessible.
 */
export async function checkReceived(received: ReceivedDatabase): Promise<SchemaState | string> {
  const { snapDir, index, wal, pacer } = received;
  const name = receivedName(index);
  const file = join(snapDir, name);
  let damage: Finding | undefined;
  const sink: FindingSink = (finding) => {
    if (countsAsDamage(finding)) damage ??= finding;
  };
  try {
    using database = openDatabase(file, sink);
    const { bolt, source } = database;
    checkMetas(source, bolt.metas, sink);
    checkSize(database, sink);
    const walk = await walkDatabase(bolt, { pages: sink, history: sink, schema: sink }, pacer);
    const schema = checkSchema(walk, sink);
    const { consistentIndex = 0 } = schema;
    if (!damage && consistentIndex < index)
      return `${name} only reaches entry ${consistentIndex}, but the snapshot is at ${index}`;
    const subject = { file, rows: viewForComparison(source), schema, wal, sink, pacer };
    const comparison = damage ? undefined : await checkAgreement(subject);
    if (!damage) return { ...schema, alarms: [...(comparison ?? schema).alarms] };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted' || isInaccessible(error)) throw error;
    sink(findingOf(error));
  }
  return `${name} is damaged: ${damage!.message}`;
}
