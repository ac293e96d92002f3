/**
 * One catch-up round: reads the events of a range of revisions once, for all unsynced watchers that need them. The
 * amount sent per turn of the event loop is limited, so a round can take several turns.
 */
import type { BackendView } from '../../store/backend/backend.ts';
import { type EventBatch, EventBatches } from './event-batch.ts';
import { readEvents, type WatchedKeys, type WatchEvent } from './events.ts';
import { type WatcherGroup, WatcherIndex, type WatchRange } from './watcher-index.ts';

/** Receives the events of a watcher. It may close watchers, but must not throw. */
export interface WatchListener {
  /**
   * Receives a batch of events, and returns whether the subscriber can accept more. If it returns false, delivery
   * pauses until {@link Subscriber.resume} is called.
   */
  events(batch: EventBatch): boolean;
  /** Called if undelivered events were compacted. The watcher is closed. */
  compacted(compactRevision: number): void;
  /** Called if the history could not be read. The watcher is closed. */
  failed(error: unknown): void;
}

/** The part of a watcher that a round reads and advances. */
interface LaggingWatcher {
  readonly subscriber: { isFull: boolean };
  readonly range: WatchRange;
  readonly variant: number;
  readonly listener: WatchListener;
  readonly state: 'synced' | 'unsynced' | 'closed';
  nextRevision: number;
}

/** Maximum number of revisions in one response, as in etcd v3.6. */
const REVISIONS_MAX = 1000;
const WANTED_BYTES_MAX = 256 << 10;
const READ_BYTES_MAX = 4 << 20;
/**
 * Maximum number of bytes sent in one turn of the event loop. Each response counts as the size of its events plus
 * `RESPONSE_COST`.
 */
const TURN_BYTES_MAX = 4 << 20;
const RESPONSE_COST = 256;

interface Unsynced<W> {
  /** Watchers that currently accept events. */
  ready: readonly W[];
  /** First revision to read. It must not be compacted. */
  from: number;
}

export class CatchUpRound<W extends LaggingWatcher> {
  /** First revision after this round. */
  readonly nextRevision: number;
  readonly #waiting: Iterator<[watcher: W, batches: EventBatches]>;

  private constructor(nextRevision: number, waiting: Iterable<[watcher: W, batches: EventBatches]>) {
    this.nextRevision = nextRevision;
    this.#waiting = waiting[Symbol.iterator]();
  }

  /** Reads a round for the watchers whose next revision is `from` or later. Throws `CorruptError`. */
  static read<W extends LaggingWatcher>(
    backend: BackendView,
    keys: WatchedKeys,
    { ready, from }: Unsynced<W>,
  ): CatchUpRound<W> {
    const index = new WatcherIndex<W>();
    for (const watcher of ready) {
      const { nextRevision } = watcher;
      if (nextRevision >= from && nextRevision < from + REVISIONS_MAX) index.add(watcher);
    }
    const past = readEvents(backend, keys, {
      from,
      revisionsMax: REVISIONS_MAX,
      wantedBytesMax: WANTED_BYTES_MAX,
      readBytesMax: READ_BYTES_MAX,
      isWanted: (key) => index.has(key),
    });
    const wanted = new Map<WatcherGroup<W>, WatchEvent[]>();
    for (const group of index.groups()) wanted.set(group, []);
    for (const { key, event } of past.events) index.find(key, (group) => wanted.get(group)!.push(event));
    return new CatchUpRound(past.nextRevision, eachWith(wanted, keys.revision));
  }

  /**
   * Delivers events for one turn of the event loop, and calls `passed` for each watcher that was advanced to the end of
   * the round. Returns whether the round is complete.
   */
  deliver(passed: (watcher: W) => void): boolean {
    for (let cost = 0; cost < TURN_BYTES_MAX; cost += RESPONSE_COST) {
      const next = this.#waiting.next();
      if (next.done) return true;
      const [watcher, batches] = next.value;
      const { subscriber, state, nextRevision } = watcher;
      if (state !== 'unsynced' || subscriber.isFull || nextRevision >= this.nextRevision) continue;
      const batch = batches.of(watcher.variant, nextRevision);
      watcher.nextRevision = this.nextRevision;
      if (batch) {
        cost += batch.sizeBytes;
        if (!watcher.listener.events(batch)) subscriber.isFull = true;
      }
      // The listener may have closed the watcher.
      if (watcher.state === 'unsynced') passed(watcher);
    }
    return false;
  }
}

function* eachWith<W extends LaggingWatcher>(
  wanted: ReadonlyMap<WatcherGroup<W>, readonly WatchEvent[]>,
  revision: number,
): Generator<[watcher: W, batches: EventBatches], void> {
  for (const [group, events] of wanted) {
    const batches = new EventBatches(events, revision);
    for (const watcher of group.members) yield [watcher, batches];
  }
}
