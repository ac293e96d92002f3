/**
 * The index of all keys that have a record, live or deleted, with all their revisions that are not compacted.
 *
 * Each key has a 48-byte record with its newest revision. Older revisions form a linked list of 16-byte nodes. A hash
 * table maps keys to ids. No object is allocated per key or revision. Key order is maintained only after its first use.
 *
 * `seek` returns its result in fields, which are valid until the next call.
 */
import { KeyArena } from './key-arena.ts';
import { hashOf, secretFactors } from './key-hash.ts';
import { type KeysToSort, sortKeys } from './key-order.ts';
import { joinLease } from './record.ts';
import { type DroppedSink, OlderRevisions, TOMBSTONE } from './older-revisions.ts';
import { type CompareKey, SortedKeys } from './sorted-keys.ts';

/** The indexed fields of a record. `RecordView` implements this interface. */
export interface Indexed {
  main: number;
  sub: number;
  isTombstone: boolean;
  createRevision: number;
  version: number;
  leaseLow: number;
  leaseHigh: number;
}

const FIRST_SLOTS = 1 << 12;
export const CHUNK_SHIFT = 12;
const CHUNK_KEYS = 1 << CHUNK_SHIFT;

/** Number of 32-bit words in a key's record. A number that can exceed 2^32 takes two words. */
const RECORD_WORDS = 12;
const HASH = 0;
const ADDRESS = 1;
const SIZE = 2;
const SUB = 3;
const MAIN_FLOAT = 2;
const CREATE_FLOAT = 3;
const LEASE_LOW = 8;
const LEASE_HIGH = 9;
const VERSION = 10;
const OLDER = 11;

/** Highest sub revision that does not collide with the tombstone bit. */
export const SUB_MAX = TOMBSTONE - 1;
/** Key size that marks an unused id. */
const UNUSED = 0xffffffff;

interface Chunk {
  words: Uint32Array;
  /** The memory of `words`, viewed as 64-bit floats. */
  floats: Float64Array;
}

export class KeyIndex implements KeysToSort {
  /** Number of keys that have a record. */
  size = 0;
  /** Number of keys whose newest record is a tombstone. */
  deadCount = 0;
  /** Exclusive upper bound of the ids. */
  idCount = 0;

  /** Revision found by {@link seek}. */
  main = 0;
  sub = 0;
  isNewest = false;

  #arena = new KeyArena();
  #older = new OlderRevisions();
  readonly #chunks: Chunk[] = [];
  readonly #unused: number[] = [];
  readonly #factors = secretFactors();
  #slots = new Uint32Array(FIRST_SLOTS); // id + 1; 0 is empty
  #sorted: SortedKeys | undefined;
  /** Deleted keys in order; maintained together with `#sorted`. */
  #dead: SortedKeys | undefined;

  /** Chunk and offset of the selected record. */
  #words: Uint32Array = new Uint32Array(0);
  #floats: Float64Array = new Float64Array(0);
  #at = 0;

  /** Number of indexed revisions. */
  get revisionCount(): number {
    return this.size + this.#older.count;
  }

  /** Number of live keys. The empty key of a raised revision does not count. */
  get liveCount(): number {
    const bumpId = this.find(new Uint8Array());
    return this.size - this.deadCount - Number(bumpId !== -1 && this.isLive(bumpId));
  }

  /** Drops all keys, and their memory. */
  clear(): void {
    this.#arena = new KeyArena();
    this.#older = new OlderRevisions();
    this.#slots = new Uint32Array(FIRST_SLOTS);
    this.#sorted = this.#dead = undefined;
    this.#chunks.length = this.#unused.length = 0;
    this.size = this.deadCount = this.idCount = 0;
  }

  #select(id: number): void {
    const chunk = this.#chunks[id >>> CHUNK_SHIFT]!;
    this.#words = chunk.words;
    this.#floats = chunk.floats;
    this.#at = (id & (CHUNK_KEYS - 1)) * RECORD_WORDS;
  }

  /** Returns the id of the key `bytes[start, end)`, or −1 if it has no record. */
  find(bytes: Uint8Array, start = 0, end = bytes.length): number {
    const slot = this.#slotOf(hashOf(bytes, start, end, this.#factors), bytes, start, end);
    return this.#slots[slot]! - 1;
  }

  /**
   * Returns the hash slot of a key and selects the key's record. If the key is not in the table, returns the empty slot
   * where it would be inserted.
   */
  #slotOf(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hash & mask;
    for (let next = slots[slot]!; next !== 0; next = slots[slot]!) {
      this.#select(next - 1);
      const at = this.#at;
      if (
        this.#words[at + HASH] === hash &&
        this.#words[at + SIZE] === end - start &&
        this.#arena.isSame(this.#words[at + ADDRESS]!, bytes, start, end)
      )
        return slot;
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  /** Adds a record for the key `bytes[start, end)`. Records must arrive in revision order. */
  add(record: Indexed, bytes: Uint8Array, start = 0, end = bytes.length): void {
    const hash = hashOf(bytes, start, end, this.#factors);
    const slot = this.#slotOf(hash, bytes, start, end);
    let id = this.#slots[slot]! - 1;
    if (id === -1) id = this.#addKey(hash, slot, bytes, start, end);
    else this.#keepOlder();
    this.#write(record, id);
  }

  /** Adds a record for an existing key. */
  append(record: Indexed, id: number): void {
    this.#select(id);
    this.#keepOlder();
    this.#write(record, id);
  }

  /** Moves the newest revision of the selected key to its list of older revisions. */
  #keepOlder(): void {
    const [words, at] = [this.#words, this.#at];
    const sub = words[at + SUB]!;
    words[at + OLDER] = this.#older.add(this.#floats[(at >>> 1) + MAIN_FLOAT]!, sub, words[at + OLDER]!);
  }

  /** Stores `record` as the newest revision of the selected key. */
  #write(record: Indexed, id: number): void {
    const [words, floats, at] = [this.#words, this.#floats, this.#at];
    const wasDead = words[at + SUB]! >= TOMBSTONE;
    words[at + SUB] = record.isTombstone ? record.sub + TOMBSTONE : record.sub;
    floats[(at >>> 1) + MAIN_FLOAT] = record.main;
    floats[(at >>> 1) + CREATE_FLOAT] = record.createRevision;
    words[at + LEASE_LOW] = record.leaseLow;
    words[at + LEASE_HIGH] = record.leaseHigh;
    words[at + VERSION] = record.version;
    if (wasDead !== record.isTombstone) this.#turned(id, record.isTombstone);
  }

  /** Updates the set of deleted keys after the selected key was deleted or recreated. */
  #turned(id: number, isDead: boolean): void {
    this.deadCount += isDead ? 1 : -1;
    if (!this.#dead) return;
    const key = this.#selectedKey();
    if (isDead) this.#dead.add(id, key);
    else this.#dead.delete(key);
  }

  /** Adds a key and selects its new record. The caller must fill in the revision fields of the record. */
  #addKey(hash: number, slot: number, bytes: Uint8Array, start: number, end: number): number {
    const id = this.#unused.pop() ?? this.idCount++;
    if (id >>> CHUNK_SHIFT === this.#chunks.length) {
      const words = new Uint32Array(CHUNK_KEYS * RECORD_WORDS);
      this.#chunks.push({ words, floats: new Float64Array(words.buffer) });
    }
    this.#select(id);
    const [words, at] = [this.#words, this.#at];
    words[at + HASH] = hash;
    words[at + ADDRESS] = this.#arena.add(bytes, start, end);
    words[at + SIZE] = end - start;
    words[at + SUB] = 0;
    words[at + OLDER] = 0;
    this.#slots[slot] = id + 1;
    if (++this.size * 4 > this.#slots.length * 3) this.#rehash();
    this.#sorted?.add(id, bytes.subarray(start, end));
    this.#select(id);
    return id;
  }

  #rehash(): void {
    const slots = new Uint32Array(this.#slots.length * 2);
    const mask = slots.length - 1;
    for (let id = 0; id < this.idCount; id++) {
      this.#select(id);
      if (this.#words[this.#at + SIZE] === UNUSED) continue;
      let slot = this.#words[this.#at + HASH]! & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = id + 1;
    }
    this.#slots = slots;
  }

  /** Returns whether the newest record of the key is a put. */
  isLive(id: number): boolean {
    this.#select(id);
    return this.#words[this.#at + SUB]! < TOMBSTONE;
  }

  /**
   * Returns whether the key was live at `revision`, which defaults to the newest. If it was, sets the fields `main` and
   * `sub` to the revision of the record that was current then. Sets `isNewest` if that record is the key's newest,
   * which is the record that the getters below describe.
   */
  seek(id: number, revision = Infinity): boolean {
    this.#select(id);
    const [words, at] = [this.#words, this.#at];
    this.main = this.#floats[(at >>> 1) + MAIN_FLOAT]!;
    this.sub = words[at + SUB]!;
    this.isNewest = this.main <= revision;
    if (this.isNewest) return this.sub < TOMBSTONE;
    const older = this.#older;
    if (!older.seek(words[at + OLDER]!, revision)) return false;
    this.main = older.main;
    this.sub = older.sub;
    return this.sub < TOMBSTONE;
  }

  /** Returns the create revision of the newest record. */
  createRevisionOf(id: number): number {
    this.#select(id);
    return this.#floats[(this.#at >>> 1) + CREATE_FLOAT]!;
  }

  /** Returns the version of the newest record. */
  versionOf(id: number): number {
    this.#select(id);
    return this.#words[this.#at + VERSION]!;
  }

  /** Returns the lease of the newest record, or 0. */
  leaseOf(id: number): bigint {
    this.#select(id);
    return joinLease(this.#words[this.#at + LEASE_LOW]!, this.#words[this.#at + LEASE_HIGH]!);
  }

  /** Returns the key in `latin1`. */
  nameOf(id: number): string {
    this.#select(id);
    return this.#arena.text(this.#words[this.#at + ADDRESS]!, this.#words[this.#at + SIZE]!);
  }

  /** Returns a copy of the key. */
  keyOf(id: number): Uint8Array {
    this.#select(id);
    return new Uint8Array(this.#selectedKey());
  }

  #selectedKey(): Uint8Array {
    return this.#arena.view(this.#words[this.#at + ADDRESS]!, this.#words[this.#at + SIZE]!);
  }

  partOf(id: number, depth: number): number {
    this.#select(id);
    return this.#arena.partOf(this.#words[this.#at + ADDRESS]!, this.#words[this.#at + SIZE]!, depth);
  }

  compareIds(a: number, b: number): number {
    this.#select(b);
    return this.#compare(a, this.#selectedKey());
  }

  #compare(id: number, key: Uint8Array): number {
    this.#select(id);
    return this.#arena.compare(this.#words[this.#at + ADDRESS]!, this.#words[this.#at + SIZE]!, key);
  }

  /** Calls `take` with the ids of the keys in `[from, to)`, in byte order, until it returns false. */
  visit(from: Uint8Array, to: Uint8Array | undefined, take: (id: number) => boolean): void {
    this.sort();
    this.#sorted!.visit(from, to, take);
  }

  /** Returns the number of live keys in `[from, to)`, without visiting them. */
  liveCountIn(from: Uint8Array, to: Uint8Array | undefined): number {
    this.sort();
    return this.#sorted!.count(from, to) - this.#dead!.count(from, to);
  }

  /** Sorts the keys. The order is maintained from then on. */
  sort(): void {
    if (this.#sorted) return;
    const ids = new Uint32Array(this.size);
    let count = 0;
    for (let id = 0; id < this.idCount; id++) {
      this.#select(id);
      if (this.#words[this.#at + SIZE] !== UNUSED) ids[count++] = id;
    }
    sortKeys(ids, this);
    const compare: CompareKey = (id, key) => this.#compare(id, key);
    this.#sorted = new SortedKeys(compare, ids);
    this.#dead = new SortedKeys(
      compare,
      ids.filter((id) => !this.isLive(id)),
    );
  }

  /** Yields each live key that has a lease. */
  *leased(): Generator<[key: string, lease: bigint], void> {
    for (let id = 0; id < this.idCount; id++) {
      this.#select(id);
      const [words, at] = [this.#words, this.#at];
      if (words[at + SIZE] === UNUSED || words[at + SUB]! >= TOMBSTONE) continue;
      if (words[at + LEASE_LOW] !== 0 || words[at + LEASE_HIGH] !== 0)
        yield [this.nameOf(id), this.leaseOf(id)];
    }
  }

  /**
   * Compacts the history of one key. Among the key's revisions at or below `revision`, only the newest is kept. That
   * one is dropped as well if it is a tombstone below `revision`.
   */
  compact(id: number, revision: number, dropped: DroppedSink): void {
    this.#select(id);
    const [words, at] = [this.#words, this.#at];
    if (words[at + SIZE] === UNUSED) return;
    const main = this.#floats[(at >>> 1) + MAIN_FLOAT]!;
    const sub = words[at + SUB]!;
    if (main > revision) {
      words[at + OLDER] = this.#older.compact(words[at + OLDER]!, revision, dropped);
      return;
    }
    this.#older.drop(words[at + OLDER]!, dropped);
    words[at + OLDER] = 0;
    if (sub < TOMBSTONE || main === revision) return;
    dropped.add(main, sub - TOMBSTONE, true);
    this.#removeKey(id);
  }

  /** Removes a deleted key that has no older revisions. */
  #removeKey(id: number): void {
    this.#select(id);
    const [words, at] = [this.#words, this.#at];
    const [address, size] = [words[at + ADDRESS]!, words[at + SIZE]!];
    const key = this.#selectedKey();
    this.deadCount--;
    this.#dead?.delete(key);
    this.#sorted?.delete(key);
    this.#clearSlot(id, words[at + HASH]!);
    this.#arena.remove(address, size);
    words[at + SIZE] = UNUSED;
    this.#unused.push(id);
    this.size--;
  }

  /** Frees a slot by backward-shift deletion, so that no probe sequence ends early. */
  #clearSlot(id: number, hash: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let hole = hash & mask;
    while (slots[hole] !== id + 1) hole = (hole + 1) & mask;
    for (let slot = (hole + 1) & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      this.#select(slots[slot]! - 1);
      const home = this.#words[this.#at + HASH]! & mask;
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
      slots[hole] = slots[slot]!;
      hole = slot;
    }
    slots[hole] = 0;
  }
}
