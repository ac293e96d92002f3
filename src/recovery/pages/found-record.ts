/** References to the records of bucket `key` that a salvage has found, and a view that reads them. */
import type { BadSectors } from '../../bytes/disk/bad-sectors.ts';
import { READ_UNIT } from '../../bytes/disk/bad-sectors.ts';
import { readAt, type Source } from '../../bytes/disk/source.ts';
import { compareBytes, partitionPoint } from '../../bytes/memory/order.ts';
import type { BackendView, Pair, ScanRange } from '../../store/backend/backend.ts';
import type { KeyArena } from '../../store/mvcc/key-arena.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import type { Uncertainty, SourceCount } from '../../state/losses.ts';

/** A file or a WAL, and the way in which its records were found. */
export interface RecordOrigin extends Pick<SourceCount, 'path' | 'by'> {
  /** The file that holds the values. Records from a WAL are held in memory. */
  source?: Source;
  sectors?: BadSectors;
  /** The records of the file without their user values, so that indexing them needs no second pass over the file. */
  heads?: KeyArena;
  /** Outcome of the check of the file's SHA-256. */
  digest?: 'good' | 'wrong' | 'absent';
}

interface RecordPosition {
  main: number;
  sub: number;
  isTombstone: boolean;
}

export interface FoundRecord extends RecordPosition {
  origin: RecordOrigin;
  /** Location of the encoded KeyValue in the origin's file. */
  offset: number;
  size: number;
  /** Location in the origin's `heads`. */
  headAddress: number;
  headSize: number;
  /** The encoded KeyValue, if it is not in a file. */
  bytes: Uint8Array | undefined;
  /** Bit set of the trees that hold a record at this revision. */
  holders: number;
  /** Whether this is the last change of its revision. Undefined at the end of a leaf, where it is not known. */
  isRevisionEnd: boolean | undefined;
  doubt: Uncertainty | undefined;
}

/** Returns the same number. V8 stores a 32-bit result inside an object, but allocates 16 bytes for a computed float. */
const unboxed = (value: number): number => (value < 2 ** 31 ? value | 0 : value);

export function newRecord(
  { main, sub, isTombstone }: RecordPosition,
  origin: RecordOrigin,
  value: { offset: number; size: number } | Uint8Array,
): FoundRecord {
  const isHeld = value instanceof Uint8Array;
  return {
    main: unboxed(main),
    sub: unboxed(sub),
    isTombstone,
    origin,
    offset: isHeld ? 0 : unboxed(value.offset),
    size: isHeld ? value.length : unboxed(value.size),
    headAddress: 0,
    headSize: 0,
    bytes: isHeld ? value : undefined,
    holders: 0,
    isRevisionEnd: undefined,
    doubt: origin.by === 'page scan' ? 'page-scan' : undefined,
  };
}

export function comparePositions(
  a: Omit<RecordPosition, 'isTombstone'>,
  b: Omit<RecordPosition, 'isTombstone'>,
): number {
  return a.main - b.main || a.sub - b.sub;
}

/** Returns the encoded KeyValue of a record. */
export function readRecord({ bytes, origin, offset, size }: FoundRecord): Uint8Array {
  return bytes ?? readAt(origin.source!, offset, size);
}

/** Like `readRecord`, but reads no file. The user value may be left out. */
export function readHead({ bytes, origin, headAddress, headSize }: FoundRecord): Uint8Array {
  return bytes ?? origin.heads!.view(headAddress, headSize);
}

const WINDOW_SIZE = 256 << 10;
const keyOf = ({ main, sub, isTombstone }: FoundRecord): Uint8Array => encodeRevision(main, sub, isTombstone);

/** A view whose bucket `key` consists of sorted records. The other buckets come from `others`. */
export class RecordsView implements BackendView {
  readonly #records: readonly FoundRecord[];
  readonly #others: BackendView;

  constructor(records: readonly FoundRecord[], others: BackendView) {
    this.#records = records;
    this.#others = others;
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    if (bucket !== 'key') return this.#others.get(bucket, key);
    const record = this.#records[this.#indexOf(key)];
    return record && compareBytes(keyOf(record), key) === 0 ? readRecord(record) : undefined;
  }

  scan(bucket: string, { from, to }: ScanRange = {}): Iterable<Pair> {
    if (bucket !== 'key') return this.#others.scan(bucket, { from, to });
    return this.#rows(from ? this.#indexOf(from) : 0, to ? this.#indexOf(to) : this.#records.length);
  }

  #indexOf(key: Uint8Array): number {
    return partitionPoint(this.#records, (record) => compareBytes(keyOf(record), key) < 0);
  }

  /** Yields rows. Records that are close together in one file are read at once. */
  *#rows(start: number, end: number): Generator<Pair> {
    const records = this.#records;
    const window = new Uint8Array(WINDOW_SIZE);
    for (let at = start; at < end;) {
      const first = records[at]!;
      const runEnd = first.bytes ? at : this.#runEnd(at, end);
      if (runEnd === at) {
        yield { key: keyOf(first), value: readRecord(first) };
        at++;
        continue;
      }
      const last = records[runEnd - 1]!;
      first.origin.source!.readInto(first.offset, window.subarray(0, last.offset + last.size - first.offset));
      for (; at < runEnd; at++) {
        const record = records[at]!;
        const offset = record.offset - first.offset;
        yield { key: keyOf(record), value: window.subarray(offset, offset + record.size) };
      }
    }
  }

  /** Returns the end of the records from `start` that fit the window. A gap never includes a whole bad sector. */
  #runEnd(start: number, end: number): number {
    const { origin, offset: windowStart } = this.#records[start]!;
    let [at, position] = [start, windowStart];
    for (; at < end; at++) {
      const { origin: other, offset, size } = this.#records[at]!;
      const isNear = other.source === origin.source && offset >= position && offset - position < READ_UNIT;
      if (!isNear || offset + size - windowStart > WINDOW_SIZE) break;
      position = offset + size;
    }
    return at;
  }
}
