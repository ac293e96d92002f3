/**
 * A list of found records in 18 bytes each, where an object would take about 100. It has chunks of columns, and the
 * fields that most records of a chunk share are stored once. Lists that are derived from each other share the chunks
 * that they have in common, so a change through `set` can show in all of them.
 */
import { partitionPoint } from '../../../base/bytes/order.ts';
import type { HeldValue } from '../../../store/backend/spilled-values.ts';
import { comparePositions, type FoundRecord, type MainAndSub } from './found-record.ts';

const CHUNK_RECORDS = 4096;
/** The words of a record: the low halves of its revision and its offset, its sub revision, and its size. */
const [MAIN, SUB, OFFSET, SIZE, RECORD_WORDS] = [0, 1, 2, 3, 4];

interface Shared extends Pick<FoundRecord, 'origin' | 'holders' | 'doubt' | 'isRevisionEnd' | 'isTombstone'> {
  mainBase: number;
  offsetBase: number;
}

const highBits = (value: number): number => value - (value >>> 0);

class Chunk {
  count = 0;
  readonly #words = new Uint32Array(CHUNK_RECORDS * RECORD_WORDS);
  readonly #sharedIndexes = new Uint16Array(CHUNK_RECORDS);
  readonly #shared: Shared[] = [];
  /** The values that are in no file, by index. */
  #values: Map<number, HeldValue> | undefined;

  get(index: number): FoundRecord {
    const [words, at] = [this.#words, index * RECORD_WORDS];
    const shared = this.#shared[this.#sharedIndexes[index]!]!;
    return {
      main: shared.mainBase + words[at + MAIN]!,
      sub: words[at + SUB]!,
      isTombstone: shared.isTombstone,
      origin: shared.origin,
      offset: shared.offsetBase + words[at + OFFSET]!,
      size: words[at + SIZE]!,
      bytes: this.#values?.get(index),
      holders: shared.holders,
      isRevisionEnd: shared.isRevisionEnd,
      doubt: shared.doubt,
    };
  }

  set(index: number, record: FoundRecord): void {
    const [words, at] = [this.#words, index * RECORD_WORDS];
    words[at + MAIN] = record.main;
    words[at + SUB] = record.sub;
    words[at + OFFSET] = record.offset;
    words[at + SIZE] = record.size;
    this.#sharedIndexes[index] = this.#share(record);
    if (record.bytes) (this.#values ??= new Map()).set(index, record.bytes);
    else this.#values?.delete(index);
  }

  #share({ origin, holders, doubt, isRevisionEnd, isTombstone, main, offset }: FoundRecord): number {
    const [mainBase, offsetBase] = [highBits(main), highBits(offset)];
    for (let i = this.#shared.length - 1; i >= 0; i--) {
      const shared = this.#shared[i]!;
      const isSameState = shared.isRevisionEnd === isRevisionEnd && shared.isTombstone === isTombstone;
      const isSameSource = shared.origin === origin && shared.holders === holders && shared.doubt === doubt;
      if (isSameState && isSameSource && shared.mainBase === mainBase && shared.offsetBase === offsetBase)
        return i;
    }
    return (
      this.#shared.push({ origin, holders, doubt, isRevisionEnd, isTombstone, mainBase, offsetBase }) - 1
    );
  }

  *records(): Generator<FoundRecord> {
    for (let i = 0; i < this.count; i++) yield this.get(i);
  }
}

export class RecordList implements Iterable<FoundRecord> {
  length = 0;
  readonly #chunks: Chunk[] = [];
  /** Index of the first record of each chunk. */
  readonly #starts: number[] = [];
  /** The chunk that `push` fills. It is never one of another list. */
  #open: Chunk | undefined;
  #lastUsed = 0;

  static of(records: Iterable<FoundRecord>): RecordList {
    const list = new RecordList();
    for (const record of records) list.push(record);
    return list;
  }

  push(record: FoundRecord): void {
    if (!this.#open || this.#open.count === CHUNK_RECORDS) this.#open = this.#append(new Chunk());
    this.#open.set(this.#open.count++, record);
    this.length++;
  }

  #append(chunk: Chunk): Chunk {
    this.#open = undefined;
    this.#chunks.push(chunk);
    this.#starts.push(this.length);
    this.length += chunk.count;
    return chunk;
  }

  /** Returns a copy of a record, or undefined for an index outside of the list. */
  get(index: number): FoundRecord | undefined {
    if (!(index >= 0 && index < this.length)) return undefined;
    const at = this.#findChunk(index);
    return this.#chunks[at]!.get(index - this.#starts[at]!);
  }

  get last(): FoundRecord | undefined {
    return this.get(this.length - 1);
  }

  /** Stores the changed copy of a record. */
  set(index: number, record: FoundRecord): void {
    const at = this.#findChunk(index);
    this.#chunks[at]!.set(index - this.#starts[at]!, record);
  }

  #findChunk(index: number): number {
    const start = this.#starts[this.#lastUsed]!;
    if (index < start || index >= start + this.#chunks[this.#lastUsed]!.count)
      this.#lastUsed = partitionPoint(this.#starts, (chunkStart) => chunkStart <= index) - 1;
    return this.#lastUsed;
  }

  *[Symbol.iterator](): Iterator<FoundRecord> {
    for (const chunk of this.#chunks) for (let i = 0; i < chunk.count; i++) yield chunk.get(i);
  }

  some(isWanted: (record: FoundRecord) => boolean): boolean {
    return this.find(isWanted) !== undefined;
  }

  find(isWanted: (record: FoundRecord) => boolean): FoundRecord | undefined {
    for (let i = 0; i < this.length; i++) if (isWanted(this.get(i)!)) return this.get(i);
    return undefined;
  }

  /** Returns the index of the first record for which `isBefore` is false. It must be true for a prefix of the list. */
  partitionPoint(isBefore: (record: FoundRecord) => boolean): number {
    const at = partitionPoint(this.#chunks, (chunk) => isBefore(chunk.get(chunk.count - 1)));
    const chunk = this.#chunks[at];
    if (!chunk) return this.length;
    let [low, high] = [0, chunk.count - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(chunk.get(middle))) low = middle + 1;
      else high = middle;
    }
    return this.#starts[at]! + low;
  }

  /** Returns the index of the record at a position of a sorted list, or −1. */
  indexOf(position: MainAndSub): number {
    const index = this.partitionPoint((record) => comparePositions(record, position) < 0);
    return index < this.length && comparePositions(this.get(index)!, position) === 0 ? index : -1;
  }

  filter(isKept: (record: FoundRecord, index: number) => boolean): RecordList {
    const result = new RecordList();
    for (const [at, chunk] of this.#chunks.entries()) {
      const kept: FoundRecord[] = [];
      for (let i = 0; i < chunk.count; i++) {
        const record = chunk.get(i);
        if (isKept(record, this.#starts[at]! + i)) kept.push(record);
      }
      if (kept.length === chunk.count) result.#append(chunk);
      else for (const record of kept) result.push(record);
    }
    return result;
  }

  /**
   * Returns this sorted list together with `added`, which may have any order. `choose` receives the copies of a position
   * that occurs more than once, in the order in which they were found, and returns the record to keep.
   */
  mergedWith(added: RecordList, choose: (copies: FoundRecord[]) => FoundRecord): RecordList {
    const order = added.#sortedIndexes();
    if (!order && this.length === 0) return added;
    const addedAt = (i: number): FoundRecord | undefined => added.get(order ? (order[i] ?? -1) : i);
    const result = new RecordList();
    let [taken, next] = [0, addedAt(0)];
    const pushWithCopies = (first: FoundRecord): void => {
      let copies: FoundRecord[] | undefined;
      for (; next && comparePositions(next, first) === 0; next = addedAt(++taken))
        (copies ??= [first]).push(next);
      result.push(copies ? choose(copies) : first);
    };
    const pushAddedBefore = (end: MainAndSub | undefined): void => {
      const isBefore = (record: FoundRecord): boolean => !end || comparePositions(record, end) < 0;
      while (next && isBefore(next)) {
        const first = next;
        next = addedAt(++taken);
        pushWithCopies(first);
      }
    };
    for (const chunk of this.#chunks) {
      const isUntouched = !next || comparePositions(chunk.get(chunk.count - 1), next) < 0;
      if (isUntouched) result.#append(chunk);
      for (const record of isUntouched ? [] : chunk.records()) {
        pushAddedBefore(record);
        pushWithCopies(record);
      }
    }
    pushAddedBefore(undefined);
    return result;
  }

  /** Returns the indexes in the order of the positions, or undefined if these ascend already. */
  #sortedIndexes(): Uint32Array | undefined {
    let ascendingCount = 1;
    while (
      ascendingCount < this.length &&
      comparePositions(this.get(ascendingCount - 1)!, this.get(ascendingCount)!) < 0
    )
      ascendingCount++;
    if (ascendingCount >= this.length) return undefined;
    const mains = Float64Array.from({ length: this.length }, (_, i) => this.get(i)!.main);
    const subs = Uint32Array.from({ length: this.length }, (_, i) => this.get(i)!.sub);
    return subs.map((_, i) => i).sort((a, b) => mains[a]! - mains[b]! || subs[a]! - subs[b]! || a - b);
  }
}
