/**
 * An arena that packs keys into chunks and identifies each by a 32-bit address. The space of a removed key is reused
 * for a key of similar size. Keys are aligned to 8 bytes and never span two chunks.
 */
import { latin1 } from '../../base/bytes/order.ts';
import { collectGarbage } from '../../base/bytes/garbage.ts';

const CHUNK_SIZE = 1 << 16;
const ALIGNMENT = 8;
/** Addresses are in units of `ALIGNMENT`. */
const CHUNK_SHIFT = 13;
const OFFSET_MASK = (1 << CHUNK_SHIFT) - 1;

const roomFor = (size: number): number => Math.max(ALIGNMENT, Math.ceil(size / ALIGNMENT) * ALIGNMENT);

export class KeyArena {
  readonly #chunks: Uint8Array[] = [];
  /** Index of the chunk that is being filled. */
  #current = -1;
  #used = CHUNK_SIZE;
  /** Empty chunks for reuse. */
  readonly #spare: Uint8Array[] = [];
  /** Addresses of removed keys, by aligned size. */
  readonly #freed = new Map<number, number[]>();
  /** Total size of the chunks in use. */
  sizeBytes = 0;

  /** Copies `bytes[start, end)` and returns its address. */
  add(bytes: Uint8Array, start: number, end: number): number {
    const room = roomFor(end - start);
    const address = this.#freed.get(room)?.pop() ?? this.#take(room);
    const chunk = this.#chunkOf(address);
    let at = offsetOf(address);
    for (let i = start; i < end; i++) chunk[at++] = bytes[i]!;
    return address;
  }

  #take(room: number): number {
    if (room > CHUNK_SIZE) return this.#newChunk(room) * 2 ** CHUNK_SHIFT;
    if (this.#used + room > CHUNK_SIZE) {
      this.#current = this.#newChunk(CHUNK_SIZE);
      this.#used = 0;
    }
    const address = this.#current * 2 ** CHUNK_SHIFT + this.#used / ALIGNMENT;
    this.#used += room;
    return address;
  }

  #newChunk(size: number): number {
    this.sizeBytes += size;
    const spare = size === CHUNK_SIZE ? this.#spare.pop() : undefined;
    return this.#chunks.push(spare ?? new Uint8Array(size)) - 1;
  }

  /** Removes all keys, and keeps the memory for reuse. */
  clear(): void {
    const hasLongKeys = this.#chunks.some(({ length }) => length > CHUNK_SIZE);
    this.#spare.push(...this.#chunks.filter(({ length }) => length === CHUNK_SIZE));
    this.#chunks.length = 0;
    this.#freed.clear();
    this.#used = CHUNK_SIZE;
    this.sizeBytes = 0;
    // The chunk of a long key is not reused.
    if (hasLongKeys) collectGarbage();
  }

  /** Frees a key of `size` bytes. */
  remove(address: number, size: number): void {
    const room = roomFor(size);
    const freed = this.#freed.get(room);
    if (freed) freed.push(address);
    else this.#freed.set(room, [address]);
  }

  /** Returns whether the key equals `bytes[start, end)`. Both must have the same length. */
  isSame(address: number, bytes: Uint8Array, start: number, end: number): boolean {
    const chunk = this.#chunkOf(address);
    // Compares backwards, because keys tend to share prefixes.
    for (let i = end - 1, at = offsetOf(address) + end - start - 1; i >= start; i--, at--)
      if (bytes[i] !== chunk[at]) return false;
    return true;
  }

  /** Loads the first and the last byte of a key into the cache. The result means nothing. */
  touch(address: number, size: number): number {
    const chunk = this.#chunkOf(address);
    const at = offsetOf(address);
    return chunk[at]! + chunk[Math.min(at + Math.max(size - 1, 0), chunk.length - 1)]!;
  }

  /** Compares a stored key of `size` bytes with `key`. Returns a negative number, zero or a positive number. */
  compare(address: number, size: number, key: Uint8Array): number {
    const chunk = this.#chunkOf(address);
    const shared = Math.min(size, key.length);
    for (let i = 0, at = offsetOf(address); i < shared; i++, at++) {
      const difference = chunk[at]! - key[i]!;
      if (difference !== 0) return difference;
    }
    return size - key.length;
  }

  /**
   * Packs up to six bytes of a key, starting at offset `depth`, into one number together with the byte count. The
   * numbers sort in the same order as the bytes.
   */
  partOf(address: number, size: number, depth: number): number {
    const left = size - depth;
    const chunk = this.#chunkOf(address);
    const from = offsetOf(address) + depth;
    let [high, low] = [0, 0];
    for (let i = 0; i < 3; i++) {
      high = (high << 8) | (i < left ? chunk[from + i]! : 0);
      low = (low << 8) | (i + 3 < left ? chunk[from + i + 3]! : 0);
    }
    return (high * 2 ** 24 + low) * 8 + Math.max(0, Math.min(left, 7));
  }

  text(address: number, size: number): string {
    const at = offsetOf(address);
    return latin1(this.#chunkOf(address), at, at + size);
  }

  /** Returns a view of the key, which is valid until the key is removed. */
  view(address: number, size: number): Uint8Array {
    const at = offsetOf(address);
    return this.#chunkOf(address).subarray(at, at + size);
  }

  #chunkOf(address: number): Uint8Array {
    return this.#chunks[address >>> CHUNK_SHIFT]!;
  }
}

const offsetOf = (address: number): number => (address & OFFSET_MASK) * ALIGNMENT;
