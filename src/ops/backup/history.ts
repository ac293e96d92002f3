/** Reads the facts of a backup by which its name shows a wipe or a restore. */
import { createHash } from 'node:crypto';
import { Pacer } from '../../bytes/work/pacer.ts';
import { schemaOfBolt } from '../../member/schema-reader.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { openDatabase } from '../../store/database.ts';
import { readMarks } from '../../store/mvcc/marks.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { BackupName } from '../../input/backup-name.ts';

/** A longer digest would confirm the guess of a secret in an encrypted backup. */
const DIGEST_DIGITS = 4;

type HistoryMarks = Pick<BackupName, 'index' | 'oldest'>;

/** Reads the marks of a backup that has passed its check. */
export async function readHistoryMarks(path: string, signal: AbortSignal | undefined): Promise<HistoryMarks> {
  using database = openDatabase(path, () => {});
  const marks: HistoryMarks = { index: schemaOfBolt(database.bolt, () => {}).consistentIndex };
  const { scheduled, finished } = readMarks(database.bolt);
  // Members finish a compaction at different times.
  if (scheduled !== finished) return marks;
  await eachRecord(new BoltView(database.source), { pacer: new Pacer({ signal }) }, (record, { value }) => {
    // The versions of etcd differ in the tombstones that they keep.
    if (record.sub > 0 || record.isTombstone || record.isEmpty) return true;
    const digest = createHash('sha256').update(value).digest('hex').slice(0, DIGEST_DIGITS);
    marks.oldest = { revision: record.main, digest };
    return false;
  });
  return marks;
}
