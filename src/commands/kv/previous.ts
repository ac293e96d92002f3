/**
 * Finds the previous version of a key. A hash table holds the location of each key's newest record and uses 50 bytes
 * per key. The table does not store the keys themselves, so each match is confirmed by reading the record.
 */
import { readAt } from '../../base/fs/source.ts';
import { compareRuns, latin1 } from '../../base/bytes/order.ts';
import type { State, StoredAt } from '../../state/state.ts';
import type { Pair } from '../../store/backend/backend.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { valueFieldSize } from '../../store/mvcc/key-value.ts';
import { joinLease, encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { PART_SIZE, shownKeyParts, type ShownKey } from '../../inspect/keys/shown-key.ts';

const RECORD_WORDS = 10;
const SUB = RECORD_START;
const SIZE = RECORD_START + 1;
/** Positions of the main revision and the file offset in a table entry, counted in 64-bit floats. */
const MAIN = RECORD_START / 2 + 1;
const AT = MAIN + 1;
/** Offset of the value within the record. */
const VALUE_START = RECORD_START + 6;
const VALUE_SIZE = VALUE_START + 1;

export class PreviousRecords {
  readonly #state: State;
  readonly #keys: KeyTable;
  readonly #buffer = new Uint8Array(PART_SIZE);
  readonly #found = new RecordView();

  constructor(state: State, keys = new KeyTable(RECORD_WORDS)) {
    this.#state = state;
    this.#keys = keys;
  }

  /** Stores the location of a record as the newest one of its key. The caller must pass records in revision order. */
  note(record: RecordView, { value, at = -1 }: Pair): void {
    const keys = this.#keys;
    keys.find(value, record.keyStart, record.keyEnd);
    const float = keys.at / 2;
    keys.words[keys.at + SUB] = record.sub;
    keys.words[keys.at + SIZE] = value.length;
    keys.floats[float + MAIN] = record.main;
    keys.floats[float + AT] = at;
    keys.words[keys.at + VALUE_START] = record.valueStart;
    keys.words[keys.at + VALUE_SIZE] = record.valueEnd - record.valueStart;
  }

  /**
   * Returns the version that the record's key had before the record's revision, or undefined if the key did not exist
   * then. The caller must call this method before passing the record to `note`. The result is valid until the next
   * call.
   */
  before(record: RecordView, row: Pair): ShownKey | undefined {
    const keys = this.#keys;
    keys.find(row.value, record.keyStart, record.keyEnd);
    if (keys.isNew) return undefined;
    const main = keys.floats[keys.at / 2 + MAIN]!;
    const size = keys.words[keys.at + SIZE]!;
    const at = keys.floats[keys.at / 2 + AT]!;
    const long = at >= 0 && size > PART_SIZE ? this.#locateValue(main, at) : undefined;
    // If the key changed twice in one revision, the table points to the first of those changes. That is not the
    // previous version, so fall back to `#search`.
    const isBefore = main < record.main;
    const bytes = isBefore ? (long ? this.#readAround(at, size) : this.#read(main, size)) : undefined;
    const found = this.#found;
    if (!bytes || found.decodeValue(bytes, 0, bytes.length) || !isSameKey(found, bytes, record, row.value))
      return this.#search(record, row.value);
    if (found.version === 0) return undefined;
    if (long) {
      const value = this.#state.valueParts(long, PART_SIZE);
      return { ...decodeHead(found, bytes), valueSize: long.valueSize, value };
    }
    const value = bytes.subarray(found.valueStart, found.valueEnd);
    this.#state.shown.see({ modRevision: main, sub: keys.words[keys.at + SUB]! }, value);
    return { ...decodeHead(found, bytes), valueSize: value.length, value: shownKeyParts(value) };
  }

  /**
   * Reads the record that the last table lookup found. Returns undefined if the record is a tombstone that exists only
   * in the WAL.
   */
  #read(main: number, size: number): Uint8Array | undefined {
    const { rows, database } = this.#state;
    const at = this.#keys.floats[this.#keys.at / 2 + AT]!;
    if (at < 0) return rows.get('key', encodeRevision(main, this.#keys.words[this.#keys.at + SUB]!));
    const bytes = this.#buffer.subarray(0, size);
    database.source.readInto(at, bytes);
    return bytes;
  }

  #locateValue(modRevision: number, at: number): StoredAt {
    const { words, at: place } = this.#keys;
    return {
      modRevision,
      sub: words[place + SUB]!,
      valueAt: at + words[place + VALUE_START]!,
      valueSize: words[place + VALUE_SIZE]!,
    };
  }

  /** Reads a large record without its value. */
  #readAround(at: number, size: number): Uint8Array {
    const { words, at: place } = this.#keys;
    const [start, valueSize] = [words[place + VALUE_START]!, words[place + VALUE_SIZE]!];
    const { source } = this.#state.database;
    const head = readAt(source, at, start - valueFieldSize(valueSize));
    const end = start + valueSize;
    return Buffer.concat([head, readAt(source, at + end, size - end)]);
  }

  /**
   * Finds the previous version of a key by scanning all earlier records. It is the fallback for the rare case in which
   * the table does not point to that version.
   */
  #search(record: RecordView, bytes: Uint8Array): ShownKey | undefined {
    const found = new RecordView();
    let shown: ShownKey | undefined;
    for (const { key, value, at = -1 } of this.#state.rows.scan('key', {
      to: encodeRevision(record.main, 0),
    })) {
      if (found.decodeRevision(key, 0, key.length) || found.decodeValue(value, 0, value.length)) continue;
      if (!isSameKey(found, value, record, bytes)) continue;
      const valueSize = found.valueEnd - found.valueStart;
      const place = {
        modRevision: found.main,
        sub: found.sub,
        valueAt: at < 0 ? -1 : at + found.valueStart,
        valueSize,
      };
      shown = found.isTombstone
        ? undefined
        : { ...decodeHead(found, value), valueSize, value: this.#state.valueParts(place, PART_SIZE) };
    }
    return shown;
  }
}

function isSameKey(a: RecordView, bytesOfA: Uint8Array, b: RecordView, bytesOfB: Uint8Array): boolean {
  return compareRuns(bytesOfA, a.keyStart, a.keyEnd, bytesOfB, b.keyStart, b.keyEnd) === 0;
}

/** Returns all fields of a record except the value. */
export function decodeHead(record: RecordView, bytes: Uint8Array): Omit<ShownKey, 'value' | 'valueSize'> {
  const { keyStart, keyEnd, createRevision, modRevision, version, leaseLow, leaseHigh } = record;
  const lease = joinLease(leaseLow, leaseHigh);
  return { key: latin1(bytes, keyStart, keyEnd), createRevision, modRevision, version, lease };
}
