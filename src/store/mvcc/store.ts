/**
 * The multi-version key store on top of any backend: reads at a revision, changes and compaction. Permissions are not
 * checked here. Source: etcd v3.6 server/storage/mvcc.
 */
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { Meter, Steps } from '../../base/work/steps.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import type { RangeRequest } from '../../format/proto/rpcpb.ts';
import type { Backend, ScanRange } from '../backend/backend.ts';
import { Compaction } from './compaction.ts';
import { type IndexedRecords, indexNothing, indexRecords } from './index-records.ts';
import { type Change, type ChangedStore, KeyChange, type KeyRange, KeyTally } from './key-change.ts';
import type { KeyIndex } from './key-index.ts';
import { viewKeyValue } from './key-value.ts';
import { decodeMark, encodeMark, FINISHED_KEY, SCHEDULED_KEY } from './marks.ts';
import { joinLease, encodeRevision } from './record.ts';
import { type Head, type Stored, StoredCache } from './stored-cache.ts';

export type { Change };

/** Converts a request's `range_end`, in which a single zero byte means no upper bound. */
export function rangeOf(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  if (rangeEnd.length === 0) return { key, end: undefined };
  return { key, end: rangeEnd.length === 1 && rangeEnd[0] === 0 ? new Uint8Array() : rangeEnd };
}

/** Converts a request's range to scan bounds. The range of a single key ends at its successor. */
export function scanOf({ key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): ScanRange {
  const { end } = rangeOf(key, rangeEnd);
  if (end === undefined) return { from: key, to: Buffer.concat([key, FIRST_KEY]) };
  return { from: key, to: endOf(end) };
}

export interface ReadOptions {
  /** Revision to read at. Defaults to the newest state, including a change in progress. */
  revision?: number | undefined;
  /** Maximum number of keys to return. */
  limit?: number | undefined;
}

export interface LiveCounts {
  keyCount: number;
  leasedKeyCount: number;
}

/** The revisions that can be read. */
export interface HeldRevisions {
  readonly revision: number;
  readonly compactRevision: number;
}

/** Throws `mvcc.compacted` or `mvcc.future` unless `revision` can be read. */
export function assertAmong(
  held: HeldRevisions,
  revision: number,
  isCompacted = revision < held.compactRevision,
): void {
  if (isCompacted) throw new ToolError('mvcc.compacted', 'mvcc: required revision has been compacted');
  if (revision > held.revision)
    throw new ToolError('mvcc.future', 'mvcc: required revision is a future revision');
}

/** Options of a read in steps. A read that can pause must name a revision, and must run within `pinned`. */
export interface StepOptions {
  /** Revision to read at, which the caller has checked. Defaults to the newest state. */
  revision: number | undefined;
  meter: Meter;
}

const CACHE_SIZE = 4 << 20;
/** Number of records after which a walk bypasses the cache, which it would only displace. */
const CACHED_COUNT = 128;
/** Cost of finding a key in the index and of looking up its record, as a number of bytes that take as long. */
const KEY_COST = 32;
const RECORD_COST = 512;

/** The smallest valid key. The record of `--bump-revision` has the empty key. */
const FIRST_KEY = Uint8Array.of(0);
const firstOf = (key: Uint8Array): Uint8Array => (key.length === 0 ? FIRST_KEY : key);
const endOf = (end: Uint8Array): Uint8Array | undefined => (end.length === 0 ? undefined : end);

export class MvccStore {
  /** Main revision of the last change. */
  revision: number;
  /** Reads below this revision are rejected; −1 if the store was never compacted. */
  compactRevision: number;
  readonly tally = new KeyTally();
  /** Called when the lease of a key changes; 0 means no lease. */
  onLease: ChangedStore['onLease'] = () => {};
  /** Called with the changes of each new revision, in order. */
  onRevision: ((revision: number, changes: readonly Change[]) => void) | undefined;
  readonly #backend: Backend;
  readonly #keys: KeyIndex;
  readonly #cache = new StoredCache(CACHE_SIZE);
  /** Whether a change is in progress. The index may then be ahead of `revision`. */
  #isChanging = false;
  /** The most recently started compaction. */
  #compaction: Compaction | undefined;
  /** Reads in progress, each with the callbacks of the compactions that wait for it. */
  readonly #reads = new Set<Array<() => void>>();

  /** Creates a store without records. Use {@link open} to load existing ones. */
  constructor(backend: Backend, read: IndexedRecords = indexNothing()) {
    this.#backend = backend;
    this.#keys = read.keys;
    const scheduled = this.#mark(SCHEDULED_KEY) ?? -1;
    const finished = this.#mark(FINISHED_KEY) ?? -1;
    this.compactRevision = Math.max(scheduled, finished);
    this.revision = Math.max(read.revision, this.compactRevision);
    if (scheduled > finished) this.#compaction = new Compaction(backend, this.#keys, scheduled, undefined);
  }

  /** Indexes all records. An unfinished compaction becomes {@link pending}. Throws `CorruptError`. */
  static async open(backend: Backend, pacer: Pacer): Promise<MvccStore> {
    return new MvccStore(backend, await indexRecords(backend, pacer));
  }

  #mark(key: string): number | undefined {
    const value = this.#backend.get('meta', Buffer.from(key));
    return value && decodeMark(value, key);
  }

  /** The unfinished compaction, if any. The caller that opens the store must finish it. */
  get pending(): Compaction | undefined {
    return this.#compaction?.isFinished ? undefined : this.#compaction;
  }

  /** Counts the live keys, without sorting them. */
  countLive(): LiveCounts {
    return {
      keyCount: this.#keys.liveCount,
      leasedKeyCount: Iterator.from(this.leased()).reduce((count) => count + 1, 0),
    };
  }

  /** Returns each live key that has a lease. */
  leased(): Iterable<[key: string, lease: bigint]> {
    return this.#keys.leased();
  }

  has(key: Uint8Array): boolean {
    return this.#ids({ key, end: undefined }).length > 0;
  }

  /** Returns the live keys in byte order, without reading their records. */
  heads(range: KeyRange): Head[] {
    return this.#ids(range).map((id) => this.#head(id));
  }

  /** Returns the `latin1` keys of the rows that hold the live keys. */
  rowKeys(range: KeyRange): string[] {
    const keys = this.#keys;
    return this.#ids(range).map((id) => {
      keys.seek(id);
      return latin1(encodeRevision(keys.main, keys.sub));
    });
  }

  /** Returns the keys that are live at a revision, in byte order. Throws `mvcc.compacted` or `mvcc.future`. */
  range(range: KeyRange, at: ReadOptions = {}): Stored[] {
    const past = this.#pastOf(at.revision);
    return this.#ids(range, past, at.limit).map((id) => this.#stored(id, past));
  }

  /** Returns the number of keys in {@link range}, ignoring the limit. */
  count(range: KeyRange, { revision }: ReadOptions = {}): number {
    const { key, end } = range;
    const past = this.#pastOf(revision);
    if (past === undefined && end !== undefined) return this.#keys.liveCountIn(firstOf(key), endOf(end));
    return this.#visit(range, past, () => {});
  }

  /**
   * Runs a read that may pause. The revisions that are held at its start stay readable until it ends, because a later
   * compaction removes nothing before that.
   */
  *pinned<T>(read: (held: HeldRevisions) => Steps<T>): Steps<T> {
    const waiters: Array<() => void> = [];
    this.#reads.add(waiters);
    try {
      return yield* read({ revision: this.revision, compactRevision: this.compactRevision });
    } finally {
      this.#reads.delete(waiters);
      for (const release of waiters) release();
    }
  }

  /** Passes the records of {@link range} to `take` until it returns false. Returns the number of calls. */
  *walk(range: KeyRange, options: StepOptions, take: (record: Uint8Array) => boolean): Steps<number> {
    this.tally.ranges++;
    return yield* this.#steps(range, options, (id, past, count) => {
      const record = count <= CACHED_COUNT ? this.#stored(id, past).bytes : this.#record('once');
      options.meter.spend(RECORD_COST + record.length);
      return take(record);
    });
  }

  /** Like {@link count}, in steps. Counting at the newest revision never pauses. */
  *countInSteps(range: KeyRange, options: StepOptions): Steps<number> {
    const { key, end } = range;
    if (end === undefined || this.#unlessNewest(options.revision) !== undefined)
      return yield* this.#steps(range, options, () => true);
    return this.#keys.liveCountIn(firstOf(key), endOf(end));
  }

  /** Like `#visit`, in steps. After a pause it continues by key, because the index may have changed. */
  *#steps(
    { key, end }: KeyRange,
    { revision, meter }: StepOptions,
    take: (id: number, past: number | undefined, count: number) => boolean,
  ): Steps<number> {
    const keys = this.#keys;
    let count = 0;
    let from: Uint8Array | undefined = key;
    while (from) {
      const past = this.#unlessNewest(revision);
      const rest: KeyRange = { key: from, end };
      from = undefined;
      this.#each(rest, (id) => {
        if (meter.isSpent) {
          from = keys.keyOf(id);
          return false;
        }
        meter.spend(KEY_COST);
        if (!keys.seek(id, past)) return true;
        return take(id, past, ++count);
      });
      if (from) yield;
    }
    return count;
  }

  #ids(range: KeyRange, past?: number, limit = Infinity): number[] {
    const ids: number[] = [];
    this.#visit(range, past, (id) => ids.push(id) < limit);
    return ids;
  }

  /**
   * Returns the revision to look up in the index, or undefined if the newest records can be used. Throws if `revision`
   * is compacted or in the future.
   */
  #pastOf(revision: number | undefined): number | undefined {
    if (revision !== undefined) this.assertHeld(revision);
    return this.#unlessNewest(revision);
  }

  #unlessNewest(revision: number | undefined): number | undefined {
    return revision === this.revision && !this.#isChanging ? undefined : revision;
  }

  /**
   * Calls `take` with the id of each key in the range that is live at revision `past`, until `take` returns false.
   * Returns the number of calls.
   */
  #visit(range: KeyRange, past: number | undefined, take: (id: number) => boolean | void): number {
    this.tally.ranges++;
    let count = 0;
    this.#each(range, (id) => {
      if (!this.#keys.seek(id, past)) return true;
      count++;
      return take(id) !== false;
    });
    return count;
  }

  /** Calls `take` with the id of each key in the range, live or deleted, until it returns false. */
  #each({ key, end }: KeyRange, take: (id: number) => boolean): void {
    if (end !== undefined) return this.#keys.visit(firstOf(key), endOf(end), take);
    const id = key.length === 0 ? -1 : this.#keys.find(key);
    if (id !== -1) take(id);
  }

  #head(id: number): Head {
    const keys = this.#keys;
    keys.seek(id);
    return {
      key: keys.nameOf(id),
      createRevision: keys.createRevisionOf(id),
      modRevision: keys.main,
      version: keys.versionOf(id),
      lease: keys.leaseOf(id),
    };
  }

  /** Reads the record that the index found last. */
  #record(reading?: 'once'): Uint8Array {
    const { main, sub } = this.#keys;
    const bytes = this.#backend.get('key', encodeRevision(main, sub), reading);
    if (!bytes) throw new CorruptError('mvcc.value', `the record of revision ${main}.${sub} is gone`);
    return bytes;
  }

  #stored(id: number, past: number | undefined): Stored {
    const keys = this.#keys;
    keys.seek(id, past);
    const { main, sub, isNewest } = keys;
    const known = isNewest ? this.#cache.get(id, main, sub) : undefined;
    if (known) return known;
    const bytes = this.#record();
    if (isNewest) {
      // Copies the bytes, because a cached view would retain its whole buffer.
      const stored = { ...this.#head(id), bytes: bytes.slice() };
      this.#cache.set(id, sub, stored);
      return stored;
    }
    const { createRevision, version, leaseLow, leaseHigh } = viewKeyValue(bytes);
    const lease = joinLease(leaseLow, leaseHigh);
    return { key: keys.nameOf(id), createRevision, modRevision: main, version, lease, bytes };
  }

  /** Sorts the keys now, instead of during the first range read. */
  sort(): void {
    this.#keys.sort();
  }

  /** Applies the changes of `run` as one revision. Creates no revision if there are none. */
  change(run: (change: KeyChange) => void): void {
    const change = new KeyChange(
      {
        backend: this.#backend,
        keys: this.#keys,
        onLease: this.onLease,
        ids: (range) => this.#ids(range),
        hasListener: this.onRevision !== undefined,
        tally: this.tally,
      },
      this.revision + 1,
    );
    this.#isChanging = true;
    run(change);
    this.#isChanging = false;
    if (change.count === 0) return;
    this.revision++;
    this.onRevision?.(this.revision, change.changes);
  }

  /** Starts a compaction, which keeps `revision` and later ones readable. Throws `mvcc.compacted` or `mvcc.future`. */
  compact(revision: number): Compaction {
    assertAmong(this, revision, revision <= this.compactRevision);
    this.#backend.put('meta', Buffer.from(SCHEDULED_KEY), encodeMark(revision));
    this.compactRevision = revision;
    this.#compaction = new Compaction(this.#backend, this.#keys, revision, this.pending);
    this.#compaction.reads = [...this.#reads].map(
      (waiters) => new Promise((resolve) => void waiters.push(resolve)),
    );
    return this.#compaction;
  }

  /** Throws unless a read at `revision` can be answered. */
  assertHeld(revision: number): void {
    assertAmong(this, revision);
  }
}
