/**
 * Reads the rows of one table block. Keys are prefix-compressed, and a list of restart points at the end locates the
 * uncompressed keys. Source: LevelDB 1.20 table/block_builder.cc, block.cc.
 */
import { compareRuns, showBytes } from '../../base/bytes/order.ts';
import { CorruptError, type Where } from '../../errors.ts';
import { readU32, ROW_TYPE, TAG_SIZE } from './layout.ts';
import type { VersionedRow } from './row.ts';

const NOTHING = new Uint8Array();
/** Limit for the upper 32 bits of a key's tag. From this value on, the sequence number would exceed 2^53−1. */
const TAG_HIGH_LIMIT = 2 ** 29;

export class BlockCursor implements VersionedRow {
  keyBytes: Uint8Array = new Uint8Array(256);
  readonly keyStart = 0;
  /** End of the key, excluding its tag (sequence number and type). */
  keyEnd = 0;
  sequence = 0;
  isDeletion = false;
  valueBytes: Uint8Array = NOTHING;
  valueStart = 0;
  valueEnd = 0;
  /** Size of the stored key in bytes, including the tag. */
  #keySize = 0;
  #start = 0;
  #at = 0;
  /** Index at which the rows end and the list of restart points begins. */
  #end = 0;
  #restartCount = 0;
  #where: Where = {};

  /** Loads `bytes[start, end)` and positions the cursor before the first row. Throws `CorruptError`. */
  load(bytes: Uint8Array, start: number, end: number, where: Where): void {
    this.#where = where;
    this.valueBytes = bytes;
    this.#start = start;
    this.#at = start;
    this.#keySize = 0;
    this.#end = start;
    this.#restartCount = end - start >= 4 ? readU32(bytes, end - 4) : Infinity;
    const rowsEnd = end - 4 - this.#restartCount * 4;
    if (!(rowsEnd >= start) || this.#restartCount === 0)
      throw this.#malformed('its restart points do not fit');
    this.#end = rowsEnd;
  }

  /** Moves the cursor to the end. */
  clear(): void {
    this.#at = this.#end;
  }

  /** Advances to the next row without decoding its tag. Throws `CorruptError`. */
  nextRaw(): boolean {
    if (this.#at >= this.#end) return false;
    const shared = this.#length();
    const own = this.#length();
    const valueSize = this.#length();
    const at = this.#at;
    const size = shared + own;
    if (shared > this.#keySize || at + own + valueSize > this.#end)
      throw this.#malformed('a row extends beyond the block');
    if (size > this.keyBytes.length) {
      const larger = new Uint8Array(size * 2);
      larger.set(this.keyBytes.subarray(0, shared));
      this.keyBytes = larger;
    }
    const { keyBytes, valueBytes } = this;
    for (let i = 0; i < own; i++) keyBytes[shared + i] = valueBytes[at + i]!;
    this.#keySize = size;
    this.keyEnd = size - TAG_SIZE;
    this.valueStart = at + own;
    this.valueEnd = at + own + valueSize;
    this.#at = this.valueEnd;
    return true;
  }

  /** Advances to the next data row. Throws `CorruptError`. */
  next(): boolean {
    if (!this.nextRaw()) return false;
    this.#readTag();
    return true;
  }

  /**
   * Decodes the sequence number and type from the tag at the end of the current key. Index rows do not need this step,
   * because their tags have no meaning.
   */
  #readTag(): void {
    const at = this.keyEnd;
    if (at < 0) throw this.#malformed('a key is too short');
    const low = readU32(this.keyBytes, at);
    const high = readU32(this.keyBytes, at + 4);
    const type = low & 0xff;
    if (type > ROW_TYPE.value || high >= TAG_HIGH_LIMIT) throw this.#malformed('a key has an impossible tag');
    this.isDeletion = type === ROW_TYPE.deletion;
    this.sequence = high * 2 ** 24 + (low >>> 8);
  }

  /** Seeks to the first data row with a key >= `key`. Throws `CorruptError`. */
  seek(key: Uint8Array): boolean {
    if (!this.seekRaw(key)) return false;
    this.#readTag();
    return true;
  }

  /** Like `seek`, but for an index block. */
  seekRaw(key: Uint8Array): boolean {
    let low = 0;
    let high = this.#restartCount - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      this.#restart(middle);
      if (this.nextRaw() && this.#isBelow(key)) low = middle;
      else high = middle - 1;
    }
    this.#restart(low);
    while (this.nextRaw()) if (!this.#isBelow(key)) return true;
    return false;
  }

  #restart(index: number): void {
    const at = this.#start + readU32(this.valueBytes, this.#end + index * 4);
    if (at > this.#end) throw this.#malformed('a restart point is outside the block');
    this.#at = at;
    this.#keySize = 0;
  }

  #isBelow(key: Uint8Array): boolean {
    return compareRuns(this.keyBytes, 0, this.keyEnd, key, 0, key.length) < 0;
  }

  /**
   * Reads a varint of up to 35 bits. Returns Infinity for a malformed varint, so that the caller's bounds check fails.
   */
  #length(): number {
    const bytes = this.valueBytes;
    let byte = bytes[this.#at++]!;
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    for (let i = 1, scale = 128; i < 5; i++, scale *= 128) {
      byte = bytes[this.#at++]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return Infinity;
  }

  /**
   * Returns the error for a malformed block. Moves the cursor to the end of the block, so that a lenient reader
   * continues with the next block.
   */
  #malformed(what: string): CorruptError {
    this.#at = this.#end;
    const key = this.#keySize > TAG_SIZE ? ` after ${showBytes(this.keyBytes.subarray(0, this.keyEnd))}` : '';
    return new CorruptError('level.block.malformed', `a block of a table is malformed: ${what}${key}`, {
      where: this.#where,
    });
  }
}
