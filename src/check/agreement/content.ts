/** Compares key, value and lease of every revision above the last compaction with the entry that wrote it. */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes, latin1, showBytes } from '../../base/bytes/order.ts';
import type { Source } from '../../base/fs/source.ts';
import { plural } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { ErrorCode, Finding } from '../../errors.ts';
import { type Meta, readMetas } from '../../format/bolt/meta.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { findNewestRevision } from '../../store/mvcc/newest-revision.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import {
  align,
  type Alignment,
  type AlignmentInput,
  COSTS,
  type Difference,
  DIFFERENCES_MAX,
} from './alignment.ts';
import { KeptParts } from './kept-parts.ts';
import { checkLastWrite, type Description, lostWrite } from './last-write.ts';
import { createAccessJudge } from './restrictions.ts';
import { toStoredChange, keyOfChange, RevisionReader } from './revisions.ts';
import { type AbsentWrite, type Subject, viewForComparison } from './subject.ts';
import { findUnreachedWrite } from './unreached-write.ts';
import { differingPart, firstWrittenKey, flatten, decodeV3Request, toWriteOp } from './writes.ts';

/** Counts that show how much of the database was compared with the WAL. */
export interface Coverage {
  /** Number of revisions above the last compaction. */
  revisionCount: number;
  /** Number of revisions that were compared with a WAL entry. */
  comparedCount: number;
}

/** The outcome of a comparison without findings. A worker can send it. */
export interface ConfirmedContent {
  /** Identifies the rows that were compared. */
  tree: { file: string; meta: Meta };
  coverage: Coverage;
  absentWrites: AbsentWrite[];
}

/** The comparison that a worker has made along with the scan of a WAL. */
export const CONFIRMED_CONTENT = new WeakMap<EffectiveWal, ConfirmedContent>();

const EMPTY_STORE_REVISION = 1;
const AHEAD_HINT =
  'possible causes: a copy of a running member, an old WAL left in place after a restore, or a crash of etcd 3.5.0 to 3.5.5';

/**
 * Compares the revisions in the database with the WAL entries, and reports differences to the sink. Throws
 * `CorruptError` for a record or entry that does not decode.
 */
export async function compareContent(subject: Subject, input: AlignmentInput): Promise<Coverage> {
  const { rows } = subject;
  const confirmed = CONFIRMED_CONTENT.get(subject.wal);
  if (confirmed && rows instanceof BoltView && isDeepStrictEqual(identifyTree(rows.source), confirmed.tree)) {
    for (const write of confirmed.absentWrites) subject.onAbsentWrite?.(write);
    return confirmed.coverage;
  }
  const kept = new KeptParts();
  const atIndex = await align(input, (op) => kept.add(op));
  const ahead = await alignAhead(input, atIndex);
  const best = ahead ?? atIndex;
  // An entry whose CRC cannot be checked may be the damaged side.
  const differences = best.differences.filter(({ index }) => !input.wal.unverifiedIndexes.includes(index));
  const findings = differences.toReversed().map((difference) => describe(difference, input));
  if (ahead) findings.unshift(describeAhead(ahead, input));
  else if (hasUnexplained(best, input)) findings.unshift(describeUnexplained(best, input));
  if (findings.length === 0) {
    const atEnd =
      (await checkLastWrite(subject, input, best.newestIndex)) ?? (await findUnreachedWrite(subject, input));
    if (atEnd) findings.push(atEnd);
  }
  for (const { key, ...finding } of findings)
    subject.sink({ ...finding, where: { file: subject.file, ...(key && { key: latin1(key) }) } });
  const loggedAfter = input.isComplete ? best.low : Math.min(best.high, best.distinctRevision ?? Infinity);
  if (findings.length === 0) await kept.check(subject, input, loggedAfter);
  return { revisionCount: input.revision - input.floor, comparedCount: input.revision - best.low };
}

/** Runs {@link compareContent} on the live tree of a file. Returns undefined if there is any finding. */
export async function confirmContent(
  source: Source,
  wal: EffectiveWal,
): Promise<ConfirmedContent | undefined> {
  const findings: Finding[] = [];
  const absentWrites: AbsentWrite[] = [];
  const rows = viewForComparison(source);
  const subject: Subject = {
    file: source.name,
    rows,
    schema: schemaOfView(rows, source.name),
    wal,
    sink: (finding) => findings.push(finding),
    onAbsentWrite: (write) => absentWrites.push(write),
    pacer: new Pacer(),
  };
  const coverage = await compareContent(subject, await readAlignmentInput(subject));
  return findings.length === 0 ? { tree: identifyTree(source), coverage, absentWrites } : undefined;
}

function identifyTree(source: Source): ConfirmedContent['tree'] {
  return { file: source.name, meta: readMetas(source).live };
}

/** Returns the ranges of revisions and entries to compare. */
export async function readAlignmentInput(subject: Subject): Promise<AlignmentInput> {
  const { rows, schema, wal, pacer } = subject;
  const { consistentIndex = 0 } = schema;
  const { compactRevision } = new MvccStore(new Overlay(rows));
  const floor = Math.max(compactRevision, EMPTY_STORE_REVISION);
  // `--force-new-cluster` can replace entries that the database has already applied.
  const after = wal.lastForcedIndex;
  const revisions = new RevisionReader(rows);
  const revision = findNewestRevision(rows, floor);
  // Finding the lease can take a pass over the database, which only a WAL with a revocation needs.
  const [newest] = revision > floor && wal.cluster.lastAccessEntry > 0 ? revisions.changesAt(revision) : [];
  const deletedKey = newest?.isTombstone ? Uint8Array.from(keyOfChange(newest)) : undefined;
  return {
    wal,
    revisions,
    entries: { after, upTo: consistentIndex },
    consistentIndex,
    revision,
    floor,
    floorIndex: wal.cluster.compactions.get(compactRevision) ?? 0,
    judgeAccess: createAccessJudge(subject),
    newestLease: deletedKey && (await leaseBefore(revision, deletedKey, subject)),
    isComplete: wal.whyIncomplete === undefined && after === 0,
    pacer,
  };
}

/** Returns the lease of the last put of a key before a revision, or undefined if there is no such put. */
async function leaseBefore(
  revision: number,
  key: Uint8Array,
  { rows, history, pacer }: Subject,
): Promise<bigint | undefined> {
  const newest = history?.isLastPutKnown === false ? undefined : history?.findNewest(key, 0, key.length);
  if (newest?.isTombstone && newest.main === revision && newest.sub === 0) return newest.lease;
  let lease: bigint | undefined;
  await eachRecord(rows, { pacer }, (record, { value }) => {
    const { main, keyStart, keyEnd, isEmpty } = record;
    if (isEmpty || main >= revision || keyEnd - keyStart !== key.length) return;
    if (compareBytes(value.subarray(keyStart, keyEnd), key) === 0)
      lease = toStoredChange(record, value).lease;
  });
  return lease;
}

/** Returns whether the database has revisions that no entry up to the consistent index can have written. */
function hasUnexplained({ low, differences }: Alignment, input: AlignmentInput): boolean {
  if (!input.isComplete || differences.length >= DIFFERENCES_MAX) return false;
  return low > input.floor || input.revision > EMPTY_STORE_REVISION + input.consistentIndex;
}

/**
 * Aligns the revisions again, this time including the entries after the consistent index. Returns the new alignment
 * only if it explains the database better than `atIndex` does.
 */
async function alignAhead(input: AlignmentInput, atIndex: Alignment): Promise<Alignment | undefined> {
  const { wal, entries, floor } = input;
  const isDamaged = atIndex.differences.length > 0 || hasUnexplained(atIndex, input);
  const isConfirmed = !isDamaged && (atIndex.low === floor || atIndex.cost <= -COSTS.content);
  if (isConfirmed || wal.lastIndex <= entries.upTo) return undefined;
  const ahead = await align({ ...input, entries: { ...entries, upTo: wal.lastIndex } });
  if (ahead.aheadCount === 0) return undefined;
  // A client may repeat its last write, so a later entry can match by chance. The margin prevents one such match from
  // making a healthy member look damaged.
  const margin = isDamaged && ahead.differences.length === 0 ? 0 : COSTS.content;
  return ahead.cost < atIndex.cost - margin ? ahead : undefined;
}

const lossy = (code: ErrorCode, message: string): Description => ({ code, severity: 'lossy', message });

function describe({ kind, index, revision }: Difference, input: AlignmentInput): Description {
  const [entry] = input.wal.entries({ after: index - 1, upTo: index });
  const op = toWriteOp(decodeV3Request(entry!))!;
  if (kind === 'lost') return lostWrite({ index, key: firstWrittenKey(op), revision });
  const puts = flatten(op).flatMap(({ requestPut }) => requestPut ?? []);
  for (const change of kind === 'content' ? input.revisions.changesAt(revision) : []) {
    const parts = puts.map((put) => differingPart(put, change)).filter((part) => part !== 'key');
    if (parts.length === 0 || parts.includes(undefined)) continue;
    const message = `the ${parts[0]} of key ${showBytes(keyOfChange(change))} at revision ${revision} differs from entry ${index} of the WAL`;
    return { ...lossy('agreement.content', message), key: Buffer.from(keyOfChange(change)) };
  }
  const [first] = input.revisions.changesAt(revision);
  const key = first && Buffer.from(keyOfChange(first));
  return {
    ...lossy(
      'agreement.content',
      `${nameRevision(revision, input)} does not match entry ${index} of the WAL`,
    ),
    key,
  };
}

function describeAhead({ aheadCount, newestIndex }: Alignment, input: AlignmentInput): Description {
  const newest = `${nameRevision(input.revision, input)} was written by entry ${newestIndex}`;
  const message = `etcd would apply ${plural(aheadCount, 'write')} again: the consistent index is ${input.consistentIndex}, but ${newest}`;
  return { code: 'agreement.ahead', severity: 'fatal', message, hint: AHEAD_HINT };
}

function describeUnexplained({ low }: Alignment, input: AlignmentInput): Description {
  const message = `no entry up to the consistent index ${input.consistentIndex} wrote ${nameRevision(low, input)}, although the WAL is complete`;
  return { code: 'agreement.no-entry', severity: 'fatal', message, hint: AHEAD_HINT };
}

function nameRevision(revision: number, { revisions }: AlignmentInput): string {
  const [first] = revisions.changesAt(revision);
  return first ? `revision ${revision} (key ${showBytes(keyOfChange(first))})` : `revision ${revision}`;
}
