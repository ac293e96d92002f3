/** The changes of one revision: writes their records, and describes them for watchers. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Backend } from '../backend/backend.ts';
import type { KeyIndex } from './key-index.ts';
import { encodeKeyValue, leaseWords } from './key-value.ts';
import { encodeRevision, RecordView } from './record.ts';

/** A key or key range. An undefined `end` means one key; an empty `end` means all keys from `key` on. */
export interface KeyRange {
  key: Uint8Array;
  end: Uint8Array | undefined;
}

/** Operation counters since the store was opened. */
export class KeyTally {
  ranges = 0;
  puts = 0;
  /** Number of delete operations, regardless of how many keys they removed. */
  deletes = 0;
  /** Number of changes with more than one operation. */
  txns = 0;
  /** Total size of the keys and values that were put. */
  putBytes = 0;
}

/** One change within a revision, as watchers receive it. */
export interface Change {
  /** The key, as a `latin1` string. */
  key: string;
  /** Sub revision, starting at 0. */
  sub: number;
  isDelete: boolean;
  /** Whether the key did not exist before. */
  isCreate: boolean;
  /** An encoded KeyValue: the record that was put, or `{key, modRevision}` of a deletion. */
  bytes: Uint8Array;
  /** Returns the key's previous record, if any. Must be called before the next compaction. */
  previous(): Uint8Array | undefined;
}

const NOTHING = new Uint8Array();

/** The part of the store that a change needs. */
export interface ChangedStore {
  backend: Backend;
  keys: KeyIndex;
  onLease: (key: string, from: bigint, to: bigint) => void;
  /** Returns the ids of live keys in byte order. */
  ids(range: KeyRange): number[];
  /** Whether a listener needs the changes. */
  hasListener: boolean;
  tally: KeyTally;
}

export class KeyChange {
  /** Number of changes, which is also the next sub revision. */
  count = 0;
  /** Changes for the listener; empty if there is none. */
  readonly changes: Change[] = [];
  readonly #store: ChangedStore;
  readonly #main: number;
  readonly #record = new RecordView();

  constructor(store: ChangedStore, main: number) {
    this.#store = store;
    this.#main = main;
  }

  /** Revision of the store after the changes so far. */
  get revision(): number {
    return this.count > 0 ? this.#main : this.#main - 1;
  }

  put(key: Uint8Array, value: Uint8Array, lease: bigint): void {
    const { keys, backend, tally } = this.#store;
    tally.puts++;
    tally.putBytes += key.length + value.length;
    const id = keys.find(key);
    const isLive = id !== -1 && keys.isLive(id);
    const record = this.#next(false);
    record.createRevision = isLive ? keys.createRevisionOf(id) : this.#main;
    record.version = isLive ? keys.versionOf(id) + 1 : 1;
    const words = leaseWords(lease);
    record.leaseLow = words.leaseLow;
    record.leaseHigh = words.leaseHigh;
    const leaseBefore = isLive ? keys.leaseOf(id) : 0n;
    const { createRevision, version } = record;
    const bytes = encodeKeyValue({ key, createRevision, modRevision: this.#main, version, value, ...words });
    if (this.#store.hasListener) this.#notice(latin1(key), isLive ? id : -1, bytes);
    backend.put('key', encodeRevision(this.#main, record.sub), bytes);
    if (id === -1) keys.add(record, key);
    else keys.append(record, id);
    if (leaseBefore !== lease) this.#store.onLease(latin1(key), leaseBefore, lease);
  }

  /** Returns the number of deleted keys. */
  delete(range: KeyRange): number {
    this.#store.tally.deletes++;
    const ids = this.#store.ids(range);
    for (const id of ids) this.#delete(id);
    return ids.length;
  }

  #delete(id: number): void {
    const { keys, backend } = this.#store;
    const key = keys.keyOf(id);
    const lease = keys.leaseOf(id);
    const record = this.#next(true);
    record.createRevision = record.version = record.leaseLow = record.leaseHigh = 0;
    const parts = {
      key,
      createRevision: 0,
      modRevision: 0,
      version: 0,
      value: NOTHING,
      leaseLow: 0,
      leaseHigh: 0,
    };
    if (this.#store.hasListener)
      this.#notice(latin1(key), id, encodeKeyValue({ ...parts, modRevision: this.#main }));
    backend.put('key', encodeRevision(this.#main, record.sub, true), encodeKeyValue(parts));
    keys.append(record, id);
    if (lease !== 0n) this.#store.onLease(latin1(key), lease, 0n);
  }

  #next(isTombstone: boolean): RecordView {
    const record = this.#record;
    record.main = this.#main;
    record.sub = this.count++;
    record.isTombstone = isTombstone;
    return record;
  }

  /** Records a change for the listener. `id` is the key's id, or −1 if the key did not exist. */
  #notice(key: string, id: number, bytes: Uint8Array): void {
    const { keys, backend } = this.#store;
    const { sub, isTombstone: isDelete } = this.#record;
    const before = id !== -1 && keys.seek(id) ? encodeRevision(keys.main, keys.sub) : undefined;
    this.changes.push({
      key,
      sub,
      isDelete,
      isCreate: before === undefined,
      bytes,
      previous: () => before && backend.get('key', before),
    });
  }
}
