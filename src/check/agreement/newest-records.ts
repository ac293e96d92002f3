/**
 * A backend for a replay whose result is compared with a database. It keeps only the newest record of each key, and reads
 * that from the database if it is the same there. Memory thus grows with the live keys, not with the WAL.
 */
import { compareBytes, fromLatin1, latin1 } from '../../base/bytes/order.ts';
import type { Backend, BackendView, Pair, ScanRange } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { RecordView } from '../../store/mvcc/record.ts';

const NO_RECORD = new Uint8Array();

export class NewestRecords implements Backend {
  /** The row key of each live key's record. Both are `latin1`. */
  readonly rowKeys = new Map<string, string>();
  /** The newest records that the database lacks, by `latin1` row key. */
  readonly #unstored = new Map<string, Uint8Array>();
  /** The other buckets, and the records that `findRecreatedKeys` looks for. */
  readonly #rows: Overlay;
  readonly #database: BackendView;
  readonly #record = new RecordView();
  /** The tombstones of the current revision, by `latin1` key. */
  readonly #tombstones = new Map<string, Pair>();

  /** `base` is the state before the replay. It must have no records. */
  constructor(base: BackendView, database: BackendView) {
    this.#rows = new Overlay(base);
    this.#database = database;
  }

  /** Returns whether the database has the same record as the replay under one of the `rowKeys`. */
  isStored(rowKey: string): boolean {
    return !this.#unstored.has(rowKey);
  }

  /** An older record may read as empty. Only the response to a read would show that. */
  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    if (bucket !== 'key') return this.#rows.get(bucket, key);
    return this.#unstored.get(latin1(key)) ?? this.#database.get(bucket, key) ?? NO_RECORD;
  }

  put(bucket: string, key: Uint8Array, value: Uint8Array): void {
    if (bucket !== 'key') return this.#rows.put(bucket, key, value);
    const record = this.#record;
    record.decodeRevision(key, 0, key.length);
    record.decodeValue(value, 0, value.length);
    const name = latin1(value.subarray(record.keyStart, record.keyEnd));
    this.#unstored.delete(this.rowKeys.get(name) ?? '');
    if (record.sub === 0) this.#tombstones.clear();
    if (record.isTombstone) {
      this.rowKeys.delete(name);
      this.#tombstones.set(name, { key, value });
      return;
    }
    const tombstone = this.#tombstones.get(name);
    for (const row of tombstone ? [tombstone, { key, value }] : [])
      this.#rows.put(bucket, row.key, row.value);
    const rowKey = latin1(key);
    this.rowKeys.set(name, rowKey);
    const stored = this.#database.get(bucket, key);
    if (!stored || compareBytes(stored, value) !== 0) this.#unstored.set(rowKey, value);
  }

  delete(bucket: string, key: Uint8Array): void {
    if (bucket !== 'key') this.#rows.delete(bucket, key);
  }

  scan(bucket: string, range?: ScanRange): Iterable<Pair> {
    return this.#rows.scan(bucket, range);
  }
}

/** Returns the main revision of a `latin1` row key. */
export function revisionOfRow(rowKey: string): number {
  const record = new RecordView();
  record.decodeRevision(fromLatin1(rowKey), 0, rowKey.length);
  return record.main;
}
