/**
 * A cache of recently read records, by key id. An entry is valid only for the revision at which it was read. The cache
 * has a young and an old generation. When the young generation is full, it becomes the old one, and the previous old
 * generation is dropped.
 */

/** The fields of a live key that the index holds. */
export interface Head {
  /** The key, as a `latin1` string. */
  key: string;
  createRevision: number;
  modRevision: number;
  version: number;
  /** 0 if the key has no lease. */
  lease: bigint;
}

export interface Stored extends Head {
  /** An encoded mvccpb.KeyValue, which must not be modified. */
  bytes: Uint8Array;
}

/** Overhead of an entry, in addition to its record. */
const ENTRY_SIZE = 256;

interface Entry {
  sub: number;
  stored: Stored;
}

export class StoredCache {
  readonly #generationBytes: number;
  #young = new Map<number, Entry>();
  #old = new Map<number, Entry>();
  #youngBytes = 0;

  constructor(sizeBytes: number) {
    this.#generationBytes = sizeBytes / 2;
  }

  /** Returns the cached record of key `id` at a revision, if any. */
  get(id: number, main: number, sub: number): Stored | undefined {
    const young = this.#young.get(id);
    const entry = young ?? this.#old.get(id);
    if (!entry || entry.stored.modRevision !== main || entry.sub !== sub) return undefined;
    if (!young) this.#add(id, entry);
    return entry.stored;
  }

  set(id: number, sub: number, stored: Stored): void {
    this.#add(id, { sub, stored });
  }

  #add(id: number, entry: Entry): void {
    const size = entry.stored.bytes.length + ENTRY_SIZE;
    if (size > this.#generationBytes) return;
    if (this.#youngBytes + size > this.#generationBytes) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#youngBytes = 0;
    }
    this.#young.set(id, entry);
    this.#youngBytes += size;
  }
}
