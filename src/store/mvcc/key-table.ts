/**
 * A table with one small fixed-size record per user key. The keys themselves are not stored; each key is identified by
 * two seeded 32-bit hashes. Records are held in chunks, so the table grows without copying them. A 64-byte record fills
 * one cache line.
 *
 * With a million keys, the chance that two keys share both hashes is 1 in 37 million. A caller that reports damage
 * based on a record must therefore be able to read the actual key again (see `check/history.ts`).
 */
import { randomBytes } from 'node:crypto';
import { ViewCache } from '../../base/bytes/order.ts';
import type { RowLeaf } from '../backend/leaf-source.ts';

const FIRST_SLOTS = 1 << 12;
const CHUNK_SHIFT = 14;
const CHUNK_RECORDS = 1 << CHUNK_SHIFT;
const HASH_WORDS = 2;
const LANE_1 = 0x9e3779b1;
const LANE_2 = 0x85ebca77;
/** All tables share the seeds, so that a key can move between them. A crafted file cannot know them. */
const SEED_1 = randomBytes(4).readInt32LE();
const SEED_2 = randomBytes(4).readInt32LE();

/** Most keys of a leaf that are prepared. The batch has one more place, for any other key. */
export const BATCH_KEYS = 64;
/** The words of a key in the batch. `LOADED` receives the loads, which the compiler would otherwise drop. */
const START = 0;
const END = 1;
const HASH_1 = 2;
const HASH_2 = 3;
const LOADED = 4;
const BATCH_WORDS = 5;
const UNPREPARED = BATCH_KEYS * BATCH_WORDS;

interface Chunk {
  words: Uint32Array;
  /** The memory of `words`, viewed as 64-bit floats. Float n occupies words 2n and 2n + 1. */
  floats: Float64Array;
}

export class KeyTable {
  /** Number of keys. */
  size = 0;
  /**
   * Whether the last call of `find` created a new record. In a new record, all words that the caller may use are zero.
   */
  isNew = false;
  /** Chunk and offset of the current record. Its first two words are reserved for the hashes. */
  words: Uint32Array = new Uint32Array(0);
  floats: Float64Array = new Float64Array(0);
  at = 0;

  readonly #stride: number;
  readonly #chunks: Chunk[] = [];
  /**
   * The low bits of a slot hold the record number + 1, or 0 if it is empty. The other bits repeat the first hash, so
   * that a probe rarely has to load the record of another key.
   */
  #slots = new Int32Array(FIRST_SLOTS);
  readonly #batch = new Int32Array(UNPREPARED + BATCH_WORDS);
  #queuedCount = 0;
  readonly #views = new ViewCache();

  /** `recordWords` is the size of a record, including the two hash words. It must be even. */
  constructor(recordWords: number) {
    this.#stride = recordWords;
  }

  /** Like {@link find}, for the current key of another table. */
  findSame({ words, at }: KeyTable, canCreate = true): boolean {
    this.#batch[UNPREPARED + HASH_1] = words[at]!;
    this.#batch[UNPREPARED + HASH_2] = words[at + 1]!;
    return this.#findHashed(UNPREPARED, canCreate);
  }

  /**
   * Points `words`, `floats` and `at` to the record of the key `bytes[start, end)`. A missing record is created if
   * `canCreate` is set. Returns whether there is a record.
   */
  find(bytes: Uint8Array, start: number, end: number, canCreate = true): boolean {
    this.#hash(bytes, start, end, UNPREPARED);
    return this.#findHashed(UNPREPARED, canCreate);
  }

  /**
   * Hashes the user keys in a leaf of bucket `key`, and loads their slots and records. In short loops without branches,
   * the processor waits for all of their cache misses at once.
   */
  prepare(leaf: RowLeaf): void {
    const { bytes } = leaf;
    const end = Math.min(leaf.count, BATCH_KEYS) * BATCH_WORDS;
    for (let i = 0, at = 0; at < end; i++, at += BATCH_WORDS) {
      // The key is the first field of a record, and its size usually takes one byte. `findPrepared` checks this guess.
      const start = leaf.keyStart(i) + leaf.keySize(i) + 2;
      const size = leaf.valueSize(i) > 2 ? Math.min(bytes[start - 1]!, leaf.valueSize(i) - 2) : 0;
      this.#hash(bytes, start, start + size, at);
    }
    this.#load(end);
  }

  /** Hashes a key for a later {@link drain}. Returns its place in the batch; the caller drains it after `BATCH_KEYS` keys. */
  enqueue(bytes: Uint8Array, start: number, end: number): number {
    this.#hash(bytes, start, end, this.#queuedCount * BATCH_WORDS);
    return this.#queuedCount++;
  }

  /** Finds or creates the record of each queued key in turn, and calls `visit` with its place in the batch. */
  drain(visit: (place: number) => void): void {
    this.#load(this.#queuedCount * BATCH_WORDS);
    for (let place = 0; place < this.#queuedCount; place++) {
      this.#findHashed(place * BATCH_WORDS, true);
      visit(place);
    }
    this.#queuedCount = 0;
  }

  #load(end: number): void {
    const [batch, slots] = [this.#batch, this.#slots];
    const mask = slots.length - 1;
    for (let at = 0; at < end; at += BATCH_WORDS) batch[at + LOADED] = slots[batch[at + HASH_1]! & mask]!;
    for (let at = 0; at < end; at += BATCH_WORDS) {
      const hash = batch[at + HASH_1]!;
      let slot = hash & mask;
      while (slots[slot] !== 0 && ((slots[slot]! ^ hash) & ~mask) !== 0) slot = (slot + 1) & mask;
      batch[at + LOADED] = Math.max(0, (slots[slot]! & mask) - 1);
    }
    for (let at = 0; at < end && this.size > 0; at += BATCH_WORDS) {
      const id = batch[at + LOADED]!;
      batch[at + LOADED] =
        this.#chunks[id >>> CHUNK_SHIFT]!.words[(id & (CHUNK_RECORDS - 1)) * this.#stride]!;
    }
  }

  /** Like {@link find}, for the key of row `index` in the leaf that was last passed to {@link prepare}. */
  findPrepared(index: number, bytes: Uint8Array, start: number, end: number): void {
    const at = index * BATCH_WORDS;
    const isPrepared =
      index < BATCH_KEYS && this.#batch[at + START] === start && this.#batch[at + END] === end;
    if (isPrepared) this.#findHashed(at, true);
    else this.find(bytes, start, end);
  }

  /** Stores the range and the hashes of a key at `#batch[at]`. */
  #hash(bytes: Uint8Array, start: number, end: number, at: number): void {
    const view = this.#views.of(bytes);
    let hash1 = SEED_1;
    let hash2 = SEED_2;
    let i = start;
    for (; i + 4 <= end; i += 4) {
      const word = view.getInt32(i, true);
      hash1 = Math.imul(hash1 ^ word, LANE_1);
      hash1 ^= hash1 >>> 15;
      hash2 = Math.imul((hash2 + word) | 0, LANE_2);
      hash2 ^= hash2 >>> 13;
    }
    for (; i < end; i++) {
      hash1 = Math.imul(hash1 ^ bytes[i]!, LANE_1);
      hash2 = Math.imul((hash2 + bytes[i]!) | 0, LANE_2);
    }
    const batch = this.#batch;
    batch[at + START] = start;
    batch[at + END] = end;
    batch[at + HASH_1] = mix(hash1 ^ (end - start));
    batch[at + HASH_2] = mix((hash2 + (end - start)) | 0);
  }

  #findHashed(at: number, canCreate: boolean): boolean {
    const hash1 = this.#batch[at + HASH_1]!;
    const hash2 = this.#batch[at + HASH_2]!;
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hash1 & mask;
    for (let entry = slots[slot]!; entry !== 0; entry = slots[(slot = (slot + 1) & mask)]!) {
      if (((entry ^ hash1) & ~mask) !== 0) continue;
      this.#select((entry & mask) - 1);
      if (this.words[this.at] === hash1 >>> 0 && this.words[this.at + 1] === hash2 >>> 0) {
        this.isNew = false;
        return true;
      }
    }
    if (canCreate) this.#add(hash1, hash2, slot);
    return canCreate;
  }

  #select(id: number): void {
    const chunk = this.#chunks[id >>> CHUNK_SHIFT]!;
    this.words = chunk.words;
    this.floats = chunk.floats;
    this.at = (id & (CHUNK_RECORDS - 1)) * this.#stride;
  }

  #add(hash1: number, hash2: number, slot: number): void {
    const id = this.size++;
    if (id >>> CHUNK_SHIFT === this.#chunks.length) {
      const words = new Uint32Array(CHUNK_RECORDS * this.#stride);
      this.#chunks.push({ words, floats: new Float64Array(words.buffer) });
    }
    this.#select(id);
    this.words[this.at] = hash1;
    this.words[this.at + 1] = hash2;
    this.#slots[slot] = (hash1 & -this.#slots.length) | (id + 1);
    this.isNew = true;
    if (this.size * 4 > this.#slots.length * 3) this.#rehash();
  }

  /** Doubles the size of the hash table. The newest record stays selected. */
  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 2);
    const mask = slots.length - 1;
    for (let id = 0; id < this.size; id++) {
      this.#select(id);
      const hash = this.words[this.at]!;
      let slot = hash & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = (hash & ~mask) | (id + 1);
    }
    this.#slots = slots;
  }

  /** Calls `visit` for each record in insertion order, with `words`, `floats` and `at` pointing to it. */
  forEach(visit: () => void): void {
    for (let id = 0; id < this.size; id++) {
      this.#select(id);
      visit();
    }
  }
}

/** Index of the first word of a record that the caller may use. */
export const RECORD_START = HASH_WORDS;

function mix(hash: number): number {
  let mixed = hash ^ (hash >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
