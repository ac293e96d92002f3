/**
 * Dispatches changes to watchers.
 *
 * A synced watcher has received all past events, and receives each change as it happens. A watcher that starts in the
 * past, or whose subscriber was full, is unsynced. Unsynced watchers read the missed events from the backend in shared
 * rounds until they have caught up. Each watcher receives every event once and in order. No events are buffered for it;
 * only its next revision is stored.
 */
import type { BackendView } from '../../store/backend/backend.ts';
import type { Change } from '../../store/mvcc/key-change.ts';
import { CatchUpRound, type WatchListener } from './catch-up.ts';
import { EventBatches, variantOf, type Wants } from './event-batch.ts';
import { type WatchedKeys, WatchEvent } from './events.ts';
import { type WatcherGroup, WatcherIndex, type WatchRange } from './watcher-index.ts';

export interface WatchOptions extends Wants {
  range: WatchRange;
  /** First revision to deliver, which may be in the future. Defaults to the next revision. */
  startRevision?: number | undefined;
}

export class Watcher {
  readonly subscriber: Subscriber;
  readonly range: WatchRange;
  readonly variant: number;
  readonly startRevision: number;
  readonly listener: WatchListener;
  state: 'synced' | 'unsynced' | 'closed';
  /**
   * For an unsynced watcher, the first revision that has not been delivered. For a synced watcher, the lowest revision
   * that it wants.
   */
  nextRevision: number;

  constructor(
    subscriber: Subscriber,
    { range, startRevision = 0, ...wants }: WatchOptions,
    listener: WatchListener,
    revision: number,
  ) {
    this.subscriber = subscriber;
    this.range = range;
    this.variant = variantOf(wants);
    this.startRevision = startRevision;
    this.listener = listener;
    this.state = startRevision > 0 && startRevision <= revision ? 'unsynced' : 'synced';
    this.nextRevision = Math.max(startRevision, this.state === 'synced' ? revision + 1 : 0);
  }

  close(): void {
    this.subscriber.remove(this);
  }
}

export interface HubOptions {
  /** Schedules a catch-up step after other pending work. */
  nextTurn?: (run: () => void) => void;
}

export class WatchHub {
  readonly #keys: WatchedKeys;
  readonly #backend: BackendView;
  readonly #nextTurn: (run: () => void) => void;
  readonly #synced = new WatcherIndex<Watcher>();
  readonly #unsynced = new Set<Watcher>();
  #isScheduled = false;
  #round: CatchUpRound<Watcher> | undefined;
  /**
   * Revision from which the next catch-up round continues. If no watcher needs this revision or a later one, the round
   * starts from the lowest revision that is needed.
   */
  #position = 0;

  constructor(keys: WatchedKeys, backend: BackendView, options: HubOptions = {}) {
    this.#keys = keys;
    this.#backend = backend;
    this.#nextTurn = options.nextTurn ?? setImmediate;
  }

  /** Last revision of the store. */
  get revision(): number {
    return this.#keys.revision;
  }

  get watcherCount(): number {
    return this.#synced.size + this.#unsynced.size;
  }

  get unsyncedCount(): number {
    return this.#unsynced.size;
  }

  /** Creates a subscriber, which receives events for any number of watchers at its own pace. */
  subscribe(): Subscriber {
    return new Subscriber(this);
  }

  /** Delivers the changes of a revision. Must be called for each revision before the next one is created. */
  notify(revision: number, changes: readonly Change[]): void {
    if (this.#synced.size === 0) return;
    try {
      this.#notify(revision, changes);
    } catch (error) {
      // Fail all synced watchers, because any of them may have missed events. The error is not rethrown, because the
      // change has already been applied.
      const groups = [...this.#synced.groups()];
      for (const { members } of groups) fail([...members], error);
    }
  }

  #notify(revision: number, changes: readonly Change[]): void {
    const concerned = new Map<WatcherGroup<Watcher>, WatchEvent[]>();
    for (const change of changes) {
      let event: WatchEvent | undefined;
      this.#synced.find(change.key, (group) => {
        event ??= new WatchEvent(revision, change, this.#keys);
        const events = concerned.get(group);
        if (events) events.push(event);
        else concerned.set(group, [event]);
      });
    }
    for (const [group, events] of concerned) {
      try {
        this.#notice(group, new EventBatches(events, revision), revision);
      } catch (error) {
        // If the previous value cannot be read, only the watchers fail. The write that caused the event must still
        // succeed.
        fail(group.members, error);
      }
    }
  }

  #notice(group: WatcherGroup<Watcher>, batches: EventBatches, revision: number): void {
    for (const watcher of group.members) {
      if (watcher.nextRevision > revision) continue;
      const batch = batches.of(watcher.variant, revision);
      if (!batch) continue;
      const { subscriber } = watcher;
      if (subscriber.isFull) this.#fallBehind(watcher, revision);
      else if (!watcher.listener.events(batch)) subscriber.isFull = true;
    }
  }

  #fallBehind(watcher: Watcher, revision: number): void {
    this.#synced.delete(watcher);
    watcher.nextRevision = revision;
    watcher.state = 'unsynced';
    this.#unsynced.add(watcher);
  }

  add(watcher: Watcher): void {
    if (watcher.state === 'synced') this.#synced.add(watcher);
    else {
      this.#unsynced.add(watcher);
      this.catchUp();
    }
  }

  /** Removes a watcher. Returns false if it was already closed. */
  remove(watcher: Watcher): boolean {
    if (watcher.state === 'closed') return false;
    if (watcher.state === 'synced') this.#synced.delete(watcher);
    else this.#unsynced.delete(watcher);
    watcher.state = 'closed';
    return true;
  }

  /** Schedules a catch-up step if there are unsynced watchers. */
  catchUp(): void {
    if (this.#isScheduled || this.#unsynced.size === 0) return;
    this.#isScheduled = true;
    this.#nextTurn(() => {
      this.#isScheduled = false;
      this.#step();
    });
  }

  #step(): void {
    try {
      this.#round ??= this.#nextRound();
      if (!this.#round) return;
      if (this.#round.deliver((watcher) => this.#caughtUp(watcher))) this.#round = undefined;
    } catch (error) {
      this.#round = undefined;
      fail(
        [...this.#unsynced].filter(({ subscriber }) => !subscriber.isFull),
        error,
      );
    }
    this.catchUp();
  }

  /** Reads the next catch-up round. Returns undefined if no unsynced watcher is ready to receive events. */
  #nextRound(): CatchUpRound<Watcher> | undefined {
    const ready = [...this.#unsynced].filter((watcher) => this.#isReady(watcher));
    if (ready.length === 0) return undefined;
    // Rounds sweep from old to new revisions and wrap around, so new watchers cannot starve the others.
    let from = lowest(ready.filter(({ nextRevision }) => nextRevision >= this.#position));
    if (from === Infinity) from = lowest(ready);
    const round = CatchUpRound.read(this.#backend, this.#keys, { ready, from });
    this.#position = round.nextRevision;
    return round;
  }

  #isReady(watcher: Watcher): boolean {
    if (watcher.subscriber.isFull) return false;
    const { compactRevision } = this.#keys;
    if (watcher.nextRevision >= compactRevision) return true;
    watcher.close();
    watcher.listener.compacted(compactRevision);
    return false;
  }

  #caughtUp(watcher: Watcher): void {
    if (watcher.nextRevision <= this.#keys.revision) return;
    this.#unsynced.delete(watcher);
    watcher.state = 'synced';
    this.#synced.add(watcher);
  }
}

function fail(watchers: Iterable<Watcher>, error: unknown): void {
  for (const watcher of watchers) {
    watcher.close();
    watcher.listener.failed(error);
  }
}

function lowest(watchers: readonly Watcher[]): number {
  return watchers.reduce((least, { nextRevision }) => Math.min(least, nextRevision), Infinity);
}

/** Watchers that share one stream to their client. */
export class Subscriber {
  /** Whether delivery is paused. */
  isFull = false;
  readonly #hub: WatchHub;
  readonly #watchers = new Set<Watcher>();

  constructor(hub: WatchHub) {
    this.#hub = hub;
  }

  watch(options: WatchOptions, listener: WatchListener): Watcher {
    const watcher = new Watcher(this, options, listener, this.#hub.revision);
    this.#watchers.add(watcher);
    this.#hub.add(watcher);
    return watcher;
  }

  remove(watcher: Watcher): void {
    if (this.#hub.remove(watcher)) this.#watchers.delete(watcher);
  }

  /** Resumes delivery. */
  resume(): void {
    this.isFull = false;
    this.#hub.catchUp();
  }

  /** Returns whether there are watchers and all of them are up to date. */
  isCurrent(): boolean {
    if (this.#watchers.size === 0) return false;
    for (const watcher of this.#watchers) if (!this.isWatcherCurrent(watcher)) return false;
    return true;
  }

  isWatcherCurrent({ state, startRevision }: Watcher): boolean {
    return state === 'synced' && startRevision <= this.#hub.revision;
  }

  close(): void {
    for (const watcher of this.#watchers) this.remove(watcher);
  }
}
