/**
 * Checks every byte of a table: blocks are contiguous and match their checksums, rows are sorted, and keys agree with
 * the index and the manifest.
 */
import { Cursor } from '../../base/bytes/cursor.ts';
import { compareBytes, compareRuns, showBytes } from '../../base/bytes/order.ts';
import { CorruptError, type ErrorCode } from '../../errors.ts';
import { type BlockHandle, BlockReader } from './block-reader.ts';
import { BlockCursor } from './block.ts';
import { readHandle } from './footer.ts';
import { BLOCK_TRAILER_SIZE, FOOTER_SIZE, TAG_SIZE } from './layout.ts';
import type { FaultSink } from './record-log.ts';
import { compareRows, RowMark, showKey } from './row.ts';
import { type Table, TableIndex } from './table.ts';

export class TableCheck {
  readonly #table: Table;
  readonly #fault: FaultSink;
  readonly #index = new TableIndex();
  readonly #reader = new BlockReader();
  readonly #rows = new BlockCursor();
  readonly #last = new RowMark();
  /** Last stored key of the previous block; undefined after damage. */
  #lastStored: Uint8Array | undefined;
  /** Expected offset of the next block. */
  #end = 0;
  /** Number of bytes examined, whether intact or damaged. */
  checkedBytes = 0;

  constructor(table: Table, fault: FaultSink) {
    this.#table = table;
    this.#fault = fault;
  }

  /** Runs the check and passes damage to the sink. Yields after each block so that the caller can pause. */
  *run(): Generator<void, void, void> {
    const { source } = this.#table;
    const footer = this.#try(() => this.#index.open(source));
    if (!footer) return;
    let isFirst = true;
    for (;;) {
      const handle = this.#nextHandle();
      if (!handle) break;
      this.#lastStored = undefined;
      this.#try(() => this.#checkRows(handle, isFirst));
      isFirst = false;
      yield;
    }
    if (this.#lastStored) this.#expectKey(this.#lastStored, this.#table.stored?.largest, 'last');
    for (const handle of this.#try(() => this.#filters(footer.metaIndex)) ?? []) {
      this.#try(() => this.#read(handle));
      yield;
    }
    this.#follow(footer.metaIndex);
    this.#follow(footer.index);
    const limit = source.size - FOOTER_SIZE;
    if (this.#end !== limit)
      this.#report('level.table.layout', `blocks end at ${this.#end}, not at ${limit}`);
    if (!footer.isPaddingClean)
      this.#report('level.table.footer', 'the padding of the footer is not zero', limit);
    this.checkedBytes += FOOTER_SIZE;
  }

  /** Returns the next block handle. A damaged index row makes the rest of the index unreadable. */
  #nextHandle(): BlockHandle | undefined {
    return this.#try(() => this.#index.next());
  }

  #checkRows(handle: BlockHandle, isFirst: boolean): void {
    this.#read(handle);
    const { source, stored } = this.#table;
    const { bytes, start, end } = this.#reader;
    const rows = this.#rows;
    rows.load(bytes, start, end, { file: source.name, offset: handle.offset });
    let isStart = true;
    while (rows.next()) {
      if (isStart && isFirst) this.#expectKey(storedKey(rows), stored?.smallest, 'first');
      isStart = false;
      if (this.#last.isSet && compareRows(rows, this.#last) <= 0) {
        this.#report(
          'level.order',
          `the key ${showKey(rows)} is out of order after ${showKey(this.#last)}`,
          handle.offset,
        );
      }
      this.#last.set(rows);
    }
    this.#lastStored = new Uint8Array(storedKey(rows));
    const { lastKey } = this.#index;
    if (compareRuns(rows.keyBytes, 0, rows.keyEnd, lastKey, 0, lastKey.length) <= 0) return;
    const message = `a block ends with ${showKey(rows)}, but the index says ${showBytes(lastKey)}`;
    this.#report('level.table.range', message, handle.offset);
  }

  /** Reads a block and checks that it follows the previous one. Throws `CorruptError`. */
  #read(handle: BlockHandle): void {
    this.#follow(handle);
    this.#reader.read(this.#table.source, handle, this.#table.source.size - FOOTER_SIZE);
  }

  #follow({ offset, size }: BlockHandle): void {
    if (offset !== this.#end) {
      this.#report(
        'level.table.layout',
        `a block begins at ${offset}, the one before ends at ${this.#end}`,
        offset,
      );
    }
    this.#end = offset + size + BLOCK_TRAILER_SIZE;
    this.checkedBytes += size + BLOCK_TRAILER_SIZE;
  }

  /** Returns the handles of the filter blocks. The filters are only checked for damage; lookups never use them. */
  #filters(metaIndex: BlockHandle): BlockHandle[] {
    const { source } = this.#table;
    this.#reader.read(source, metaIndex, source.size - FOOTER_SIZE);
    const { bytes, start, end } = this.#reader;
    const where = { file: source.name, offset: metaIndex.offset };
    const rows = new BlockCursor();
    rows.load(bytes, start, end, where);
    const handles: BlockHandle[] = [];
    while (rows.nextRaw()) handles.push(readHandle(new Cursor(bytes, where, rows.valueStart, rows.valueEnd)));
    return handles;
  }

  #expectKey(found: Uint8Array, expected: Uint8Array | undefined, which: string): void {
    if (!expected || compareBytes(found, expected) === 0) return;
    const shown = [found, expected].map((key) => showBytes(key.subarray(0, -TAG_SIZE)));
    this.#report('level.table.range', `the ${which} key is ${shown[0]}, but the manifest says ${shown[1]}`);
  }

  #try<T>(run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#fault(error);
      return undefined;
    }
  }

  #report(code: ErrorCode, message: string, offset?: number): void {
    const file = this.#table.source.name;
    this.#fault(
      new CorruptError(code, message, { where: offset === undefined ? { file } : { file, offset } }),
    );
  }
}

function storedKey({ keyBytes, keyEnd }: BlockCursor): Uint8Array {
  return keyBytes.subarray(0, keyEnd + TAG_SIZE);
}
