/** The events of one response, encoded once for all watchers with the same range and options. */
import type { WatchEvent } from './events.ts';

/** Event filters of a watcher, and whether it wants previous values. */
export interface Wants {
  noPut?: boolean;
  noDelete?: boolean;
  previous?: boolean;
}

export interface EventBatch {
  /** Revision for the response header. */
  readonly revision: number;
  /** Encoded mvccpb.Event messages. */
  readonly events: readonly Uint8Array[];
  /** Total size of the events. */
  readonly sizeBytes: number;
  /** Cached prefix of the encoded response. */
  head: Uint8Array | undefined;
  /** Encoded responses by watch id, for small ids. Streams that use the same id send the same bytes. */
  readonly sent: Uint8Array[];
}

const NO_PUT = 1;
const NO_DELETE = 2;
const PREVIOUS = 4;
const VARIANTS = 8;

/** Encodes the options as a number below 8. */
export function variantOf({ noPut, noDelete, previous }: Wants): number {
  return (noPut ? NO_PUT : 0) | (noDelete ? NO_DELETE : 0) | (previous ? PREVIOUS : 0);
}

export class EventBatches {
  readonly #events: readonly WatchEvent[];
  readonly #revision: number;
  readonly #made = new Map<number, EventBatch | undefined>();

  /** `events` must be in revision order. `revision` is the revision to put into the response header. */
  constructor(events: readonly WatchEvent[], revision: number) {
    this.#events = events;
    this.#revision = revision;
  }

  /** Returns the batch of events from revision `from` on, or undefined if the variant filters out all of them. */
  of(variant: number, from: number): EventBatch | undefined {
    const start = this.#startOf(from);
    const id = start * VARIANTS + variant;
    const known = this.#made.get(id);
    if (known || this.#made.has(id)) return known;
    const made = this.#make(variant, start);
    this.#made.set(id, made);
    return made;
  }

  #startOf(revision: number): number {
    let low = 0;
    for (let high = this.#events.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#events[middle]!.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #make(variant: number, start: number): EventBatch | undefined {
    const events: Uint8Array[] = [];
    let sizeBytes = 0;
    for (let i = start; i < this.#events.length; i++) {
      const event = this.#events[i]!;
      if (variant & (event.isDelete ? NO_DELETE : NO_PUT)) continue;
      const bytes = event.encoded((variant & PREVIOUS) !== 0);
      events.push(bytes);
      sizeBytes += bytes.length;
    }
    if (events.length === 0) return undefined;
    return { revision: this.#revision, events, sizeBytes, head: undefined, sent: [] };
  }
}
