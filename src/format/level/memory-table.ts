/**
 * Holds the rows from LevelDB's logs, which have not been written to a table yet. As in LevelDB, all of these rows are
 * kept in memory. The size of a log is limited by LevelDB's write buffer size. Source: LevelDB 1.20 db/write_batch.cc.
 */
import type { Source } from '../../base/fs/source.ts';
import { Cursor } from '../../base/bytes/cursor.ts';
import { compareRuns } from '../../base/bytes/order.ts';
import { affectedBy, CorruptError, type Where } from '../../errors.ts';
import { BATCH_HEAD, ROW_TYPE } from './layout.ts';
import type { LevelVersion } from './manifest.ts';
import { type FaultSink, type RecordLogEnd, RecordReader } from './record-log.ts';
import { compareRows, type VersionedRow, type Run } from './row.ts';

/** Batches are copied into shared buffers of up to this size. A larger batch gets its own buffer. */
const PIECE_SIZE_MAX = 1 << 20;
const PIECE_SIZE_FIRST = 1 << 12;

export class MemoryTable {
  readonly #rows: VersionedRow[] = [];
  #isSorted = true;
  #piece = new Uint8Array(0);
  #pieceSize = PIECE_SIZE_FIRST;
  #used = 0;
  readonly #firstMax: number;
  #isBegun = false;
  /** Sequence number of the newest row in the database, whether that row is in a log or in a table. */
  sequence: number;

  /**
   * Takes the manifest's last sequence number. The first log must not leave a gap after that number. This check is
   * skipped if the manifest is incomplete.
   */
  constructor({ sequence, isWhole }: Pick<LevelVersion, 'sequence' | 'isWhole'>) {
    this.sequence = sequence;
    this.#firstMax = isWhole ? sequence + 1 : Infinity;
  }

  /** Loads a log. Logs must be read oldest first. */
  read(source: Source, fault: FaultSink): RecordLogEnd {
    const reader = new RecordReader(source, fault);
    for (let record = reader.next(); record; record = reader.next()) {
      const where = { file: source.name, offset: reader.recordOffset };
      try {
        this.#addBatch(this.#keep(record), where, fault);
      } catch (error) {
        if (!(error instanceof CorruptError) || affectedBy(error) === 'level') throw error;
        const message = `a batch of rows is malformed: ${error.message}`;
        fault(new CorruptError('level.log.batch', message, { where, cause: error }));
      }
    }
    return reader.end!;
  }

  run(): Run {
    if (!this.#isSorted) this.#rows.sort(compareRows);
    this.#isSorted = true;
    return new MemoryRun(this.#rows);
  }

  /** Returns a lasting copy of a record, because the reader's view is only valid until the next record is read. */
  #keep(record: Uint8Array): Uint8Array {
    if (this.#used + record.length > this.#piece.length) {
      this.#piece = new Uint8Array(Math.max(this.#pieceSize, record.length));
      this.#pieceSize = Math.min(PIECE_SIZE_MAX, this.#pieceSize * 4);
      this.#used = 0;
    }
    const kept = this.#piece.subarray(this.#used, this.#used + record.length);
    this.#used += record.length;
    kept.set(record);
    return kept;
  }

  #addBatch(bytes: Uint8Array, where: Where, fault: FaultSink): void {
    const { sequence, count } = BATCH_HEAD.decode(bytes, 0, where);
    const rows = readRows(new Cursor(bytes, {}, BATCH_HEAD.size), sequence);
    if (rows.length !== count) {
      const message = `a batch has ${rows.length} rows, but its header counts ${count}`;
      fault(new CorruptError('level.log.batch', message, { where }));
    }
    const expected = this.sequence + 1;
    if (this.#isBegun ? sequence !== expected : sequence > this.#firstMax) {
      const message = `row ${expected} was expected, but the log continues with row ${sequence}`;
      fault(new CorruptError('level.log.sequence', message, { where }));
    }
    this.#isBegun = true;
    this.#isSorted = false;
    this.sequence = sequence + rows.length - 1;
    for (const row of rows) this.#rows.push(row);
  }
}

function readRows(cursor: Cursor, first: number): VersionedRow[] {
  const rows: VersionedRow[] = [];
  const { bytes } = cursor;
  for (let sequence = first; cursor.remaining > 0; sequence++) {
    const type = cursor.u8();
    if (type > ROW_TYPE.value) {
      throw new CorruptError('proto.malformed', `${type} is not a valid row type`);
    }
    const keySize = cursor.varintNumber();
    const keyStart = cursor.at;
    cursor.skip(keySize);
    const keyEnd = cursor.at;
    const isDeletion = type === ROW_TYPE.deletion;
    const valueSize = isDeletion ? 0 : cursor.varintNumber();
    const valueStart = cursor.at;
    cursor.skip(valueSize);
    const value = { valueBytes: bytes, valueStart, valueEnd: cursor.at };
    rows.push({ keyBytes: bytes, keyStart, keyEnd, sequence, isDeletion, ...value });
  }
  return rows;
}

class MemoryRun implements Run {
  readonly #rows: readonly VersionedRow[];
  #next = 0;
  row!: VersionedRow;

  constructor(rows: readonly VersionedRow[]) {
    this.#rows = rows;
  }

  seek(from: Uint8Array | undefined): boolean {
    let low = 0;
    let high = from ? this.#rows.length : 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { keyBytes, keyStart, keyEnd } = this.#rows[middle]!;
      if (compareRuns(keyBytes, keyStart, keyEnd, from!, 0, from!.length) < 0) low = middle + 1;
      else high = middle;
    }
    this.#next = low;
    return this.next();
  }

  next(): boolean {
    if (this.#next >= this.#rows.length) return false;
    this.row = this.#rows[this.#next++]!;
    return true;
  }
}
