/**
 * A sortable hash table of the keys in a run of records, which arrive in revision order. Uses about 100 bytes per key,
 * plus the key itself. Records are added in batches, so that the processor waits for their cache misses at once.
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
const BATCH_LENGTH = 64;
const BATCH_KEY_BYTES = 16 << 10;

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
  /** The low bits of a slot hold the id + 1, or 0 if it is empty. The others repeat the hash, which saves loads of entries. */
  #slots = new Int32Array(FIRST_SLOTS);
  /** Ids in key order, cached by `sorted`. */
  #order = new Uint32Array(0);
  /** Chunk and offset of the selected entry. */
  #words: Uint32Array = new Uint32Array(0);
  #floats: Float64Array = new Float64Array(0);
  #at = 0;
  /** The records that wait, each as the entry of a key with no other record. Their addresses are offsets in `#batchKeys`. */
  readonly #batchWords = new Uint32Array(BATCH_LENGTH * ENTRY_WORDS);
  readonly #batchFloats = new Float64Array(this.#batchWords.buffer);
  #batchKeys = new Uint8Array(BATCH_KEY_BYTES);
  #batchLength = 0;
  #batchKeyBytes = 0;
  /** Receives the loads that only fill the cache, which the compiler would otherwise drop. */
  readonly #loaded = new Uint32Array(2 * BATCH_LENGTH);

  /** Memory in use. */
  get sizeBytes(): number {
    return (
      Math.ceil(this.size / CHUNK_ENTRIES) * CHUNK_BYTES + this.#arena.sizeBytes + this.#slots.byteLength
    );
  }

  /** Removes all keys, and keeps the memory for reuse. */
  clear(): void {
    this.size = this.#batchLength = this.#batchKeyBytes = 0;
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
    const { keyStart, keyEnd } = record;
    const address = this.#holdKey(bytes, keyStart, keyEnd);
    const [words, floats] = [this.#batchWords, this.#batchFloats];
    const at = this.#batchLength++ * ENTRY_WORDS;
    const float = at >>> 1;
    words[at + WORD.hash] = hashOf(bytes, keyStart, keyEnd, this.#factors);
    words[at + WORD.address] = address;
    words[at + WORD.size] = keyEnd - keyStart;
    words[at + WORD.sub] = record.isTombstone ? record.sub + TOMBSTONE : record.sub;
    words[at + WORD.version] = record.version;
    words[at + WORD.leaseLow] = record.leaseLow;
    words[at + WORD.leaseHigh] = record.leaseHigh;
    words[at + WORD.valueSize] = record.valueEnd - record.valueStart;
    words[at + WORD.digest] = digest;
    words[at + WORD.tombstoneCount] = record.isTombstone ? 1 : 0;
    words[at + WORD.newestBytes] = size;
    floats[float + FLOAT.main] = record.main;
    floats[float + FLOAT.create] = record.createRevision;
    floats[float + FLOAT.valueAt] = fileAt < 0 ? -1 : fileAt + record.valueStart;
  }

  /** Makes room for one more record in the batch, copies its key, and returns the offset of the copy. */
  #holdKey(bytes: Uint8Array, start: number, end: number): number {
    const size = end - start;
    if (this.#batchLength === BATCH_LENGTH || this.#batchKeyBytes + size > this.#batchKeys.length)
      this.#flush();
    if (size > this.#batchKeys.length) this.#batchKeys = new Uint8Array(size);
    const [keys, offset] = [this.#batchKeys, this.#batchKeyBytes];
    for (let i = 0; i < size; i++) keys[offset + i] = bytes[start + i]!;
    this.#batchKeyBytes += size;
    return offset;
  }

  #flush(): void {
    if (this.size > 0) this.#loadBatch();
    for (let i = 0; i < this.#batchLength; i++) this.#apply(i * ENTRY_WORDS);
    this.#batchLength = this.#batchKeyBytes = 0;
  }

  /** Loads the slots, the entries and the keys that the batch will probably need, each in a short loop. */
  #loadBatch(): void {
    const [batch, slots, loaded, length] = [this.#batchWords, this.#slots, this.#loaded, this.#batchLength];
    const mask = slots.length - 1;
    for (let i = 0; i < length; i++) loaded[i] = slots[batch[i * ENTRY_WORDS + WORD.hash]! & mask]!;
    for (let i = 0; i < length; i++) {
      const hash = batch[i * ENTRY_WORDS + WORD.hash]!;
      let slot = hash & mask;
      while (slots[slot] !== 0 && ((slots[slot]! ^ hash) & ~mask) !== 0) slot = (slot + 1) & mask;
      loaded[i] = Math.max(0, (slots[slot]! & mask) - 1);
    }
    for (let i = 0; i < length; i++) {
      const { words } = this.#chunks[loaded[i]! >>> CHUNK_SHIFT]!;
      const at = (loaded[i]! & (CHUNK_ENTRIES - 1)) * ENTRY_WORDS;
      loaded[i] = words[at + ENTRY_WORDS - 1]!;
      loaded[length + i] = words[at + WORD.address]!;
    }
    for (let i = 0; i < length; i++)
      loaded[i] = this.#arena.touch(loaded[length + i]!, batch[i * ENTRY_WORDS + WORD.size]!);
  }

  /** Adds the record at this offset of the batch to the entry of its key. */
  #apply(from: number): void {
    const [batch, batchFloats, fromFloat] = [this.#batchWords, this.#batchFloats, from >>> 1];
    const start = batch[from + WORD.address]!;
    this.#find(batch[from + WORD.hash]!, start, start + batch[from + WORD.size]!);
    const [words, floats, at] = [this.#words, this.#floats, this.#at];
    const float = at >>> 1;
    const size = batch[from + WORD.newestBytes]!;
    floats[float + FLOAT.main] = batchFloats[fromFloat + FLOAT.main]!;
    words[at + WORD.sub] = batch[from + WORD.sub]!;
    if (batch[from + WORD.tombstoneCount] === 1) {
      words[at + WORD.newestBytes] = 0;
      words[at + WORD.tombstoneCount]!++;
      floats[float + FLOAT.tombstoneBytes]! += size;
      return;
    }
    for (let word: number = WORD.version; word <= WORD.digest; word++) words[at + word] = batch[from + word]!;
    words[at + WORD.newestBytes] = size;
    words[at + WORD.putCount]!++;
    floats[float + FLOAT.create] = batchFloats[fromFloat + FLOAT.create]!;
    floats[float + FLOAT.valueAt] = batchFloats[fromFloat + FLOAT.valueAt]!;
    floats[float + FLOAT.putBytes]! += size;
  }

  /** Selects the entry of the key `#batchKeys[start, end)`, and creates it if necessary. */
  #find(hash: number, start: number, end: number): void {
    const bytes = this.#batchKeys;
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (let next = this.#slots[slot]!; next !== 0; next = this.#slots[(slot = (slot + 1) & mask)]!) {
      if (((next ^ hash) & ~mask) !== 0) continue;
      this.#select((next & mask) - 1);
      const [words, at] = [this.#words, this.#at];
      const isSame =
        words[at + WORD.hash] === hash &&
        words[at + WORD.size] === end - start &&
        this.#arena.isSame(words[at + WORD.address]!, bytes, start, end);
      if (isSame) return;
    }
    const id = this.size++;
    if (id >>> CHUNK_SHIFT === this.#chunks.length) {
      const words = new Uint32Array(CHUNK_ENTRIES * ENTRY_WORDS);
      this.#chunks.push({ words, floats: new Float64Array(words.buffer) });
    }
    this.#slots[slot] = (hash & ~mask) | (id + 1);
    if (this.size * 4 > this.#slots.length * 3) this.#rehash(hash);
    this.#select(id);
    this.#words[this.#at + WORD.hash] = hash;
    this.#words[this.#at + WORD.size] = end - start;
    this.#words[this.#at + WORD.address] = this.#arena.add(bytes, start, end);
  }

  /** Doubles the size of the hash table. `newestHash` is the hash of the newest entry, which is not stored yet. */
  #rehash(newestHash: number): void {
    const slots = new Int32Array(this.#slots.length * 2);
    const mask = slots.length - 1;
    for (let id = 0; id < this.size; id++) {
      this.#select(id);
      const hash = id === this.size - 1 ? newestHash : this.#words[this.#at + WORD.hash]!;
      let slot = hash & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = (hash & ~mask) | (id + 1);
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
    this.#flush();
    if (this.#order.length !== this.size) {
      this.#order = new Uint32Array(this.size).map((_, id) => id);
      sortKeys(this.#order, this);
    }
    const first = from ? partitionPoint(this.#order, (id) => this.#compareKey(id, from) < 0) : 0;
    return this.#entries(this.#order.subarray(first));
  }

  /** Yields the packed entries in insertion order. This is faster than `sorted`. */
  unsorted(): Generator<PackedEntry, void> {
    this.#flush();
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
