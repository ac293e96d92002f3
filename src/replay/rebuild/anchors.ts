/**
 * Finds WAL entries whose revision is certain. The WAL does not store revisions, but if exactly one entry puts a key
 * with a given value, and exactly one record holds them, that entry wrote that record.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { flatten, mustWrite } from '../../check/agreement/writes.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { writeIn } from '../shared-history.ts';

/** The revision of the store after the entry at `index`. */
export interface Anchor {
  index: number;
  revision: number;
}

const AMBIGUOUS = -1;
/** Factor that combines a 32-bit hash and a 20-bit hash into one exact number. */
const HASH_SCALE = 2 ** 20;

/**
 * Returns the floor of a WAL: a revision up to which none of its entries has written, because each adds at most one. `end`
 * is the end of a state, and `firstIndex` the first entry of the WAL.
 */
export function walFloor(end: Anchor, firstIndex: number): number {
  return firstIndex > end.index ? 0 : Math.max(0, end.revision - (end.index - firstIndex + 1));
}

/** Returns the anchors in ascending order of index and revision. It reads no record up to `floor`. */
export async function findAnchors(
  rows: BackendView,
  entries: Iterable<WalEntry>,
  pacer: Pacer,
  floor = 0,
): Promise<Anchor[]> {
  const writers = new Map<number, number>();
  for (const entry of entries) {
    const op = writeIn(entry);
    for (const { requestPut: put } of op ? flatten(op) : []) {
      if (!put || put.ignoreValue) continue;
      const hash = hashOfPut(put.key, put.value);
      writers.set(hash, (writers.get(hash) ?? entry.index) === entry.index ? entry.index : AMBIGUOUS);
    }
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  if (writers.size === 0) return [];

  const revisions = new Map<number, number>();
  await eachRecord(
    rows,
    { pacer },
    ({ main, isTombstone, keyStart, keyEnd, valueStart, valueEnd }, { value }) => {
      if (isTombstone) return;
      const index = writers.get(
        hashOfPut(value.subarray(keyStart, keyEnd), value.subarray(valueStart, valueEnd)),
      );
      if (index === undefined || index === AMBIGUOUS) return;
      revisions.set(index, (revisions.get(index) ?? main) === main ? main : AMBIGUOUS);
    },
    floor > 0 ? { from: encodeRevision(floor + 1, 0) } : {},
  );
  const anchors = Array.from(revisions, ([index, revision]) => ({ index, revision }));
  return consistentAnchors(anchors.filter(({ revision }) => revision !== AMBIGUOUS));
}

/**
 * Counts back from the first anchor, over the entries that always write, down to `revisionMin`. Returns the anchor that it
 * reaches, if any. `entries` end at the first anchor.
 */
export function anchorBefore(first: Anchor, revisionMin: number, entries: Iterable<WalEntry>): Anchor[] {
  let writeIndexes: number[] = [];
  let previous = 0;
  for (const entry of entries) {
    const op = writeIn(entry);
    const isUncertain = op !== undefined && !mustWrite(op) && entry.index !== first.index;
    if (entry.index !== previous + 1 || isUncertain) writeIndexes = [];
    if (op && !isUncertain) writeIndexes.push(entry.index);
    previous = entry.index;
  }
  const count = Math.min(writeIndexes.length, first.revision - revisionMin);
  return count > 0 ? [{ index: writeIndexes.at(-count)! - 1, revision: first.revision - count }] : [];
}

function hashOfPut(key: Uint8Array, value: Uint8Array): number {
  return crc32c(value) * HASH_SCALE + (crc32c(key) % HASH_SCALE);
}

/** Returns whether `next` can follow `anchor`. Each revision needs an entry of its own. */
export function canFollow(anchor: Anchor, next: Anchor): boolean {
  return next.revision >= anchor.revision && next.index - anchor.index >= next.revision - anchor.revision;
}

/** Drops false anchors. They arise if the entry that wrote a record is missing, and another entry repeats the put. */
function consistentAnchors(anchors: readonly Anchor[]): Anchor[] {
  const kept: Anchor[] = [];
  for (const [at, anchor] of anchors.entries()) {
    const [last, next] = [kept.at(-1), anchors[at + 1]];
    if ((!last || canFollow(last, anchor)) && (!next || canFollow(anchor, next))) kept.push(anchor);
  }
  return kept;
}
