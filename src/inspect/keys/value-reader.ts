/**
 * Reads values through one reusable buffer. Values that are adjacent in the file are fetched in a single read. This
 * case is common, because keys are often written in sorted order.
 */
import type { State } from '../../state/state.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { PART_SIZE, type ShownKey } from './shown-key.ts';

const WINDOW_SIZE = 64 << 10;
/**
 * Maximum distance in bytes at which two values count as adjacent. It leaves room for the end of one record and the
 * start of the next, which lie between the values.
 */
const GAP_MAX = 512;

export class ValueReader {
  readonly #state: State;
  readonly #window = new Uint8Array(WINDOW_SIZE);
  /** Start and end offset of the part of the file that `#window` holds. */
  #start = 0;
  #end = 0;
  /** End offset of the last value read. */
  #last = 0;

  constructor(state: State) {
    this.#state = state;
  }

  /** Returns the key with its value, which is valid until the next value is read. */
  show(entry: KeyEntry): ShownKey {
    const { key, createRevision, modRevision, version, lease, valueSize } = entry;
    return { key, createRevision, modRevision, version, lease, valueSize, value: this.parts(entry) };
  }

  /** Returns the value in parts of {@link PART_SIZE} bytes. Each part is valid until the next part or value is read. */
  parts(entry: KeyEntry): Iterable<Uint8Array> {
    const { valueAt, valueSize } = entry;
    if (valueSize === 0) return [];
    if (valueAt < 0 || valueSize > PART_SIZE) return this.#state.valueParts(entry, PART_SIZE);
    const end = valueAt + valueSize;
    if (valueAt < this.#start || end > this.#end) this.#load(valueAt, end);
    this.#last = end;
    const value = this.#window.subarray(valueAt - this.#start, end - this.#start);
    this.#state.shown.see(entry, value);
    return [value];
  }

  #load(start: number, end: number): void {
    const { source } = this.#state.database;
    const isNeighbour = start >= this.#last && start - this.#last <= GAP_MAX;
    this.#start = start;
    this.#end = isNeighbour ? Math.min(start + WINDOW_SIZE, source.size) : end;
    source.readInto(start, this.#window.subarray(0, this.#end - start));
  }
}
