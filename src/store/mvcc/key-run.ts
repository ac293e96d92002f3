/**
 * A sortable hash table of the keys in a run of records, which arrive in revision order. Uses about 100 bytes per key,
 * plus the key itself.
 */
import { partitionPoint } from '../../base/bytes/order.ts';
import { KeyArena } from './key-arena.ts';
import { ENTRY_WORDS, FLOAT, type PackedEntry, WORD } from './key-entry.ts';
import { hashOf, secretFactors } from './key-hash.ts';
import { type KeysToSort, sortKeys } from './key-order.ts';
import { TOMBSTONE } from './older-revisions.ts';
import type { RecordView } from './record.ts';

const FIRST_SLOTS = 1 << 12;
const CHUNK_SHIFT = 12;
const CHUNK_ENTRIES = 1 << CHUNK_SHIFT;
const CHUNK_BYTES = CHUNK_ENTRIES * ENTRY_WORDS * 4;

/** A record as it is stored in the database. */
export interface RunRow {
  /** Memory that the record was decoded from. */
  bytes: Uint8Array;
  /** Size of key and value together. */
  size: number;
  /** File offset of `bytes`; −1 if they are not in the file. */
  at: number;
  /** Checksum of the user's value. */
  digest: number;
}

export class KeyRun implements KeysToSort {
  size = 0;
  readonly #arena = new KeyArena();
  readonly #chunks: Array<Pick<PackedEntry, 'words' | 'floats'>> = [];
  readonly #factors = secretFactors();
  #slots = new Uint32Array(FIRST_SLOTS); // id + 1; 0 is empty
  /** Ids in key order, cached by `sorted`. */
  #order = new Uint32Array(0);
  /** Chunk and offset of the selected entry. */
  #words: Uint32Array = new Uint32Array(0);
  #floats: Float64Array = new Float64Array(0);
  #at = 0;

  /** Memory in use. */
  get sizeBytes(): number {
    return (
      Math.ceil(this.size / CHUNK_ENTRIES) * CHUNK_BYTES + this.#arena.sizeBytes + this.#slots.byteLength
    );
  }

  /** Removes all keys, and keeps the memory for reuse. */
  clear(): void {
    this.size = 0;
    this.#order = new Uint32Array(0);
    this.#arena.clear();
    this.#slots.fill(0);
    for (const { words } of this.#chunks) words.fill(0);
  }

  #select(id: number): void {
    const chunk = this.#chunks[id >>> CHUNK_SHIFT]!;
    this.#words = chunk.words;
    this.#floats = chunk.floats;
    this.#at = (id & (CHUNK_ENTRIES - 1)) * ENTRY_WORDS;
  }

  add(record: RecordView, { bytes, size, at: fileAt, digest }: RunRow): void {
    this.#find(bytes, record.keyStart, record.keyEnd);
    const [words, floats, at] = [this.#words, this.#floats, this.#at];
    const float = at >>> 1;
    floats[float + FLOAT.main] = record.main;
    if (record.isTombstone) {
      words[at + WORD.sub] = record.sub + TOMBSTONE;
      words[at + WORD.newestBytes] = 0;
      words[at + WORD.tombstoneCount]!++;
      floats[float + FLOAT.tombstoneBytes]! += size;
      return;
    }
    words[at + WORD.sub] = record.sub;
    words[at + WORD.version] = record.version;
    words[at + WORD.leaseLow] = record.leaseLow;
    words[at + WORD.leaseHigh] = record.leaseHigh;
    words[at + WORD.valueSize] = record.valueEnd - record.valueStart;
    words[at + WORD.digest] = digest;
    words[at + WORD.newestBytes] = size;
    words[at + WORD.putCount]!++;
    floats[float + FLOAT.create] = record.createRevision;
    floats[float + FLOAT.valueAt] = fileAt < 0 ? -1 : fileAt + record.valueStart;
    floats[float + FLOAT.putBytes]! += size;
  }

  /** Selects the entry of the key `bytes[start, end)`, and creates it if necessary. */
  #find(bytes: Uint8Array, start: number, end: number): void {
    const hash = hashOf(bytes, start, end, this.#factors);
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (let next = this.#slots[slot]!; next !== 0; next = this.#slots[slot]!) {
      this.#select(next - 1);
      const [words, at] = [this.#words, this.#at];
      const isSame =
        words[at + WORD.hash] === hash &&
        words[at + WORD.size] === end - start &&
        this.#arena.isSame(words[at + WORD.address]!, bytes, start, end);
      if (isSame) return;
      slot = (slot + 1) & mask;
    }
    const id = this.size++;
    if (id >>> CHUNK_SHIFT === this.#chunks.length) {
      const words = new Uint32Array(CHUNK_ENTRIES * ENTRY_WORDS);
      this.#chunks.push({ words, floats: new Float64Array(words.buffer) });
    }
    this.#slots[slot] = id + 1;
    if (this.size * 4 > this.#slots.length * 3) this.#rehash(hash);
    this.#select(id);
    this.#words[this.#at + WORD.hash] = hash;
    this.#words[this.#at + WORD.size] = end - start;
    this.#words[this.#at + WORD.address] = this.#arena.add(bytes, start, end);
  }

  /** Doubles the size of the hash table. `newestHash` is the hash of the newest entry, which is not stored yet. */
  #rehash(newestHash: number): void {
    const slots = new Uint32Array(this.#slots.length * 2);
    const mask = slots.length - 1;
    for (let id = 0; id < this.size; id++) {
      this.#select(id);
      let slot = (id === this.size - 1 ? newestHash : this.#words[this.#at + WORD.hash]!) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = id + 1;
    }
    this.#slots = slots;
  }

  partOf(id: number, depth: number): number {
    this.#select(id);
    return this.#arena.partOf(
      this.#words[this.#at + WORD.address]!,
      this.#words[this.#at + WORD.size]!,
      depth,
    );
  }

  compareIds(a: number, b: number): number {
    this.#select(b);
    const key = this.#arena.view(this.#words[this.#at + WORD.address]!, this.#words[this.#at + WORD.size]!);
    return this.#compareKey(a, key);
  }

  #compareKey(id: number, key: Uint8Array): number {
    this.#select(id);
    return this.#arena.compare(
      this.#words[this.#at + WORD.address]!,
      this.#words[this.#at + WORD.size]!,
      key,
    );
  }

  /** Yields the packed entries in key order, starting at `from`. Each is valid only until the next entry is read. */
  sorted(from?: Uint8Array): Generator<PackedEntry, void> {
    if (this.#order.length !== this.size) {
      this.#order = new Uint32Array(this.size).map((_, id) => id);
      sortKeys(this.#order, this);
    }
    const first = from ? partitionPoint(this.#order, (id) => this.#compareKey(id, from) < 0) : 0;
    return this.#entries(this.#order.subarray(first));
  }

  /** Yields the packed entries in insertion order. This is faster than `sorted`. */
  unsorted(): Generator<PackedEntry, void> {
    return this.#entries(new Uint32Array(this.size).map((_, id) => id));
  }

  *#entries(ids: Uint32Array): Generator<PackedEntry, void> {
    for (const id of ids) {
      this.#select(id);
      const size = this.#words[this.#at + WORD.size]!;
      const key = this.#arena.view(this.#words[this.#at + WORD.address]!, size);
      yield { words: this.#words, floats: this.#floats, at: this.#at, key };
    }
  }
}
