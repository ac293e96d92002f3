/**
 * Tests for whether two inputs share their history. A restore can keep the ids of the cluster and its members, and it
 * uses indexes, terms and revisions again, so only the content of records and entries is evidence.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import type { StoredChange } from '../../check/agreement/revisions.ts';
import { canProduce, flatten, decodeV3Request, toWriteOp } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import { COMPARE_RESULT, type InternalRaftRequest, type RequestOp } from '../../format/proto/rpcpb.ts';
import {
  certainEntries,
  type EffectiveWal,
  type EntrySpan,
  type WalEntry,
} from '../../datadir/effective-wal.ts';
import type { BackendView, Pair } from '../../store/backend/backend.ts';
import { encodeRevision, REVISION_SIZE } from '../../store/mvcc/record.ts';
import type { SchemaState } from '../../store/schema/state.ts';

export type Relation = 'same' | 'different' | 'unknown';

/** Number of entries that are compared at the end of an overlap. After a fork, all requests have different ids. */
const COMPARED_ENTRIES = 100;
/** Number of entries that a backward search reads at once. */
const SEARCHED_ENTRIES = 1000;
/** Number of revisions in which the last put is searched. */
const SEARCHED_REVISIONS = 100;

/** Compares two WALs where they overlap. In one raft log, an index and a term identify an entry. */
export function compareWals(a: EffectiveWal, b: EffectiveWal): Relation {
  const unverified = [...a.unverifiedIndexes, ...b.unverifiedIndexes];
  const relations = a.spans().flatMap((x) => b.spans().map((y) => compareSpans(x, y, unverified)));
  if (relations.includes('different')) return 'different';
  return relations.includes('same') || continues(a, b) || continues(b, a) ? 'same' : 'unknown';
}

/** Returns whether the CRC chain leads from a segment of one WAL to one of the other, as for segments that were passed one by one. */
function continues(later: EffectiveWal, earlier: EffectiveWal): boolean {
  const starts = new Set(later.spans().map(({ firstIndex }) => firstIndex));
  if (!earlier.spans().some(({ lastIndex }) => starts.has(lastIndex + 1))) return false;
  const ends = new Set(earlier.reader.summaries.map(({ crcs }) => crcs.end));
  return later.reader.summaries.some(({ crcs }) => crcs.start !== 0 && ends.has(crcs.start));
}

function compareSpans(a: EntrySpan, b: EntrySpan, unverified: readonly number[]): Relation {
  const first = Math.max(a.firstIndex, b.firstIndex);
  let last = Math.min(a.lastIndex, b.lastIndex);
  if (last < first) return 'unknown';
  for (; last >= first && a.termAt(last) !== b.termAt(last); last--)
    if (last <= Math.min(a.commit, b.commit) && !unverified.includes(last)) return 'different';
  const range = { after: Math.max(first - 1, last - COMPARED_ENTRIES), upTo: last };
  const others = b.entries(range);
  let relation: Relation = 'unknown';
  for (const { index, type, data } of a.entries(range)) {
    const other = others.next().value as WalEntry;
    if (unverified.includes(index)) continue;
    if (compareBytes(data, other.data) !== 0) return 'different';
    // Membership changes and empty entries are equal in all clusters with the same configuration.
    if (type === ENTRY_TYPE.normal && data.length > 0) relation = 'same';
  }
  return relation;
}

/** Returns copies of the records of one revision, or undefined if they are unreadable. */
export function rowsAt(rows: BackendView, revision: number): Pair[] | undefined {
  const range = { from: encodeRevision(revision, 0), to: encodeRevision(revision + 1, 0) };
  try {
    return Array.from(rows.scan('key', range), ({ key, value }) => ({
      key: Uint8Array.from(key),
      value: new Uint8Array(value),
    }));
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Returns whether the revision was raised, as after a replay behind a gap. It then says nothing about the position. */
export function endsInBump(rows: BackendView, revision: number): boolean {
  return rowsAt(rows, revision)?.[0]?.value.length === 0;
}

/**
 * Returns the revisions that identify a state: the last one, and the last one with a put, because many entries can
 * have written a tombstone. The list is empty if the last revision is compacted or unreadable.
 */
export function readLastWrites(rows: BackendView, revision: number): Pair[][] {
  const last = rowsAt(rows, revision) ?? [];
  if (last.length === 0) return [];
  for (let at = revision; at > Math.max(1, revision - SEARCHED_REVISIONS); at--) {
    const found = rowsAt(rows, at) ?? [];
    if (found.some(({ key }) => key.length === REVISION_SIZE))
      return at === revision ? [last] : [last, found];
  }
  return [last];
}

/**
 * Returns whether a WAL leads to a state: it holds the state's last entry, and has written its last writes by then. A
 * WAL that continues the state exactly also counts, if none of its puts can show more.
 */
export function leadsTo(
  wal: EffectiveWal,
  lastWrites: readonly Pair[][],
  { index, term }: { index: number | undefined; term: number | undefined },
): boolean {
  const spans = wal.spans();
  if (index !== undefined) {
    if (spans.some(({ firstIndex }) => firstIndex === index + 1) && !hasPutUpTo(wal, index)) return true;
    const terms = spans.flatMap((span) => span.termAt(index) ?? []);
    if (!terms.some((walTerm) => walTerm === (term ?? walTerm))) return false;
  }
  const isWritten = (rows: Pair[]): boolean =>
    spans.toReversed().some((span) => {
      const last = Math.min(index ?? Infinity, span.lastIndex);
      for (let upTo = last; upTo >= span.firstIndex; upTo -= SEARCHED_ENTRIES)
        if (hasWritten(span.entries({ after: upTo - SEARCHED_ENTRIES, upTo }), rows)) return true;
      return false;
    });
  return lastWrites.length > 0 && lastWrites.every(isWritten);
}

/** Returns whether any part of the WAL has a put at or before an index. */
export function hasPutUpTo(wal: EffectiveWal, index: number): boolean {
  for (const entry of certainEntries([wal], { after: 0, upTo: index }))
    if (flatten(writeIn(entry) ?? {}).some(({ requestPut }) => requestPut)) return true;
  return false;
}

/** Returns whether one of the entries can have written the records of a revision. */
export function hasWritten(entries: Iterable<WalEntry>, rows: readonly Pair[]): boolean {
  const changes = decodeChanges(rows) ?? [];
  for (const entry of entries) {
    const op = writeIn(entry);
    if (op && canProduce(op, changes, 'exact')) return true;
  }
  return false;
}

/** Returns the operation of an entry that can change keys. An entry that does not decode has none. */
export function writeIn(entry: WalEntry): RequestOp | undefined {
  return toWriteOp(requestIn(entry));
}

/** Returns the v3 request of an entry. An entry that does not decode has none. */
export function requestIn(entry: WalEntry): InternalRaftRequest | undefined {
  try {
    return decodeV3Request(entry);
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Returns the highest mod revision that a compare expects, or 0. Its client has probably read that revision. */
export function highestSeenRevision(entries: Iterable<WalEntry>): number {
  let highest = 0;
  for (const entry of entries)
    for (const { result, modRevision = 0n } of requestIn(entry)?.txn?.compare ?? [])
      if (result === COMPARE_RESULT.equal) highest = Math.max(highest, Number(modRevision));
  return highest;
}

function decodeChanges(rows: readonly Pair[]): StoredChange[] | undefined {
  try {
    return rows.map((row) => {
      const { key, value, lease } = keyValue.decode(row.value);
      const bytes = Buffer.concat([key, value]);
      const offsets = { keyStart: 0, keyEnd: key.length, valueStart: key.length, valueEnd: bytes.length };
      return { ...offsets, bytes, lease, isTombstone: row.key.length > REVISION_SIZE };
    });
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Returns whether two databases list a common member, or one of them lists none. */
export function shareMember(a: SchemaState, b: SchemaState): boolean {
  const knownMemberIds = ({ members, removedMembers }: SchemaState): bigint[] => [
    ...members.map(({ id }) => id),
    ...removedMembers,
  ];
  return (
    a.members.length === 0 ||
    b.members.length === 0 ||
    knownMemberIds(a).some((id) => knownMemberIds(b).includes(id))
  );
}
