/**
 * Writes the databases of the restored members. The input is either packed by a rewrite, or copied page for page and then
 * edited. The result is synced and verified in both cases.
 */
import type { Source } from '../../../base/fs/source.ts';
import { fromLatin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { awaitAll } from '../../../base/work/together.ts';
import { rewriteCheckingHistory } from '../../../check/concurrent-history.ts';
import { HistoryCheck, type CheckedRecords } from '../../../check/history.ts';
import { type KubeNeeds, readKubeNeeds } from '../../../check/kube-needs.ts';
import { checkLeaseRows } from '../../../check/leases.ts';
import { findZeroedValues } from '../../../check/zeroed-values.ts';
import { ignoreDamage } from '../../../errors.ts';
import { BoltFile } from '../../../format/bolt/file.ts';
import { checkFreelist } from '../../../format/bolt/freelist.ts';
import { ALARM_TYPE } from '../../../format/proto/rpcpb.ts';
import { truncatedFile } from '../../../input/file-cause.ts';
import { assertSpace, isShort, type MemberTarget, spaceNeeds } from '../../../output/member-target.ts';
import { BoltView } from '../../../store/backend/bolt-view.ts';
import type { Database } from '../../../store/database.ts';
import { estimateHistoryShare, estimatePackedBytes } from '../../../store/mvcc/history-share.ts';
import { encodeMark, FINISHED_KEY, readMarks } from '../../../store/mvcc/marks.ts';
import { boltTarget, createFile, createFiles } from '../../../store/new-file.ts';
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
} from '../../../store/rewrite.ts';
import { LeaseIdSet } from '../../../store/schema/lease-ids.ts';
import { mergeEdits, setRow } from '../../../store/schema/migrate.ts';
import { convertCopy, copyInput, copyToOthers, type DatabaseOutputs } from './copies.ts';
import type { RequiredDigest, SnapshotFacts } from './source.ts';

/** Page layout of the result. `preserved` keeps the pages in place; `quick` does the same without checking them. */
export type PageLayout = 'packed' | 'preserved' | 'quick';

/** The changes that turn the rows of an input into those of a new member. */
export interface RowChanges {
  edits: Edits;
  /** The revision that the edits mark as compacted, if the history below it may be left out. */
  compactRevision: number | undefined;
  /** The members that get a database here. */
  members: ReadonlyArray<{ target: MemberTarget }>;
  pacer: Pacer;
}

interface DatabaseJob extends RowChanges {
  database: Database;
  facts: SnapshotFacts;
  digest: RequiredDigest;
  /** Undefined selects the layout by the input. */
  layout: PageLayout | undefined;
}

interface RunningJob extends DatabaseJob {
  layout: PageLayout;
  onChecked: (summary: CheckedRecords) => void;
}

export interface DatabaseResult {
  layout: PageLayout;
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
  /** Number of live keys with a lease. Undefined if the records were not checked, and for a member whose keys never left. */
  leasedKeyCount: number | undefined;
}

type WrittenDatabase = Omit<DatabaseResult, 'layout' | 'zeroedKeys' | 'kubernetes' | 'leasedKeyCount'>;

/** Share of obsolete records from which leaving them out makes up for the second pass over the input. */
export const HISTORY_SHARE_MIN = 0.5;

/** Size from which a copy can be noticeably faster than packing. */
const COPIED_BYTES_MIN = 32_000_000;
/** Share of its size that the input must keep when it is packed, for a copy to be made instead. */
const PACKED_SHARE_MIN = 0.75;

/** Runs the checks of a restore without writing, and throws the same errors. */
export function rehearse(job: DatabaseJob): Promise<DatabaseResult> {
  return withSummary(job, async (running) => {
    job.digest.start();
    if (running.layout === 'packed') return await pack(running, BOLT_DRY_RUN);
    const rows = await checkPages(running, new BoltFile(job.database.source));
    return { sizeBytes: copiedSize(job.database), hash: rows?.hash, recordCount: rows?.recordCount };
  });
}

/** Writes and verifies the databases, and checks the SHA-256 of the input. */
export function writeDatabases(outputs: DatabaseOutputs, job: DatabaseJob): Promise<DatabaseResult> {
  return withSummary(job, (running) =>
    (running.layout === 'packed' ? writePacked : writeCopies)(outputs, running),
  );
}

/** Returns whether packing would leave out too little to be worth its time. Packing also reports any damage that this meets. */
function isWorthCopying({ database, facts, compactRevision, members }: DatabaseJob): boolean {
  const { source, bolt, contentSize } = database;
  // A database at its quota needs every byte. A stored freelist can be damaged, which is no obstacle to packing.
  const isFull = facts.state.alarms.some(({ alarm }) => alarm === ALARM_TYPE.nospace);
  if (isFull || bolt.live.freelist !== undefined) return false;
  if (source.size < COPIED_BYTES_MIN || contentSize < bolt.sizeBytes) return false;
  if (spaceNeeds(members, copiedSize(database)).some(isShort)) return false;
  if (compactRevision !== undefined && hasMuchHistory(source)) return false;
  try {
    return estimatePackedBytes(source) >= PACKED_SHARE_MIN * source.size;
  } catch (error) {
    return ignoreDamage(error) ?? false;
  }
}

/** Adds the results of the history check. Reads the records once more, but only if the check has met a suspect. */
async function withSummary(
  job: DatabaseJob,
  run: (job: RunningJob) => Promise<WrittenDatabase>,
): Promise<DatabaseResult> {
  const { pacer } = job;
  let summary: CheckedRecords | undefined;
  const layout = job.layout ?? (isWorthCopying(job) ? 'preserved' : 'packed');
  const written = await run({ ...job, layout, onChecked: (checked) => void (summary = checked) });
  await job.digest.assertGood();
  const rows = new BoltView(job.database.source);
  const zeroed = summary?.hasZeroSuspects ? await findZeroedValues(rows, [], pacer) : [];
  const kubernetes = summary && (await readKubeNeeds(summary.kubernetes, rows, { pacer }));
  const zeroedKeys = zeroed.map(({ key }) => fromLatin1(key));
  return { ...written, layout, zeroedKeys, kubernetes, leasedKeyCount: summary?.leasedKeyCount };
}

async function writePacked(outputs: DatabaseOutputs, job: RunningJob): Promise<WrittenDatabase> {
  const [{ disk, path }] = outputs;
  job.digest.start();
  const written = await createFile(disk, path, (file) => pack(job, boltTarget(file)));
  await job.digest.assertGood();
  await copyToOthers(outputs, job.pacer);
  return written;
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
  if (compactRevision === undefined || !hasMuchHistory(source)) return await packChecked(job, target);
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

async function writeCopies(outputs: DatabaseOutputs, job: RunningJob): Promise<WrittenDatabase> {
  const { database, digest, edits, facts, pacer } = job;
  const { source } = database;
  const copiedBytes = copiedSize(database);
  if (outputs.length > 1) assertSpace(spaceNeeds(outputs, copiedBytes));
  return await createFiles(outputs, async (files) => {
    const bolt = new BoltFile(source);
    const copying = copyInput(files, { source, digest }, pacer.withoutProgress());
    const checking = checkPages(job, bolt).finally(() => pacer.step('waiting for the copies'));
    const [rows] = await awaitAll([checking, copying]);
    pacer.step('clearing the free pages');
    const conversion = { bolt, isWalked: rows !== undefined, facts, edits, pacer: pacer.withoutProgress() };
    const [sizeBytes] = await awaitAll(files.map((file) => convertCopy(file, conversion)));
    return { sizeBytes: sizeBytes!, hash: rows?.hash, recordCount: rows?.recordCount };
  });
}

/** Checks every page, record and lease in one walk, unless the layout is `quick`. Returns the hash of the edited rows. */
async function checkPages(
  { edits, layout, pacer, onChecked }: RunningJob,
  bolt: BoltFile,
): Promise<CopiedRows | undefined> {
  if (layout === 'quick') return undefined;
  const history = new HistoryCheck(bolt);
  const rows = await rewrite(checkedSource(bolt, history), edits, NO_TARGET, pacer);
  checkFreelist(bolt);
  onChecked(history.summary);
  return rows;
}

/** Rewrites the input, and checks every record and lease. */
function packChecked<Written>(
  { database, edits, pacer, onChecked }: RunningJob,
  target: RewriteTarget<Written>,
): Promise<Written & CopiedRows> {
  // Use a new BoltFile, because a BoltFile that reads a page for the second time reports a duplicate reference.
  const unwalked = { ...database, bolt: new BoltFile(database.source) };
  return rewriteCheckingHistory(
    unwalked,
    target,
    (bolt, history, output) => rewrite(checkedSource(bolt, history), edits, output, pacer),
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
