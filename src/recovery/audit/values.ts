/** Finds the live values of the source that no checksum and no second copy cover. */
import { crc32c } from '../../bytes/hash/crc32c.ts';
import { compareBytes, fromLatin1, latin1, partitionPoint } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { DISTINCTIVE_BYTES } from '../../check/agreement/live-values.ts';
import { canFail, damageBetween, fitsRecord, flatten, isDamagedCopy } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { keyValue, type KeyValue } from '../../format/proto/mvccpb.ts';
import { ALARM_TYPE, type PutRequest, type RequestOp } from '../../format/proto/rpcpb.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import { type EntrySpan, isCertainSpan } from '../../member/effective-wal.ts';
import { hasAlteredTtl } from '../../state/lease-ttls.ts';
import type { AffectedKey } from '../../state/losses.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { writeIn } from '../../state/shared-history.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { valueOf } from '../../store/mvcc/key-value.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import {
  type AuditCase,
  type CheckedSource,
  lossOf,
  nameKeys,
  type Objection,
  type Objections,
  type ProvenSource,
} from './case.ts';
import { findSuspectRecords } from './foreign-records.ts';

const PAGE_SIZE = 4096;
/** Number of zeros that a value may have next to a zeroed page by chance. */
const ADJACENT_ZEROS_MAX = 8;
const ZERO_PAGE = new Uint8Array(PAGE_SIZE);

/**
 * Returns the number of such values. Objects if they come from a damaged file, and names those that have a page
 * of zeros or a missing lease.
 */
export async function* auditValues(audit: AuditCase, source: CheckedSource): Objections<number> {
  const { result, pacer } = audit;
  const { witness, confirmedRevision } = source;
  if (!witness || (witness.isSealed && witness.damage === undefined)) return 0;
  // A WAL that ends before the source cannot be tied to it by its last entry, but still holds a copy of its writes.
  const spans = audit.witnesses.wals
    .filter((one) => audit.ownWals.has(one) || one.wal.lastIndex < source.index)
    .flatMap(({ wal, isDamaged }) =>
      wal
        .spans()
        .map((span, i) => ({
          ...span,
          followsDamage: isDamaged && i > 0,
          lastAccessChange: wal.cluster.lastAccessChange,
        }))
        .filter(isCertainSpan),
    );
  const written = await digestsOfPuts(spans, pacer);
  const range = { to: encodeRevision(source.revision + 1, 0) };
  const live = await MvccStore.open(new Overlay(result.rows), pacer);
  const unmatched: UnmatchedRecord[] = [];
  const suspects = await findSuspectRecords(audit);
  const keys: AffectedKey[] = [];
  let [count, disputedCount] = [0, 0];
  await eachRecord(
    source.rows,
    { pacer },
    (record, { value }) => {
      if (record.isEmpty || record.isTombstone) return;
      const key = value.subarray(record.keyStart, record.keyEnd);
      if (live.heads({ key, end: undefined })[0]?.modRevision !== record.main) return;
      if (record.hasLease && !result.rows.get('lease', leaseKey(record.lease)))
        keys.push({ key: key.slice(), doubt: 'missing-lease', revision: record.main });
      if (record.main <= confirmedRevision) return;
      const content = value.subarray(record.valueStart, record.valueEnd);
      const isLogged = includesDigest(written, digestOf(key, content));
      // The put may have failed or been overwritten. Only the comparison with the WAL tells.
      if (!isLogged || (source.uncoveredRevisions?.has(record.main) ?? true)) count++;
      if (isLogged) return;
      if (suspects.has(record.main)) {
        disputedCount++;
        for (const name of new Set([latin1(key), suspects.get(record.main)!]))
          keys.push({ key: fromLatin1(name), doubt: 'conflict', revision: record.main });
      }
      const isSimilar = shapesOf(key, content).some((shape) => includesDigest(written, shape));
      if (isSimilar) unmatched.push({ key: latin1(key), revision: record.main, sub: record.sub });
      if (hasZeroPages(content)) keys.push({ key: key.slice(), doubt: 'zero-sector', revision: record.main });
    },
    range,
  );
  yield { keys };
  if (disputedCount > 0) {
    const message = `a damaged input has another copy of ${plural(disputedCount, 'value')} of ${witness.name}, and no checksum decides`;
    yield lossOf('values', message);
  }
  const refuted = new Set<string>();
  for (const span of unmatched.length > 0 ? spans : [])
    for (const key of await findAltered(unmatched, span, source, pacer)) refuted.add(key);
  if (refuted.size > 0)
    yield lossOf('values', `${witness.name} contradicts its WAL in ${plural(refuted.size, 'key')}`);
  yield nameKeys(refuted, 'conflict');
  // Without a WAL, only a later copy shows that a damaged file has lost no key.
  const hasOwnPuts = written.length > 0 && audit.ownWals.size > 0;
  const isUnconfirmed = count > 0 || (!hasOwnPuts && confirmedRevision < source.revision);
  if (witness.damage !== undefined && isUnconfirmed)
    yield lossOf(
      'values',
      `a value may be wrong: ${witness.name} is damaged (${witness.damage}), and nothing confirms ${plural(count, 'value')}`,
    );
  return count;
}

/** Names the keys of a result without a source whose value matches no put, and differs from one as only damage does. */
export async function* nameAlteredValues({ witnesses, result, pacer }: AuditCase): Objections {
  const spans = witnesses.wals.flatMap(({ wal }) => wal.spans().filter(isCertainSpan));
  if (spans.length === 0) return;
  const live = await MvccStore.open(new Overlay(result.rows), pacer);
  const [altered, confirmed] = [new Set<string>(), new Set<string>()];
  for (const span of spans)
    for (const { put } of putsIn(span, Infinity)) {
      if (pacer.isDue()) await pacer.yieldIfDue();
      const [stored] = live.range({ key: put.key, end: undefined });
      if (!stored) continue;
      const value = valueOf(stored.bytes);
      if (compareBytes(put.value, value) === 0) confirmed.add(stored.key);
      else if (isDamagedCopy(put.value, value)) altered.add(stored.key);
    }
  yield nameKeys(
    [...altered].filter((key) => !confirmed.has(key)),
    'conflict',
  );
}

/** A live record that no put matches, although one has its key and size, or its value. */
interface UnmatchedRecord {
  key: string;
  revision: number;
  sub: number;
}

/**
 * Returns the `latin1` keys of the records that differ from their write. A put counts as that write only if its place
 * among the anchors fits, because the WAL also holds puts that failed.
 */
async function findAltered(
  unmatched: readonly UnmatchedRecord[],
  span: EntrySpan & { followsDamage: boolean; lastAccessChange: number },
  source: ProvenSource,
  pacer: Pacer,
): Promise<Set<string>> {
  const entries = span.entries({ after: 0, upTo: source.index });
  const anchors = (await findAnchors(source.rows, entries, pacer).catch(ignoreDamage)) ?? [];
  const first = anchors[0]?.revision ?? Infinity;
  const last = span.termAt(source.index) === undefined ? (anchors.at(-1)?.revision ?? 0) : source.revision;
  const stored = ({ revision, sub }: UnmatchedRecord): KeyValue =>
    keyValue.decode(source.rows.get('key', encodeRevision(revision, sub))!);
  const byShape = new Map<number, UnmatchedRecord>();
  for (const record of unmatched) {
    const { key, value } = stored(record);
    for (const shape of shapesOf(key, value)) byShape.set(shape, record);
  }
  const mayRefuse = source.schema.isAuthEnabled || source.schema.alarms.length > 0;
  const altered = new Set<string>();
  /** The keys of puts that keep the value, which they can carry over from before the WAL. */
  const inherited = new Set<string>();
  /** The keys whose value differs from a put as only damage does. */
  const resembling = new Set<string>();
  /** The records whose key may be damaged, by the key of the put. That key must be missing, and not written again. */
  const renamed = new Map<string, string>();
  for (const write of putsIn(span, source.index)) {
    const { put, index } = write;
    const name = latin1(put.key);
    renamed.delete(name);
    if (put.ignoreValue) inherited.add(name);
    // The key of a put that cannot fail has no older record, even before the first anchor.
    const isCertain =
      !mayRefuse && index > span.lastAccessChange && write.op.requestPut === put && !canFail(write.op);
    const next = partitionPoint(anchors, (anchor) => anchor.index < index);
    const { revision: before = 0, index: beforeIndex = -Infinity } = anchors[next - 1] ?? {};
    // Each entry adds at most one revision.
    const revisionMax = anchors[next]?.revision ?? before + index - beforeIndex;
    const later = anchors[next] ?? source;
    const revisionMin = later.revision - (later.index - index);
    for (const record of shapesOf(put.key, put.value).flatMap((shape) => byShape.get(shape) ?? [])) {
      if (record.revision <= before) continue;
      const { key, value, lease, createRevision, version } = stored(record);
      const isDistinctive = value.length >= DISTINCTIVE_BYTES;
      const isDamaged =
        name === record.key &&
        isDistinctive &&
        (damageBetween(put.value, value) || hasStaleSector(put.value, value));
      if (isDamaged) resembling.add(name);
      if (record.revision > revisionMax || (record.revision < revisionMin && !isCertain)) continue;
      const isInSpan = (first < record.revision || isCertain) && record.revision <= last;
      const isPossible = fitsRecord(write, { createRevision, version, modRevision: record.revision }, lease);
      const fits = isDistinctive && isPossible;
      // Only a lost entry could show that this put has failed, and that the record is older.
      const mayBeFirstWrite = span.followsDamage && isPossible && record.revision <= last;
      // After the last anchor, only an entry that the WAL lacks could have written the record instead.
      const mayBeLastWrite = fits && next > 0 && next === anchors.length;
      const mayBeWrite = isInSpan || (fits && isDamaged) || mayBeFirstWrite || mayBeLastWrite;
      if (name === record.key && mayBeWrite) altered.add(name);
      const isPlaced = record.revision >= revisionMin && (isInSpan || fits);
      if (name !== record.key && isPlaced && damageBetween(put.key, key)) renamed.set(name, record.key);
    }
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  const live = renamed.size > 0 ? await MvccStore.open(new Overlay(source.rows), pacer) : undefined;
  for (const [key, damaged] of renamed) if (!live!.has(fromLatin1(key))) altered.add(key).add(damaged);
  for (const key of inherited) {
    if (resembling.has(key)) altered.add(key);
    else altered.delete(key);
  }
  return altered;
}

function* putsIn(
  span: EntrySpan,
  upTo: number,
): Generator<{ put: PutRequest; op: RequestOp; index: number }> {
  for (const entry of span.entries({ after: 0, upTo })) {
    const op = writeIn(entry);
    for (const { requestPut: put } of op ? flatten(op) : [])
      if (put) yield { put, op: op!, index: entry.index };
  }
}

/** Returns a 52-bit digest of a put. */
function digestOf(key: Uint8Array, value: Uint8Array): number {
  return crc32c(value, crc32c(key)) * 2 ** 20 + (crc32c(key, value.length) >>> 12);
}

/** Returns the digests that survive damage in the value, and damage in the key. They are negative, unlike that of a put. */
function shapesOf(key: Uint8Array, value: Uint8Array): number[] {
  const shapeOf = (intact: Uint8Array, other: Uint8Array): number =>
    -1 - (crc32c(intact) * 2 ** 20 + (other.length % 2 ** 20));
  return [shapeOf(key, value), shapeOf(value, key)];
}

/** Returns the sorted digests of all puts. */
async function digestsOfPuts(spans: readonly EntrySpan[], pacer: Pacer): Promise<Float64Array> {
  const digests: number[] = [];
  for (const span of spans) {
    for (const { put } of putsIn(span, Infinity)) {
      digests.push(digestOf(put.key, put.value), ...shapesOf(put.key, put.value));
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

/** Returns whether a value begins like the written one, and then differs for half a sector, or up to the end of its last page. */
function hasStaleSector(written: Uint8Array, stored: Uint8Array): boolean {
  const first = written.findIndex((byte, i) => byte !== stored[i]);
  const last = written.findLastIndex((byte, i) => byte !== stored[i]);
  const endsInStalePage = stored.length > PAGE_SIZE && last === stored.length - 1;
  return first >= DISTINCTIVE_BYTES && (last - first >= SECTOR_SIZE / 2 || endsInStalePage);
}

/** `verify` cannot compare the TTL of a lease with its grant, because a grant of a used id fails. */
export async function* auditLeaseTtls({ ownWals, pacer }: AuditCase, source: ProvenSource): Objections {
  const wal = [...ownWals].find((one) => one.wal.termAt(source.index) !== undefined)?.wal;
  if (wal && (await hasAlteredTtl(source, wal, pacer)))
    yield lossOf('bucket', `a lease of ${source.witness!.name} has another TTL than its grant in the WAL`);
}

/** A CORRUPT alarm shows that some member differs from the others, and the source may be that one. */
export function* auditAlarms(
  { result, witnesses }: AuditCase,
  { witness, index, revision, confirmedRevision }: CheckedSource,
): Iterable<Objection> {
  if (!witness || index === 0 || !result.schema.alarms.some(({ alarm }) => alarm === ALARM_TYPE.corrupt))
    return;
  // A backup does not name its member, so only two directories are certainly of two members.
  const memberIds = witnesses.databases.flatMap((one) =>
    one.damage === undefined && one.revision >= revision
      ? (one.member?.wal?.wal.reader.metadata?.nodeId ?? [])
      : [],
  );
  if (confirmedRevision >= revision && new Set(memberIds).size > 1) return;
  const message = `a value may be wrong: alarm CORRUPT is active, and no other member confirms ${witness.name}`;
  yield lossOf('values', message);
}
