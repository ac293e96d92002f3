/** Finds the live values of the source that no checksum and no second copy cover. */
import { crc32c } from '../../bytes/hash/crc32c.ts';
import { compareBytes, latin1, partitionPoint } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import { flatten } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import type { PutRequest } from '../../format/proto/rpcpb.ts';
import { type EntrySpan, isCertainSpan } from '../../member/effective-wal.ts';
import type { RevisionRange } from '../../state/ranges.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { writeIn } from '../../state/shared-history.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import type { AuditCase } from './case.ts';
import type { ProvenSource } from './source.ts';

const PAGE_SIZE = 4096;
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
  const isRefuted = await refutationBySpans(audit, source);
  let count = 0;
  await eachRecord(
    source.rows,
    { pacer },
    (record, { value, at = -1 }) => {
      if (record.isEmpty || record.isTombstone) return;
      const key = value.subarray(record.keyStart, record.keyEnd);
      if (live.heads({ key, end: undefined })[0]?.modRevision !== record.main) return;
      const content = value.subarray(record.valueStart, record.valueEnd);
      if (includesDigest(written, digestOf(key, content))) return;
      count++;
      if (isRefuted(key, record.main))
        keys.push({ key: key.slice(), doubt: 'conflict', revision: record.main });
      if (hasZeroPage(content, at + record.valueStart))
        keys.push({ key: key.slice(), doubt: 'zero-sector', revision: record.main });
    },
    range,
  );
  // Without a WAL, only a later copy shows that a damaged file has lost no key.
  const isUnconfirmed = count > 0 || (written.length === 0 && confirmedRevision < source.revision);
  if (witness.damage !== undefined && isUnconfirmed)
    losses.push({
      kind: 'values',
      message: `a value may be wrong: ${witness.name} is damaged (${witness.damage}), and nothing confirms ${plural(count, 'value')}`,
    });
  return count;
}

/**
 * Returns a test for a record that no put in the WALs matches. It passes if a WAL holds all entries around the record's
 * revision. Only WALs with a gap are examined, because the others have been compared entry by entry.
 */
async function refutationBySpans(
  { ownWals, pacer }: AuditCase,
  { rows }: ProvenSource,
): Promise<(key: Uint8Array, revision: number) => boolean> {
  const covered: RevisionRange[] = [];
  /** The keys of the puts that name no value. */
  const kept = new Set<string>();
  for (const { wal } of ownWals) {
    const spans = wal.spans();
    for (const span of (spans.length > 1 ? spans : []).filter(isCertainSpan)) {
      const range = { after: 0, upTo: span.commit };
      const anchors = (await findAnchors(rows, span.entries(range), pacer).catch(ignoreDamage)) ?? [];
      if (anchors.length > 1) covered.push({ first: anchors[0]!.revision, last: anchors.at(-1)!.revision });
      for (const put of putsIn(span)) if (put.ignoreValue) kept.add(latin1(put.key));
    }
  }
  return (key, revision) =>
    covered.some(({ first, last }) => first < revision && revision < last) && !kept.has(latin1(key));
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

/** Returns the sorted digests of all puts in the result's WALs. */
async function digestsOfPuts({ ownWals, pacer }: AuditCase): Promise<Float64Array> {
  const digests: number[] = [];
  for (const span of [...ownWals].flatMap(({ wal }) => wal.spans().filter(isCertainSpan))) {
    for (const { key, value } of putsIn(span)) {
      digests.push(digestOf(key, value));
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }
  return Float64Array.from(digests).sort();
}

function includesDigest(sorted: Float64Array, digest: number): boolean {
  return sorted[partitionPoint(sorted, (one) => one < digest)] === digest;
}

/** Returns whether a whole page of the file lies in the value and is zero, while the byte before it is not. */
function hasZeroPage(value: Uint8Array, offset: number): boolean {
  for (let at = PAGE_SIZE - (offset % PAGE_SIZE); at + PAGE_SIZE <= value.length; at += PAGE_SIZE) {
    const isZero = value[at] === 0 && compareBytes(value.subarray(at, at + PAGE_SIZE), ZERO_PAGE) === 0;
    if (isZero && value[at - 1] !== 0) return true;
  }
  return false;
}
