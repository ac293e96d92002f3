/** A map whose keys come from the data. It counts their bytes, because a key of etcd can have a megabyte. */

/** The size that an entry counts for at least. */
const ENTRY_BYTES_MIN = 256;

/** Returns a copy. A part of a string would keep the whole string in memory. */
const detached = (text: string): string => ` ${text}`.slice(1);

export class NameMap<T> {
  readonly #items = new Map<string, T>();
  #sizeBytes = 0;

  /** The number of entries, in which one with a long name counts as several. */
  get weight(): number {
    return this.#sizeBytes / ENTRY_BYTES_MIN;
  }

  get(name: string): T | undefined {
    return this.#items.get(name);
  }

  /** Adds a new name. `create` receives the stored copy of it. */
  add(name: string, create: (stored: string) => T): T {
    const stored = detached(name);
    const item = create(stored);
    this.#items.set(stored, item);
    this.#sizeBytes += Math.max(name.length, ENTRY_BYTES_MIN);
    return item;
  }

  values(): T[] {
    return [...this.#items.values()];
  }

  clear(): void {
    this.#items.clear();
    this.#sizeBytes = 0;
  }
}
