/** Reads the records of bucket `key` by revision, for a caller that moves from the newest revision to older ones. */
import type { BackendView } from '../../store/backend/backend.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { malformedRecord } from '../../store/mvcc/records.ts';

/**
 * One change of a key, as the database stores it. The key and the value are given as offsets into `bytes`, which is
 * cheaper than creating a `Uint8Array` for each.
 */
export interface StoredChange {
  bytes: Uint8Array;
  keyStart: number;
  keyEnd: number;
  valueStart: number;
  valueEnd: number;
  isTombstone: boolean;
  lease: bigint;
}

/** Returns the change that `record` has decoded from `bytes`. */
export function toStoredChange(record: RecordView, bytes: Uint8Array): StoredChange {
  const { keyStart, keyEnd, valueStart, valueEnd, isTombstone } = record;
  const lease = record.hasLease ? record.lease : 0n;
  return { bytes, keyStart, keyEnd, valueStart, valueEnd, isTombstone, lease };
}

/** Returns the key of a change as a view. */
export function keyOfChange({ bytes, keyStart, keyEnd }: StoredChange): Uint8Array {
  return bytes.subarray(keyStart, keyEnd);
}

/** Consecutive revisions, starting at `first`. Their changes point into `buffer`. */
interface Batch {
  first: number;
  revisions: Array<StoredChange[] | undefined>;
  buffer: Uint8Array;
}

const BATCH_BYTES = 2 << 20;
const BATCH_REVISIONS_MAX = 1024;
/** Number of cached batches. The comparison reads at several revisions in turn, and they can be far apart. */
const BATCHES_MAX = 4;

export class RevisionReader {
  readonly #rows: BackendView;
  /** Cached batches, with the most recently used one first. */
  readonly #batches: Batch[] = [];
  /** Number of revisions to read in the next batch. It is a power of two that adapts to the size of the values. */
  #batchLength = BATCH_REVISIONS_MAX;

  constructor(rows: BackendView) {
    this.#rows = rows;
  }

  /**
   * Returns the changes of a revision in order. The result is valid only until the next call. Throws `CorruptError` if
   * the records are damaged.
   */
  changesAt(revision: number): readonly StoredChange[] {
    const batches = this.#batches;
    const at = batches.findIndex(
      ({ first, revisions }) => revision >= first && revision < first + revisions.length,
    );
    if (at !== 0) batches.unshift(at < 0 ? this.#load(revision) : batches.splice(at, 1)[0]!);
    const { first, revisions } = batches[0]!;
    return revisions[revision - first] ?? [];
  }

  #load(revision: number): Batch {
    const evicted = this.#batches.length === BATCHES_MAX ? this.#batches.pop() : undefined;
    const buffer = evicted?.buffer ?? new Uint8Array(BATCH_BYTES);
    for (; ; this.#batchLength /= 2) {
      const batch = this.#read(revision - (revision % this.#batchLength), buffer);
      if (batch) return batch;
    }
  }

  /**
   * Reads the batch that starts at revision `first` into `buffer`. Returns undefined if the batch does not fit. A batch
   * of a single revision is always read, regardless of its size.
   */
  #read(first: number, buffer: Uint8Array): Batch | undefined {
    const length = this.#batchLength;
    const revisions: Batch['revisions'] = Array.from({ length });
    const range = { from: encodeRevision(first, 0), to: encodeRevision(first + length, 0) };
    const record = new RecordView();
    let usedBytes = 0;
    for (const { key, value } of this.#rows.scan('key', range)) {
      const fits = usedBytes + value.length <= buffer.length;
      if (!fits && length > 1) return undefined;
      const bytes = fits ? buffer : new Uint8Array(value.length);
      const start = fits ? usedBytes : 0;
      bytes.set(value, start);
      usedBytes += value.length;
      const problem =
        record.decodeRevision(key, 0, key.length) ?? record.decodeValue(bytes, start, start + value.length);
      if (problem) throw malformedRecord(problem);
      const change = toStoredChange(record, bytes);
      const changes = revisions[record.main - first];
      if (changes) changes.push(change);
      else revisions[record.main - first] = [change];
    }
    if (usedBytes < BATCH_BYTES / 4 && length < BATCH_REVISIONS_MAX) this.#batchLength *= 2;
    return { first, revisions, buffer };
  }
}
