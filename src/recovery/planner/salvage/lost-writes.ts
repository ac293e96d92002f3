/**
 * Estimates the writes of lost revisions that the WAL holds, but cannot rebuild with proof. The entries are applied as
 * behind a gap. The last write of a key is taken if it can have a lost revision, and no record of the key is as new.
 */
import { compareBytes, fromLatin1, latin1, partitionPoint } from '../../../base/bytes/order.ts';
import { expectedModRevision, flatten, isDamagedCopy } from '../../../check/agreement/writes.ts';
import { keyValue } from '../../../format/proto/mvccpb.ts';
import { type Compare, internalRaftRequest } from '../../../format/proto/rpcpb.ts';
import type { WalEntry } from '../../../datadir/effective-wal.ts';
import { includesRevision, type RevisionRange } from '../../evidence/ranges.ts';
import type { Anchor } from '../../evidence/rebuild/anchors.ts';
import { requestIn, writeIn } from '../../evidence/shared-history.ts';
import { leaseKey } from '../../../store/apply/leases.ts';
import type { BackendView, Pair } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import type { Change } from '../../../store/mvcc/key-change.ts';
import { FINISHED_KEY, SCHEDULED_KEY } from '../../../store/mvcc/marks.ts';
import { encodeRevision } from '../../../store/mvcc/record.ts';
import { type FoundRecord, readRecord } from '../pages/found-record.ts';
import type { RecordList } from '../pages/record-list.ts';
import { RecordsView } from '../pages/records-view.ts';
import { applyLeniently, type LenientJob } from './behind-gap.ts';
import type { Repaired } from './repair-history.ts';
import { liftLaterRestrictions } from './small-buckets.ts';

/** First sub revision of an estimated record. The distance from the real ones keeps its revision among the lost. */
const ESTIMATED_SUB = 2 ** 30;

export interface LossyHistory {
  /** All records that were found, in revision order. */
  found: RecordList;
  repaired: Repaired;
  /** The other buckets. */
  others: BackendView;
  /** Whether these buckets are those of the last entry. */
  hasCurrentLeases: boolean;
  anchors: readonly Anchor[];
  /** The last entry that the history reflects. */
  index: number;
  /** A revision up to which no entry has written. */
  floor: number;
}

/** Size above which a record continues in an overflow page. */
const PAGE_BYTES = 4096;

const hasLostSector = ({ doubt }: FoundRecord): boolean => doubt === 'zero-sector';
/** Nothing proves that an overflow page belongs to a leaf that only the page scan has found. */
const mayBeAltered = (record: FoundRecord): boolean =>
  hasLostSector(record) || (record.origin.by === 'page scan' && record.size > PAGE_BYTES);

/** Returns one record for each key whose last write is probably lost. Its revision is one of the lost ones. */
export async function estimateLostWrites(history: LossyHistory, job: LenientJob): Promise<Pair[]> {
  const { repaired, others, hasCurrentLeases, anchors } = history;
  const holes = [...repaired.unknown, ...repaired.lost].filter(({ last }) => last > history.floor);
  const records: Pair[] = [];
  for (const [name, { index, isDelete, bytes }] of await lastChanges(holes, history, job)) {
    const next = partitionPoint(anchors, (anchor) => anchor.index < index);
    const [after, upTo] = [anchors[next - 1]?.revision ?? 0, anchors[next]?.revision ?? Infinity];
    const hole = holes[partitionPoint(holes, ({ first }) => first <= upTo) - 1];
    if (!hole || hole.last <= after) continue;
    const revision = Math.min(hole.last, upTo);
    const { key, value, lease, ...head } = keyValue.decode(bytes);
    if (hasCurrentLeases && lease !== 0n && !others.get('lease', leaseKey(lease))) continue;
    const known = repaired.newest.get(repaired.keys.find(fromLatin1(name)));
    const stored = known && !isDelete ? keyValue.decode(readRecord(known)).value : undefined;
    const isCopy = stored && hasLostSector(known!) && isDamagedCopy(value, stored);
    const isShown = isCopy || (stored && compareBytes(stored, value) === 0);
    if (isShown || (known ? known.main >= revision : isDelete)) continue;
    // Each version needs a revision of its own.
    const version = Math.min(head.version, revision - 1);
    const createRevision = version === 1 ? revision : Math.min(head.createRevision, revision - version + 1);
    const put = { key, value, lease, createRevision, modRevision: revision, version };
    records.push({
      key: encodeRevision(revision, ESTIMATED_SUB + records.length, isDelete),
      value: keyValue.encode(isDelete ? { key } : put),
    });
  }
  return records;
}

/**
 * Returns the records of the contradicted `latin1` keys and those that may have a lost or stale part, each with the value of the put that it
 * is a damaged copy of.
 */
export function repairValues(
  contradicted: ReadonlySet<string>,
  { keys, newest }: Repaired,
  entries: Iterable<WalEntry>,
): Pair[] {
  const records = new Map<number, Pair>();
  for (const entry of contradicted.size > 0 || newest.some(mayBeAltered) ? entries : []) {
    for (const { requestPut: put } of flatten(writeIn(entry) ?? {})) {
      const id = put ? keys.find(put.key) : -1;
      const record = newest.get(id);
      if (!put || !record || record.origin.by === 'WAL') continue;
      if (!mayBeAltered(record) && !contradicted.has(latin1(put.key))) continue;
      const stored = keyValue.decode(readRecord(record));
      if (compareBytes(put.value, stored.value) === 0) records.delete(id);
      if (!isDamagedCopy(put.value, stored.value)) continue;
      const value = keyValue.encode({ ...stored, value: put.value });
      records.set(id, { key: encodeRevision(record.main, record.sub), value });
    }
  }
  return [...records.values()];
}

/** Applies the entries from the first hole on, and returns the last change of each `latin1` key with its entry. */
async function lastChanges(
  [hole]: readonly RevisionRange[],
  { found, others, anchors, index: upTo }: LossyHistory,
  job: LenientJob,
): Promise<Map<string, Change & { index: number }>> {
  const changes = new Map<string, Change & { index: number }>();
  if (!hole) return changes;
  const start = anchors.findLast(({ revision }) => revision < hole.first) ?? {
    index: 0,
    revision: hole.first - 1,
  };
  const rows = new Overlay(
    new RecordsView(
      found.filter(({ main }) => main <= start.revision),
      others,
    ),
  );
  for (const mark of [SCHEDULED_KEY, FINISHED_KEY]) rows.delete('meta', Buffer.from(mark));
  liftLaterRestrictions(rows, job.wal.entriesIn(start.index, upTo));
  const onChange = (change: Change, index: number): void =>
    void changes.set(change.key, { ...change, index });
  await applyLeniently(
    rows,
    job.wal.entriesIn(start.index, upTo),
    { after: start.index, isCompacted: true, onChange },
    job,
  );
  return changes;
}

/**
 * Returns an entry after the salvaged history, with compares that hold if their client has probably seen a lost write. These
 * compares would otherwise fail, and so would all later updates of their keys. `keys` must reflect the entries before it.
 */
export function withLostCompares(entry: WalEntry, { keys, lost, unknown }: Repaired): WalEntry {
  const request = lost.length + unknown.length > 0 ? requestIn(entry) : undefined;
  if (!request?.txn) return entry;
  const translate = (compare: Compare): Compare => {
    const seen = expectedModRevision(compare) ?? 0;
    if (!includesRevision(lost, seen) && !includesRevision(unknown, seen)) return compare;
    const id = keys.find(compare.key);
    const isLive = id !== -1 && keys.seek(id);
    const hasLaterRecord = id !== -1 && keys.main > seen && !(isLive && keys.sub >= ESTIMATED_SUB);
    return hasLaterRecord ? compare : { ...compare, modRevision: BigInt(isLive ? keys.main : 0) };
  };
  const txn = { ...request.txn, compare: request.txn.compare.map(translate) };
  return { ...entry, data: internalRaftRequest.encode({ ...request, txn }) };
}
