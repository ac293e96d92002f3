/** Reads the values of found records, and presents them as bucket `key`. */
import { READ_UNIT } from '../../../base/fs/bad-sectors.ts';
import { compareBytes } from '../../../base/bytes/order.ts';
import type { BackendView, Pair, ScanRange } from '../../../store/backend/backend.ts';
import { encodeRevision, RecordView } from '../../../store/mvcc/record.ts';
import { type FoundRecord, readRecord } from './found-record.ts';
import type { RecordList } from './record-list.ts';

const WINDOW_SIZE = 256 << 10;
const encodeRecordKey = ({ main, sub, isTombstone }: FoundRecord): Uint8Array =>
  encodeRevision(main, sub, isTombstone);

/** Reads the values of a list in its order. Records that are close together in one file are read at once. */
export class FoundValueReader {
  /** The memory that holds the value of the last `load`, until the next one. */
  bytes: Uint8Array;
  readonly #records: RecordList;
  readonly #end: number;
  readonly #window = new Uint8Array(WINDOW_SIZE);
  /** File offset of the window, and the index of the first record after it. */
  #windowOffset = 0;
  #windowEnd = 0;

  /** `end` is the index of the first record that will not be loaded. */
  constructor(records: RecordList, end: number) {
    this.#records = records;
    this.#end = end;
    this.bytes = this.#window;
  }

  /** Loads the encoded KeyValue of the record at `index`, and returns its start in `bytes`. The indexes must ascend. */
  load(record: FoundRecord, index: number): number {
    if (record.bytes || record.size > WINDOW_SIZE) {
      this.bytes = readRecord(record);
      return 0;
    }
    if (index >= this.#windowEnd) this.#fill(record, index);
    this.bytes = this.#window;
    return record.offset - this.#windowOffset;
  }

  /** A gap between two records never includes a whole bad sector. */
  #fill({ origin, offset: start }: FoundRecord, index: number): void {
    let [at, end] = [index, start];
    for (; at < this.#end; at++) {
      const { origin: other, offset, size } = this.#records.get(at)!;
      const isNear = other.source === origin.source && offset >= end && offset - end < READ_UNIT;
      if (!isNear || offset + size - start > WINDOW_SIZE) break;
      end = offset + size;
    }
    origin.source!.readInto(start, this.#window.subarray(0, end - start));
    this.#windowOffset = start;
    this.#windowEnd = at;
  }
}

/** A view whose bucket `key` consists of sorted records. The other buckets come from `others`. */
export class RecordsView implements BackendView {
  readonly #records: RecordList;
  readonly #others: BackendView;
  readonly #wanted = new RecordView();

  constructor(records: RecordList, others: BackendView) {
    this.#records = records;
    this.#others = others;
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    if (bucket !== 'key') return this.#others.get(bucket, key);
    if (this.#wanted.decodeRevision(key, 0, key.length)) return undefined;
    const record = this.#records.get(this.#records.indexOf(this.#wanted));
    return record && compareBytes(encodeRecordKey(record), key) === 0 ? readRecord(record) : undefined;
  }

  scan(bucket: string, { from, to }: ScanRange = {}): Iterable<Pair> {
    if (bucket !== 'key') return this.#others.scan(bucket, { from, to });
    return this.#rows(from ? this.#indexOf(from) : 0, to ? this.#indexOf(to) : this.#records.length);
  }

  #indexOf(key: Uint8Array): number {
    return this.#records.partitionPoint((record) => compareBytes(encodeRecordKey(record), key) < 0);
  }

  *#rows(start: number, end: number): Generator<Pair> {
    const reader = new FoundValueReader(this.#records, end);
    for (let at = start; at < end; at++) yield new FoundRow(this.#records.get(at)!, at, reader);
  }
}

/** A row that reads its value on demand. A spread loses that value. */
class FoundRow implements Pair {
  readonly key: Uint8Array;
  readonly #record: FoundRecord;
  readonly #index: number;
  readonly #reader: FoundValueReader;
  #value: Uint8Array | undefined;

  constructor(record: FoundRecord, index: number, reader: FoundValueReader) {
    this.key = encodeRecordKey(record);
    this.#record = record;
    this.#index = index;
    this.#reader = reader;
  }

  get extent(): NonNullable<Pair['extent']> {
    const { bytes, origin, offset, size } = this.#record;
    return { source: bytes ? undefined : origin.source, offset, size };
  }

  get value(): Uint8Array {
    if (this.#value) return this.#value;
    const start = this.#reader.load(this.#record, this.#index);
    this.#value = this.#reader.bytes.subarray(start, start + storedValueSize(this.#record));
    return this.#value;
  }
}

/** A record from a WAL may have dropped its user value. */
export const storedValueSize = ({ bytes, size }: FoundRecord): number => bytes?.length ?? size;
