/** Sorts keys in a custom order. Entries are spilled to a temporary file, so memory use is two numbers per key. */
import { deserialize, serialize } from 'node:v8';
import type { Disk } from '../../base/fs/disk.ts';
import { ScratchFile } from '../../base/fs/scratch-file.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';

/** Size of the write buffer in bytes. */
const CHUNK_SIZE = 1 << 20;

export interface Order {
  /** Returns the sort key. Lower values come first. */
  rank: (entry: KeyEntry) => number;
  /** Breaks ties between equal ranks. Returns a negative number, zero or a positive number. */
  compare?: (a: KeyEntry, b: KeyEntry) => number;
  isDescending: boolean;
}

export class OrderedKeys {
  readonly #order: Order;
  readonly #file: ScratchFile;
  readonly #ranks: number[] = [];
  /** End offset of each entry in the file. */
  readonly #ends: number[] = [];
  #waiting: Uint8Array[] = [];
  #waitingSize = 0;

  constructor(disk: Disk, order: Order) {
    this.#order = order;
    this.#file = new ScratchFile(disk);
  }

  add(entry: KeyEntry): void {
    const bytes = serialize(entry);
    this.#ranks.push(this.#order.rank(entry));
    this.#waiting.push(bytes);
    this.#waitingSize += bytes.length;
    this.#ends.push(this.#file.size + this.#waitingSize);
    if (this.#waitingSize >= CHUNK_SIZE) this.#flush();
  }

  #flush(): void {
    this.#file.append(Buffer.concat(this.#waiting));
    this.#waiting = [];
    this.#waitingSize = 0;
  }

  /** Yields the entries in sorted order. Equal entries keep their insertion order, even in a descending sort. */
  *entries(): Generator<KeyEntry, void> {
    this.#flush();
    const { compare, isDescending } = this.#order;
    const ranks = this.#ranks;
    const sign = isDescending ? -1 : 1;
    const ids = new Uint32Array(ranks.length).map((_, id) => id);
    ids.sort((a, b) => {
      const difference = ranks[a]! - ranks[b]! || (compare ? compare(this.#at(a), this.#at(b)) : 0);
      return sign * difference || a - b;
    });
    for (const id of ids) yield this.#at(id);
  }

  #at(id: number): KeyEntry {
    const start = id === 0 ? 0 : this.#ends[id - 1]!;
    const bytes = new Uint8Array(this.#ends[id]! - start);
    this.#file.readInto(start, bytes);
    return deserialize(bytes) as KeyEntry;
  }

  close(): void {
    this.#file.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
