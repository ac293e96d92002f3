/**
 * Reads tables, which are immutable files of sorted rows. The footer locates the index, and the index locates the
 * blocks. Source: LevelDB 1.20 table/format.cc, table.cc.
 */
import type { Source } from '../../base/fs/source.ts';
import { Cursor } from '../../base/bytes/cursor.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import { type BlockHandle, BlockReader } from './block-reader.ts';
import { BlockCursor } from './block.ts';
import { type Footer, readHandle } from './footer.ts';
import { IndexCache } from './index-cache.ts';
import { BLOCK_TRAILER_SIZE, FOOTER_SIZE } from './layout.ts';
import type { TableEntry } from './manifest.ts';
import type { FaultSink } from './record-log.ts';
import type { VersionedRow, Run } from './row.ts';

/** An open table of the live version. */
export interface Table extends TableEntry {
  source: Source;
}

/** An iterator over the block handles in a table's index. It can be reused for several tables. */
export class TableIndex {
  readonly #cache: IndexCache;
  readonly #rows = new BlockCursor();
  #source: Source | undefined;
  /** End offset of the last block returned. */
  #end = 0;

  constructor(cache: IndexCache = new IndexCache()) {
    this.#cache = cache;
  }

  clear(): void {
    this.#rows.clear();
  }

  /** Opens the index of a table. Throws `CorruptError`, after which the iterator is empty. */
  open(source: Source): Footer {
    this.#rows.clear();
    this.#source = source;
    this.#end = 0;
    const { footer, bytes, start, end } = this.#cache.read(source);
    this.#rows.load(bytes, start, end, { file: source.name, offset: footer.index.offset });
    return footer;
  }

  /** Returns the next block, or undefined at the end. Throws `CorruptError`. */
  next(): BlockHandle | undefined {
    return this.#rows.nextRaw() ? this.#handle() : undefined;
  }

  /** Returns the first block that may hold a key >= `key`. Throws `CorruptError`. */
  seek(key: Uint8Array): BlockHandle | undefined {
    return this.#rows.seekRaw(key) ? this.#handle() : undefined;
  }

  /** Upper bound for the keys of the last block returned, as a view. */
  get lastKey(): Uint8Array {
    return this.#rows.keyBytes.subarray(0, Math.max(0, this.#rows.keyEnd));
  }

  /**
   * Decodes the block handle in the current index row. Rejects an offset that goes backwards, because a malicious file
   * could use it to cause endless reads.
   */
  #handle(): BlockHandle {
    const { valueBytes, valueStart, valueEnd } = this.#rows;
    const file = this.#source!.name;
    const handle = readHandle(new Cursor(valueBytes, { file }, valueStart, valueEnd));
    const { offset, size } = handle;
    if (offset < this.#end) {
      const message = `a block begins at ${offset}, but the one before ends at ${this.#end}`;
      throw new CorruptError('level.table.layout', message, { where: { file, offset } });
    }
    this.#end = offset + size + BLOCK_TRAILER_SIZE;
    return handle;
  }
}

/** An iterator over the rows of non-overlapping tables: one table of level 0, or a whole higher level. */
export class TableRun implements Run {
  readonly #tables: readonly Table[];
  readonly #fault: FaultSink;
  readonly #reader = new BlockReader();
  readonly #index: TableIndex;
  readonly #rows = new BlockCursor();
  readonly row: VersionedRow = this.#rows;
  /** Index of the next table to open. */
  #next = 0;

  constructor(tables: readonly Table[], fault: FaultSink, cache?: IndexCache) {
    this.#tables = tables;
    this.#index = new TableIndex(cache);
    this.#fault = fault;
  }

  seek(from: Uint8Array | undefined): boolean {
    const first = from ? this.#tables.findIndex(({ largest }) => compareBytes(largest, from) >= 0) : 0;
    this.#next = first < 0 ? this.#tables.length : first;
    this.#index.clear();
    this.#rows.clear();
    if (from && first >= 0) {
      try {
        this.#index.open(this.#tables[this.#next++]!.source);
        const handle = this.#index.seek(from);
        if (handle) this.#load(handle);
        if (handle && this.#rows.seek(from)) return true;
      } catch (error) {
        this.#note(error);
      }
    }
    return this.next();
  }

  /**
   * Advances to the next row and passes any damage to the fault sink. The underlying readers move past the damage
   * before they throw, so the loop always makes progress.
   */
  next(): boolean {
    for (;;) {
      try {
        if (this.#rows.next()) return true;
        const handle = this.#index.next();
        if (handle) this.#load(handle);
        else if (this.#next === this.#tables.length) return false;
        else this.#index.open(this.#tables[this.#next++]!.source);
      } catch (error) {
        this.#note(error);
      }
    }
  }

  #load(handle: BlockHandle): void {
    const { source } = this.#tables[this.#next - 1]!;
    const { offset } = handle;
    this.#reader.read(source, handle, source.size - FOOTER_SIZE);
    this.#rows.load(this.#reader.bytes, this.#reader.start, this.#reader.end, { file: source.name, offset });
  }

  #note(error: unknown): void {
    if (!(error instanceof CorruptError)) throw error;
    this.#fault(error);
  }
}
