/**
 * Reads, verifies and decompresses table blocks. During sequential access the reader uses increasingly large reads,
 * because the cost of a small read is mostly the system call.
 */
import type { Source } from '../../base/fs/source.ts';
import { CorruptError, type Where } from '../../errors.ts';
import { BLOCK_TRAILER_SIZE, COMPRESSION, PIECE_SIZE_MAX, readU32, storedCrc } from './layout.ts';
import { SnappyDecoder } from './snappy.ts';

/** Location of a block in its file, excluding the trailer. */
export interface BlockHandle {
  offset: number;
  size: number;
}

const WINDOW_FIRST = 1 << 13;
const WINDOW_MAX = 1 << 18;

export class BlockReader {
  readonly #snappy = new SnappyDecoder();
  #window = new Uint8Array(WINDOW_FIRST);
  #source: Source | undefined;
  #windowAt = 0;
  #filled = 0;
  /** Buffer that holds the most recently read block at `[start, end)`. It is valid until the next `read`. */
  bytes: Uint8Array = this.#window;
  start = 0;
  end = 0;

  /** Reads one block. `limit` is the file offset at which the blocks end. Throws `CorruptError`. */
  read(source: Source, { offset, size }: BlockHandle, limit: number): void {
    const total = size + BLOCK_TRAILER_SIZE;
    if (!(offset + total <= limit) || size > PIECE_SIZE_MAX) {
      throw new CorruptError(
        'level.table.layout',
        `a block of ${size} bytes at ${offset} extends beyond offset ${limit} or is too large`,
        { where: { file: source.name, offset } },
      );
    }
    const at = this.#fill(source, offset, total, limit);
    const typeAt = at + size;
    const stored = readU32(this.#window, typeAt + 1);
    const found = storedCrc(this.#window, at, typeAt + 1);
    const where: Where = { file: source.name, offset };
    if (stored !== found) {
      throw new CorruptError(
        'level.block.checksum',
        `a block of ${size} bytes has CRC 0x${stored.toString(16)}, but hashes to 0x${found.toString(16)}`,
        { where },
      );
    }
    const compression = this.#window[typeAt]!;
    if (compression === COMPRESSION.none) {
      this.bytes = this.#window;
      this.start = at;
      this.end = typeAt;
    } else if (compression === COMPRESSION.snappy) {
      this.end = this.#snappy.decode(this.#window, at, typeAt, where);
      this.bytes = this.#snappy.bytes;
      this.start = 0;
    } else {
      throw new CorruptError('level.block.malformed', `compression ${compression} is unknown`, { where });
    }
  }

  /** Loads `size` bytes from file offset `offset` into the read buffer and returns their index in that buffer. */
  #fill(source: Source, offset: number, size: number, limit: number): number {
    const at = offset - this.#windowAt;
    if (source === this.#source && at >= 0 && at + size <= this.#filled) return at;
    const isNext = source === this.#source && at >= 0 && at <= this.#filled;
    const wanted = isNext ? Math.min(WINDOW_MAX, this.#window.length * 4) : this.#window.length;
    if (Math.max(wanted, size) > this.#window.length) this.#window = new Uint8Array(Math.max(wanted, size));
    // Invalidates the window first, so that a failed read leaves no stale bytes.
    this.#source = undefined;
    const count = Math.min(this.#window.length, limit - offset);
    source.readInto(offset, this.#window.subarray(0, count));
    this.#source = source;
    this.#windowAt = offset;
    this.#filled = count;
    return 0;
  }
}
