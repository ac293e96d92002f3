/** Restores the result of a recovery. Its rows are written once, as the database of a member, and verified there. */
import { fromLatin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import type { VerifyReport } from '../../../check/report.ts';
import type { OpenedInput } from '../../../input/input.ts';
import type { BackendView, Pair } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { schemaRows } from '../../../store/backend/stored-rows.ts';
import { indexRecords } from '../../../store/mvcc/index-records.ts';
import { decodeMark, encodeMark, FINISHED_KEY } from '../../../store/mvcc/marks.ts';
import { encodeRevision, RecordView } from '../../../store/mvcc/record.ts';
import { countObsolete } from '../../../store/mvcc/history-share.ts';
import { eachRecord } from '../../../store/mvcc/records.ts';
import { createFile, outputTo, whileSyncing } from '../../../store/new-file.ts';
import { BOLT_DRY_RUN, boltOutput, type Edits, rewrite, viewSource } from '../../../store/rewrite.ts';
import { decodeSchema } from '../../../store/schema/state.ts';
import type { Recovery } from '../../../recovery/recover-opening.ts';
import { assertBackupUndamaged } from '../../../output/write-backup.ts';
import { copyToOthers } from './copies.ts';
import { HISTORY_SHARE_MIN, type RowChanges } from './database.ts';
import { readDirectoryCluster } from '../old-members.ts';
import { type OldRevision, readOldRevision, readUnverifiedRevision } from '../../../inspect/old-revision.ts';
import type { RestoreSource } from './restore-source.ts';
import { requireKnownVersion, type SnapshotFacts } from './source.ts';

/** Returns the result as the source of a restore. It is valid until the recovery is disposed of. */
export async function recoveredSource(input: OpenedInput, recovery: Recovery): Promise<RestoreSource> {
  const { path, walDir, isDirectory, context } = input;
  const { rows, report, inputBytes } = recovery;
  const smallRows = schemaRows(rows);
  const state = decodeSchema(smallRows, { file: path });
  const facts = {
    rows: smallRows,
    state,
    version: requireKnownVersion(state, path),
    revision: report.revision,
  };
  const hasLaterRevisions = isDirectory || report.until !== undefined;
  return {
    path,
    facts,
    rows,
    sizeBytes: undefined,
    digest: 'recovered',
    directory: isDirectory ? { path, walDir } : undefined,
    members: isDirectory ? (await readDirectoryCluster(input))?.members : undefined,
    clusterId: recovery.clusterId,
    term: recovery.term,
    readOwnRevision: hasLaterRevisions ? () => readOwnRevision(input, recovery, facts) : undefined,
    async write(changes, outputs) {
      const output = outputs?.[0];
      const { kept, omittedCount } = await withoutHistory(recovery, changes);
      const source = viewSource(withEdits(kept, changes.edits), inputBytes);
      let verified: VerifyReport | undefined;
      const { sizeBytes, hash, recordCount } = output
        ? await createFile(output.disk, output.path, async (file) => {
            const written = await rewrite(source, undefined, boltOutput(outputTo(file)), changes.pacer);
            await whileSyncing(file, async () => {
              verified = await assertBackupUndamaged(file.path, context, written);
            });
            return written;
          })
        : await rewrite(source, undefined, BOLT_DRY_RUN, changes.pacer);
      if (outputs) await copyToOthers(outputs, changes.pacer);
      // The recovery has named the zeroed objects itself.
      return {
        layout: 'packed',
        sizeBytes,
        hash,
        recordCount,
        omittedCount,
        zeroedKeys: [],
        kubernetes: verified?.facts.kubernetes,
        leasedKeyCount: isDirectory && !report.until ? undefined : await countLeasedKeys(recovery),
      };
    },
    assertUnchanged: () => recovery.assertUnchanged(),
  };
}

/** Returns the bound of the input. A member is not verified again. */
async function readOwnRevision(
  input: OpenedInput,
  { report, lastIndex }: Recovery,
  { state }: SnapshotFacts,
): Promise<OldRevision> {
  if (!input.isDirectory) return await readOldRevision(input);
  if (report.verdict === 'PARTIAL' || report.until !== undefined) return await readUnverifiedRevision(input);
  const unappliedCount = Math.max(0, lastIndex - (state.consistentIndex ?? 0));
  return { path: input.name, revision: report.revision + unappliedCount, isLowerBound: false };
}

async function countLeasedKeys(recovery: Recovery): Promise<number> {
  const [lease] = recovery.rows.scan('lease');
  return lease ? (await recovery.countLive()).leasedKeyCount : 0;
}

function withEdits(base: BackendView, edits: Edits): BackendView {
  const edited = new Overlay(base);
  for (const [bucket, { clear, rows = [] }] of edits) {
    if (clear) for (const { key } of base.scan(bucket)) edited.delete(bucket, key);
    for (const [name, value] of rows) {
      if (value === undefined) edited.delete(bucket, fromLatin1(name));
      else edited.put(bucket, fromLatin1(name), value);
    }
  }
  return edited;
}

/** Leaves the history out, if a bump marks it compacted and it is most of the records. */
async function withoutHistory(
  { rows, report }: Recovery,
  { compactRevision, pacer }: RowChanges,
): Promise<{ kept: BackendView; omittedCount: number }> {
  const recordCount = report.sources.reduce((sum, source) => sum + source.recordCount, 0);
  if (compactRevision === undefined || !(await hasMuchHistory(rows, recordCount, pacer)))
    return { kept: rows, omittedCount: 0 };
  const { keys } = await indexRecords(rows, pacer);
  // The record of an earlier bump is indexed under the empty key.
  const bumpId = keys.find(new Uint8Array());
  const isLive = (id: number): boolean => id !== bumpId && keys.seek(id);
  const record = new RecordView();
  function* liveRecords(all: Iterable<Pair>): Generator<Pair, void> {
    for (const row of all) {
      record.decodeRevision(row.key, 0, row.key.length);
      record.decodeValue(row.value, 0, row.value.length);
      const id = keys.find(row.value, record.keyStart, record.keyEnd);
      if (isLive(id) && keys.main === record.main && keys.sub === record.sub) yield row;
    }
  }
  const kept = new Overlay({
    get: (bucket, key) => rows.get(bucket, key),
    scan: (bucket, range) =>
      bucket === 'key' ? liveRecords(rows.scan(bucket, range)) : rows.scan(bucket, range),
  });
  kept.put('meta', Buffer.from(FINISHED_KEY), encodeMark(compactRevision));
  let liveCount = 0;
  for (let id = 0; id < keys.idCount; id++) if (isLive(id)) liveCount++;
  return { kept, omittedCount: keys.revisionCount - liveCount };
}

/** Reads only the records above the last compaction. */
async function hasMuchHistory(rows: BackendView, recordCount: number, pacer: Pacer): Promise<boolean> {
  const mark = rows.get('meta', Buffer.from(FINISHED_KEY));
  const from = encodeRevision(mark ? decodeMark(mark, FINISHED_KEY) + 1 : 0, 0);
  let obsoleteCount = 0;
  await eachRecord(rows, { pacer }, (record) => void (obsoleteCount += countObsolete(record)), { from });
  return obsoleteCount / Math.max(1, recordCount) >= HISTORY_SHARE_MIN;
}
