/**
 * Shows that two backups with one cluster id have different histories, as after a wipe or a restore. Within a history,
 * each revision takes a raft entry, records never change, and only a compaction removes them.
 */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { Pacer } from '../../bytes/work/pacer.ts';
import { schemaOfBolt } from '../../member/schema-reader.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { openDatabase } from '../../store/database.ts';
import { readMarks } from '../../store/mvcc/marks.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { type BackupName, parseBackupName } from '../../input/backup-name.ts';

/** Jobs that start within this time can get their backups in either order. */
const CONCURRENT_MS = 1000;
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

/** Returns the evidence that a later backup does not continue an earlier one, or undefined if there is none. */
function evidenceOfBreak(before: BackupName, after: BackupName): string | undefined {
  const revisionCount = after.revision - before.revision;
  if (revisionCount > 0 && before.index && after.index && after.index - before.index < revisionCount)
    return 'the raft log started anew';
  const [old, now] = [before.oldest, after.oldest];
  if (old && old.revision === now?.revision && old.digest !== now.digest) return 'the oldest record changed';
  if (after.timeMs - before.timeMs <= CONCURRENT_MS) return undefined;
  if (after.revision < before.revision) return 'the revision fell';
  return old && now && now.revision < old.revision ? 'a compacted record came back' : undefined;
}

/** Returns the first backup of the newest history, unless all backups can have one history. */
export function findLastBreak<T extends BackupName>(
  backups: readonly T[],
): { first: T; evidence: string } | undefined {
  let found: { first: T; evidence: string } | undefined;
  let history: T[] = [];
  for (const after of backups.toSorted((a, b) => a.timeMs - b.timeMs)) {
    const before = history.findLast((one) => evidenceOfBreak(one, after));
    if (before) [found, history] = [{ first: after, evidence: evidenceOfBreak(before, after)! }, []];
    history.push(after);
  }
  return found;
}

/** Returns a sentence if the names show that an older backup has data which the newest one lacks. */
export function doubtAboutNewest(path: string, others: ReadonlyArray<{ path: string }>): string | undefined {
  const newest = parseBackupName(basename(path));
  const doubts = others.flatMap((other) => {
    const name = parseBackupName(basename(other.path));
    if (!newest || name?.clusterId !== newest.clusterId) return [];
    const evidence =
      name.revision > newest.revision
        ? 'the revision fell'
        : name.timeMs < newest.timeMs && evidenceOfBreak(name, newest);
    return evidence ? `${evidence}, as after a wipe or a restore: ${other.path} may have more data` : [];
  });
  return doubts.at(-1);
}
