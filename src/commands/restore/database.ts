/**
 * Writes the database of a restored member, either packed by a rewrite, or copied page by page and then edited. The
 * result is synced and verified in both cases.
 */
import type { Disk } from '../../base/fs/disk.ts';
import type { Source } from '../../base/fs/source.ts';
import { fromLatin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { rewriteCheckingHistory } from '../../check/concurrent-history.ts';
import { HistoryCheck, type CheckedRecords } from '../../check/history.ts';
import { type KubeNeeds, readKubeNeeds } from '../../check/kube-needs.ts';
import { checkLeaseRows } from '../../check/leases.ts';
import { findZeroedValues } from '../../check/zeroed-values.ts';
import { ignoreDamage } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { checkFreelist } from '../../format/bolt/freelist.ts';
import { truncatedFile } from '../../input/file-cause.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import type { Database } from '../../store/database.ts';
import { estimateHistoryShare } from '../../store/mvcc/history-share.ts';
import { encodeMark, FINISHED_KEY, readMarks } from '../../store/mvcc/marks.ts';
import {
  boltTarget,
  createFile,
  editFile,
  fillWithCopy,
  type NewFile,
  verifyWritten,
  verifyWrittenCopy,
  verifyWrittenEdits,
} from '../../store/new-file.ts';
import {
  BOLT_DRY_RUN,
  boltSource,
  type CopiedRows,
  type Edits,
  NO_TARGET,
  type PageObserver,
  rewrite,
  type RewriteTarget,
  type RowSource,
} from '../../store/rewrite.ts';
import { LeaseIdSet } from '../../store/schema/lease-ids.ts';
import { mergeEdits, setRow } from '../../store/schema/migrate.ts';
import type { SnapshotFacts } from './source.ts';

/** Page layout of the result. `preserved` keeps the pages in place; `quick` does the same without checking them. */
export type PageLayout = 'packed' | 'preserved' | 'quick';

/** The changes that turn the rows of an input into those of a new member. */
export interface RowChanges {
  edits: Edits;
  /** The revision that the edits mark as compacted, if the history below it may be left out. */
  compactRevision: number | undefined;
  pacer: Pacer;
}

interface DatabaseJob extends RowChanges {
  database: Database;
  facts: SnapshotFacts;
  layout: PageLayout;
}

interface RunningJob extends DatabaseJob {
  onChecked: (summary: CheckedRecords) => void;
}

export interface DatabaseResult {
  sizeBytes: number;
  /** CRC-32C and row count of all buckets. Undefined for the `quick` layout. */
  hash: number | undefined;
  recordCount: number | undefined;
  /** Number of records of the history that were left out. */
  omittedCount?: number;
  /** The objects that zeros had overwritten before the backup was taken, which its SHA-256 cannot show. */
  zeroedKeys: Uint8Array[];
  /** Undefined for other data than that of Kubernetes, and if the records were not checked. */
  kubernetes: KubeNeeds | undefined;
}

type WrittenDatabase = Omit<DatabaseResult, 'zeroedKeys' | 'kubernetes'>;

/** Share of obsolete records from which leaving them out makes up for the second pass over the input. */
export const HISTORY_SHARE_MIN = 0.5;

/** Runs the checks of a restore without writing, and throws the same errors. */
export function rehearse(job: DatabaseJob): Promise<DatabaseResult> {
  return withSummary(job, async (running) => {
    if (job.layout === 'packed') return await pack(running, BOLT_DRY_RUN);
    const rows = job.layout === 'quick' ? undefined : await rewriteChecked(running, NO_TARGET);
    return { sizeBytes: copiedSize(job.database), hash: rows?.hash, recordCount: rows?.recordCount };
  });
}

/** Writes and verifies the database at `path`. The caller checks the SHA-256 of the input. */
export function writeDatabase(disk: Disk, path: string, job: DatabaseJob): Promise<DatabaseResult> {
  const write = job.layout === 'packed' ? writePacked : writePreserved;
  return withSummary(job, (running) => write(disk, path, running));
}

/** Adds the results of the history check. Reads the records once more, but only if the check has met a suspect. */
async function withSummary(
  job: DatabaseJob,
  run: (job: RunningJob) => Promise<WrittenDatabase>,
): Promise<DatabaseResult> {
  const { pacer } = job;
  let summary: CheckedRecords | undefined;
  const written = await run({ ...job, onChecked: (checked) => void (summary = checked) });
  const rows = new BoltView(job.database.source);
  const zeroed = summary?.hasZeroSuspects ? await findZeroedValues(rows, [], pacer) : [];
  const kubernetes = summary && (await readKubeNeeds(summary.kubernetes, rows, { pacer }));
  return { ...written, zeroedKeys: zeroed.map(({ key }) => fromLatin1(key)), kubernetes };
}

async function writePacked(disk: Disk, path: string, job: RunningJob): Promise<WrittenDatabase> {
  return createFile(disk, path, (file) => pack(job, boltTarget(file)));
}

/** Rewrites the input. If most records are history that etcd would index and then delete, writes only the live ones. */
async function pack<Written>(
  job: RunningJob,
  target: RewriteTarget<Written>,
): Promise<Written & CopiedRows & Pick<DatabaseResult, 'omittedCount'>> {
  const {
    database: { source },
    compactRevision,
    pacer,
  } = job;
  if (compactRevision === undefined || !hasMuchHistory(source)) return await rewriteChecked(job, target);
  const bolt = new BoltFile(source);
  const history = new HistoryCheck(bolt, readMarks(bolt), { findsCollisions: true });
  const noRows: Edits = new Map(bolt.buckets().map(({ label }) => [label, { clear: true }]));
  await rewrite(checkedSource(bolt, history), noRows, NO_TARGET, pacer);
  job.onChecked(history.summary);
  const kept = history.liveRecords();
  const edits = mergeEdits(job.edits);
  if (kept) {
    edits.set('key', { ...edits.get('key'), kept });
    setRow(edits, 'meta', FINISHED_KEY, encodeMark(compactRevision));
  }
  const written = await rewrite(boltSource(new BoltFile(source)), edits, target, pacer);
  return { ...written, omittedCount: kept ? history.recordCount - history.liveKeyCount : 0 };
}

/** The rewrite reports the first damage, which may precede one that the estimate meets. */
function hasMuchHistory(source: Source): boolean {
  try {
    return estimateHistoryShare(source) >= HISTORY_SHARE_MIN;
  } catch (error) {
    return ignoreDamage(error) ?? false;
  }
}

async function writePreserved(disk: Disk, path: string, job: RunningJob): Promise<WrittenDatabase> {
  const { database, edits, facts, layout, pacer } = job;
  const size = copiedSize(database);
  return createFile(disk, path, async (file) => {
    let expected: CopiedRows | undefined;
    if (layout === 'quick')
      await verifyWrittenCopy(file, await fillWithCopy(file, database.source, size, pacer), pacer);
    else expected = await copyWhileChecking(file, size, job);
    const meta = await editFile(file, edits, { pacer, present: facts.rows });
    if (expected) await verifyWritten(file, expected, pacer);
    else verifyWrittenEdits(file, edits);
    const sizeBytes = meta.highWaterMark * meta.pageSize;
    return { sizeBytes, hash: expected?.hash, recordCount: expected?.recordCount };
  });
}

/** Runs the checks while the copy waits for the disk. Returns the hash that the copy must have after the edits. */
async function copyWhileChecking(file: NewFile, sizeBytes: number, job: RunningJob): Promise<CopiedRows> {
  const copy = async (): Promise<void> => {
    await fillWithCopy(file, job.database.source, sizeBytes, job.pacer.withoutProgress());
    await file.disk.startDataSync(file.fd);
  };
  // The file must stay open until both have ended.
  const [copied, checked] = await Promise.allSettled([copy(), rewriteChecked(job, NO_TARGET)]);
  if (checked.status === 'rejected') throw checked.reason;
  if (copied.status === 'rejected') throw copied.reason;
  return checked.value;
}

/** Rewrites the input and checks every record and lease. It is async, so that a failure cannot abandon a running copy. */
async function rewriteChecked<Written>(
  { database, edits, layout, pacer, onChecked }: RunningJob,
  target: RewriteTarget<Written>,
): Promise<Written & CopiedRows> {
  // Use a new BoltFile, because a BoltFile that reads a page for the second time reports a duplicate reference.
  const unwalked = { ...database, bolt: new BoltFile(database.source) };
  return rewriteCheckingHistory(
    unwalked,
    target,
    async (bolt, history, output) => {
      const result = await rewrite(checkedSource(bolt, history), edits, output, pacer);
      // The `preserved` layout copies the freelist unchanged, so it has to be checked.
      if (layout === 'preserved') checkFreelist(bolt);
      return result;
    },
    onChecked,
  );
}

function checkedSource(bolt: BoltFile, history: PageObserver): RowSource {
  const leases = new LeaseIdSet();
  const observers = new Map<string, PageObserver>([
    ['key', history],
    ['lease', { leaf: (page) => checkLeaseRows(page, leases, bolt), lost() {} }],
  ]);
  return boltSource(bolt, observers);
}

/** Returns the size up to the high-water mark. Throws `backup.size` if the file is shorter. */
function copiedSize({ bolt, contentSize, path }: Database): number {
  if (contentSize >= bolt.sizeBytes) return bolt.sizeBytes;
  throw truncatedFile(path, { found: contentSize, expected: bolt.sizeBytes });
}
