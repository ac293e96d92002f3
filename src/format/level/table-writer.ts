/** Writes one table: the data blocks, the index and the footer. */
import { Writer } from '../../bytes/memory/writer.ts';
import { BlockBuilder } from './block-builder.ts';
import { compress, compressedSizeMax } from './compress.ts';
import { COMPRESSION, FOOTER_MAGIC_AT, ROW_TYPE, storedCrc, TABLE_MAGIC, TAG_SIZE } from './layout.ts';

export interface NewTable {
  number: number;
  sizeBytes: number;
  /** Smallest and largest key as stored, including sequence number and type. */
  smallest: Uint8Array;
  largest: Uint8Array;
}

/** Sequence number of all rows in a new directory. One number is enough because keys are unique. */
export const BULK_SEQUENCE = 1;
/** Target size of a data block in bytes. */
const BLOCK_SIZE = 16 << 10;
const RESTART_INTERVAL = 16;
/** Size of the write buffer in bytes. */
const OUTPUT_SIZE = 1 << 20;
/** As in LevelDB, a block is compressed only if that saves at least 1/8 of its size. */
const SAVING_DIVISOR = 8;

export interface TableOutput {
  number: number;
  fd: number;
  write(bytes: Uint8Array, position: number): void;
}

interface Handle {
  offset: number;
  size: number;
}

export class TableWriter {
  readonly fd: number;
  readonly #output: TableOutput;
  readonly #rows = new BlockBuilder(RESTART_INTERVAL);
  readonly #index = new BlockBuilder(1);
  readonly #pending = new Writer(OUTPUT_SIZE + 2 * BLOCK_SIZE);
  #written = 0;
  #smallest: Uint8Array | undefined;
  /** Buffer for a key followed by its sequence number and type. */
  #stored = new Uint8Array(64);
  #compressed = new Uint8Array(compressedSizeMax(2 * BLOCK_SIZE));

  constructor(output: TableOutput) {
    this.#output = output;
    this.fd = output.fd;
  }

  /** Size in bytes of the blocks written so far. */
  get sizeBytes(): number {
    return this.#written + this.#pending.size;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const stored = this.#storedKey(key);
    this.#smallest ??= stored.slice();
    this.#rows.add(stored, value);
    if (this.#rows.size >= BLOCK_SIZE) this.#endBlock();
  }

  #storedKey(key: Uint8Array): Uint8Array {
    const size = key.length + TAG_SIZE;
    if (size > this.#stored.length) this.#stored = new Uint8Array(size * 2);
    const stored = this.#stored;
    stored.set(key);
    stored.fill(0, key.length, size);
    stored[key.length] = ROW_TYPE.value;
    stored[key.length + 1] = BULK_SEQUENCE;
    return stored.subarray(0, size);
  }

  #endBlock(): void {
    if (this.#rows.count === 0) return;
    // The index entry of a block uses the block's last key as the separator from the next block.
    const last = this.#rows.lastKey;
    const handle = this.#write(this.#rows);
    this.#index.add(last, encodeHandle(handle));
    this.#rows.clear();
  }

  #write(block: BlockBuilder): Handle {
    block.finish();
    const { bytes, size } = block;
    if (this.#compressed.length < compressedSizeMax(size))
      this.#compressed = new Uint8Array(compressedSizeMax(size));
    const compressedSize = compress(bytes.subarray(0, size), this.#compressed);
    const isSmaller = compressedSize < size - size / SAVING_DIVISOR;
    const content = isSmaller ? this.#compressed.subarray(0, compressedSize) : bytes.subarray(0, size);
    const pending = this.#pending;
    const start = pending.size;
    pending.bytes(content).u8(isSmaller ? COMPRESSION.snappy : COMPRESSION.none);
    pending.u32(storedCrc(pending.view(), start, pending.size));
    const handle = { offset: this.#written + start, size: content.length };
    if (pending.size >= OUTPUT_SIZE) this.#flush();
    return handle;
  }

  #flush(): void {
    this.#output.write(this.#pending.view(), this.#written);
    this.#written += this.#pending.size;
    this.#pending.clear();
  }

  /** Completes the table. At least one row must have been added. */
  finish(): NewTable {
    const largest = this.#rows.lastKey.slice();
    this.#endBlock();
    const metaIndex = this.#write(new BlockBuilder(1));
    const index = this.#write(this.#index);
    const footer = new Writer().bytes(encodeHandle(metaIndex)).bytes(encodeHandle(index));
    footer.zeros(FOOTER_MAGIC_AT - footer.size).u64(TABLE_MAGIC);
    this.#pending.bytes(footer.view());
    this.#flush();
    return { number: this.#output.number, sizeBytes: this.#written, smallest: this.#smallest!, largest };
  }
}

function encodeHandle({ offset, size }: Handle): Uint8Array {
  return new Writer(16).varint(offset).varint(size).finish();
}
