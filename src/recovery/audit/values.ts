/** Finds the live values of the source that no checksum and no second copy cover. */
import { crc32c } from '../../bytes/hash/crc32c.ts';
import { compareBytes, fromLatin1, latin1, partitionPoint } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { flatten } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { COMPARE_RESULT, COMPARE_TARGET, type PutRequest, type RequestOp } from '../../format/proto/rpcpb.ts';
import type { EffectiveWal } from '../../member/effective-wal.ts';
import { type EntrySpan, isCertainSpan } from '../../member/effective-wal.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { writeIn } from '../../state/shared-history.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import type { AuditCase } from './case.ts';
import type { ProvenSource } from './source.ts';

const PAGE_SIZE = 4096;
/** Number of zeros that a value may have next to a zeroed page by chance. */
const ADJACENT_ZEROS_MAX = 8;
const ZERO_PAGE = new Uint8Array(PAGE_SIZE);

/**
 * Returns the number of such values. Records a loss if they come from a damaged file, and names those that have a page
 * of zeros in them. Other databases have confirmed the records up to `confirmedRevision`.
 */
export async function auditValues(
  audit: AuditCase,
  source: ProvenSource,
  confirmedRevision: number,
): Promise<number> {
  const { result, losses, keys, pacer } = audit;
  const { witness } = source;
  if (!witness || (witness.isSealed && witness.damage === undefined)) return 0;
  const written = await digestsOfPuts(audit);
  const range = {
    from: encodeRevision(confirmedRevision + 1, 0),
    to: encodeRevision(source.revision + 1, 0),
  };
  const live = await MvccStore.open(new Overlay(result.rows), pacer);
  /** The revision of each value that no put matches, although one has its key and its size. */
  const unmatched = new Map<string, number>();
  let count = 0;
  await eachRecord(
    source.rows,
    { pacer },
    (record, { value }) => {
      if (record.isEmpty || record.isTombstone) return;
      const key = value.subarray(record.keyStart, record.keyEnd);
      if (live.heads({ key, end: undefined })[0]?.modRevision !== record.main) return;
      const content = value.subarray(record.valueStart, record.valueEnd);
      if (includesDigest(written, digestOf(key, content))) return;
      count++;
      if (includesDigest(written, shapeOf(key, content))) unmatched.set(latin1(key), record.main);
      if (hasZeroPages(content)) keys.push({ key: key.slice(), doubt: 'zero-sector', revision: record.main });
    },
    range,
  );
  const refuted = new Set<string>();
  for (const { wal } of audit.ownWals) {
    for (const key of await findAltered(unmatched, wal, source, pacer)) refuted.add(key);
    for (const key of await findOverwritten(live, wal, source, pacer)) refuted.add(key);
  }
  if (refuted.size > 0)
    losses.push({
      kind: 'values',
      message: `${witness.name} contradicts its WAL in ${plural(refuted.size, 'key')}`,
    });
  for (const key of refuted) keys.push({ key: fromLatin1(key), doubt: 'conflict' });
  // Without a WAL, only a later copy shows that a damaged file has lost no key.
  const isUnconfirmed = count > 0 || (written.length === 0 && confirmedRevision < source.revision);
  if (witness.damage !== undefined && isUnconfirmed)
    losses.push({
      kind: 'values',
      message: `a value may be wrong: ${witness.name} is damaged (${witness.damage}), and nothing confirms ${plural(count, 'value')}`,
    });
  return count;
}

/** Returns the keys among `unmatched` whose write must be in the WAL, because it holds all entries around their revision. */
async function findAltered(
  unmatched: ReadonlyMap<string, number>,
  wal: EffectiveWal,
  source: ProvenSource,
  pacer: Pacer,
): Promise<string[]> {
  const altered: string[] = [];
  for (const span of unmatched.size > 0 ? wal.spans().filter(isCertainSpan) : []) {
    const entries = span.entries({ after: 0, upTo: source.index });
    const anchors = (await findAnchors(source.rows, entries, pacer).catch(ignoreDamage)) ?? [];
    const first = anchors[0]?.revision ?? Infinity;
    const last = span.termAt(source.index) === undefined ? (anchors.at(-1)?.revision ?? 0) : source.revision;
    const keys = new Set(
      [...unmatched].flatMap(([key, revision]) => (first < revision && revision <= last ? key : [])),
    );
    // A put that keeps the value can carry it over from before the WAL.
    for (const put of putsIn(span)) if (put.ignoreValue) keys.delete(latin1(put.key));
    for (const key of keys) altered.push(key);
  }
  return altered;
}

/**
 * Returns the live keys that an applied entry must have changed, as a stale page can hide it. The entry is a deletion
 * that no put follows, or a write that is guarded by the very revision which the key still has.
 */
async function findOverwritten(
  live: MvccStore,
  wal: EffectiveWal,
  source: ProvenSource,
  pacer: Pacer,
): Promise<Set<string>> {
  const keys = new Set<string>();
  const { schema, index, revision } = source;
  const mayBeRejected = schema.isAuthEnabled || schema.alarms.length > 0;
  if (mayBeRejected || wal.termAt(index) === undefined || index <= wal.lastForcedIndex) return keys;
  for (const entry of wal.entries({ after: wal.cluster.lastAccessChange, upTo: index })) {
    const op = writeIn(entry);
    for (const { requestPut: put } of op ? flatten(op) : []) if (put) keys.delete(latin1(put.key));
    const { key, guard } = (op && certainChangeOf(op)) ?? {};
    const stored = key && live.heads({ key, end: undefined })[0]?.modRevision;
    if (stored && stored <= revision && stored === (guard ?? stored)) keys.add(latin1(key));
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return keys;
}

/** Returns the one key that an operation deletes, or writes if that key has the mod revision `guard`. */
function certainChangeOf(op: RequestOp): { key: Uint8Array; guard?: number } | undefined {
  const { compare = [], success = [op] } = op.requestTxn ?? {};
  const { requestPut: put, requestDeleteRange: range } = success[0] ?? {};
  const isPlain = put ? !put.lease && compare.length > 0 : range?.key.length && range.rangeEnd.length === 0;
  if (!isPlain || success.length > 1 || compare.length > 1) return undefined;
  const { key } = (put ?? range)!;
  const [guard] = compare;
  if (!guard) return { key };
  const isOwn = compareBytes(guard.key, key) === 0 && guard.rangeEnd.length === 0;
  const isEqual = guard.target === COMPARE_TARGET.mod && guard.result === COMPARE_RESULT.equal;
  return isOwn && isEqual ? { key, guard: Number(guard.modRevision ?? 0n) } : undefined;
}

function* putsIn(span: EntrySpan): Generator<PutRequest> {
  for (const entry of span.entries({ after: 0, upTo: Infinity })) {
    const op = writeIn(entry);
    for (const { requestPut } of op ? flatten(op) : []) if (requestPut) yield requestPut;
  }
}

/** Returns a 52-bit digest of a put. */
function digestOf(key: Uint8Array, value: Uint8Array): number {
  return crc32c(value, crc32c(key)) * 2 ** 20 + (crc32c(key, value.length) >>> 12);
}

/** Returns a digest of the key and the size of a put. It is negative, unlike that of its content. */
function shapeOf(key: Uint8Array, value: Uint8Array): number {
  return -1 - (crc32c(key) * 2 ** 20 + (value.length % 2 ** 20));
}

/** Returns the sorted digests of all puts in the result's WALs. */
async function digestsOfPuts({ ownWals, pacer }: AuditCase): Promise<Float64Array> {
  const digests: number[] = [];
  for (const span of [...ownWals].flatMap(({ wal }) => wal.spans().filter(isCertainSpan))) {
    for (const { key, value } of putsIn(span)) {
      digests.push(digestOf(key, value), shapeOf(key, value));
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }
  return Float64Array.from(digests).sort();
}

function includesDigest(sorted: Float64Array, digest: number): boolean {
  return sorted[partitionPoint(sorted, (one) => one < digest)] === digest;
}

/** Returns whether a run of zeros inside the value is as long as some pages. Zeros at its end are usually padding. */
function hasZeroPages(value: Uint8Array): boolean {
  if (value.length <= PAGE_SIZE) return false;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  for (let start = bytes.indexOf(ZERO_PAGE); start >= 0;) {
    let end = start + PAGE_SIZE;
    while (bytes[end] === 0) end++;
    if (start > 0 && end < bytes.length && (end - start) % PAGE_SIZE <= ADJACENT_ZEROS_MAX) return true;
    start = bytes.indexOf(ZERO_PAGE, end);
  }
  return false;
}
