/**
 * Finds WAL entries whose revision is certain. The WAL does not store revisions, but if exactly one entry puts a key
 * with a given value, and exactly one record holds them, that entry wrote that record.
 */
import type { Pacer } from '../../../base/work/pacer.ts';
import { mustWrite } from '../../../check/agreement/writes.ts';
import type { WalEntry } from '../../../datadir/effective-wal.ts';
import type { BackendView } from '../../../store/backend/backend.ts';
import { encodeRevision, type RecordView } from '../../../store/mvcc/record.ts';
import { eachRecord } from '../../../store/mvcc/records.ts';
import { writeIn } from '../shared-history.ts';
import { type HashedPair, type HashedPut, HashedRecord, hashPuts } from '../hashed-puts.ts';

/** The revision of the store after the entry at `index`. */
export interface Anchor {
  index: number;
  revision: number;
}

const SHAPE_COUNT = 1 << 21;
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
  return await findAnchorsAmong(await hashPuts(entries, pacer), rows, { pacer, floor });
}

/** Like {@link findAnchors}, for puts that are hashed already. */
export async function findAnchorsAmong(
  puts: readonly HashedPut[],
  rows: BackendView,
  { pacer, floor }: { pacer: Pacer; floor: number },
): Promise<Anchor[]> {
  if (puts.every(({ keepsValue }) => keepsValue)) return [];
  const [search, hashed] = [new AnchorSearch(puts), new HashedRecord()];
  const range = floor > 0 ? { from: encodeRevision(floor + 1, 0) } : {};
  await eachRecord(
    rows,
    { pacer },
    (record, { value }) => search.add(record, hashed.select(record, value)),
    range,
  );
  return search.anchors();
}

/** Finds the anchors among some puts, while the caller passes each record to it. */
export class AnchorSearch {
  /** The index of the entry by the hash of its put. */
  readonly #writers = new Map<number, number>();
  /** One bit for each key and size of a put. A record without its bit needs no checksum of its value. */
  readonly #shapes = new Uint8Array(SHAPE_COUNT / 8);
  /** The revision by the index of its entry. */
  readonly #revisions = new Map<number, number>();

  constructor(puts: readonly HashedPut[]) {
    for (const put of puts.filter(({ keepsValue }) => !keepsValue)) {
      setOnce(this.#writers, hashOfPut(put), put.index);
      const shape = shapeOfPut(put);
      this.#shapes[shape >>> 3]! |= 1 << (shape & 7);
    }
  }

  add({ main, isTombstone }: RecordView, hashed: HashedPair): void {
    const shape = shapeOfPut(hashed);
    if (isTombstone || (this.#shapes[shape >>> 3]! & (1 << (shape & 7))) === 0) return;
    const index = this.#writers.get(hashOfPut(hashed));
    if (index !== undefined && index !== AMBIGUOUS) setOnce(this.#revisions, index, main);
  }

  /** Returns the anchors in ascending order of index and revision. */
  anchors(): Anchor[] {
    const anchors = Array.from(this.#revisions, ([index, revision]) => ({ index, revision }));
    return consistentAnchors(anchors.filter(({ revision }) => revision !== AMBIGUOUS));
  }
}

/** Sets a value. A key that gets two different ones has the value `AMBIGUOUS`. */
function setOnce(map: Map<number, number>, key: number, value: number): void {
  map.set(key, (map.get(key) ?? value) === value ? value : AMBIGUOUS);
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

function hashOfPut({ keyCrc, valueCrc }: HashedPair): number {
  return (valueCrc >>> 0) * HASH_SCALE + (keyCrc & (HASH_SCALE - 1));
}

const shapeOfPut = ({ keyCrc, valueSize }: HashedPair): number => (keyCrc ^ valueSize) & (SHAPE_COUNT - 1);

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
