/**
 * Reads one segment record by record through a read buffer, called the window. Checks the frames and the running CRC,
 * and continues after a damaged record if its frame length is usable. `reader.ts` interprets the records.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import type { Source } from '../../base/fs/source.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import type { ErrorCode } from '../../errors.ts';
import { CorruptError } from '../../errors.ts';
import { record as recordMessage } from '../proto/walpb.ts';
import { shortVarint, varintSize } from './entry.ts';
import { decodeFrame, FRAME_WORD_SIZE, RECORD_SIZE_MAX, RECORD_TYPE, SECTOR_SIZE } from './layout.ts';

/** Damage found in a record. */
export interface RecordFault {
  code: ErrorCode;
  message: string;
  /** Whether a sector of the frame is all zero. In the last segment, this indicates a torn write. */
  hasZeroSector: boolean;
}

export interface WalRecord {
  /** File offset of the frame. */
  offset: number;
  /** Size of the frame in bytes, including padding. */
  size: number;
  /** One of `RECORD_TYPE`, or 0 if the record could not be decoded. */
  type: number;
  /** The stored CRC. */
  crc: number;
  /** The record's data. It is a view of the read buffer and is valid until the next record is read. */
  data: Uint8Array;
  /** File offset of `data`. */
  dataOffset: number;
  isPaddingClean: boolean;
  /**
   * Whether the CRC could be verified. It is false for the first record after damage, as the previous CRC is unknown.
   */
  isVerified: boolean;
  fault?: RecordFault;
}

/**
 * How a segment ends:
 * - `end`: at the end of a frame.
 * - `preallocated`: with zeros up to the end of the file.
 * - `torn`: inside a frame, or at a zero length word that is followed by data.
 * - `corrupt`: at bytes that etcd cannot have written.
 */
export interface SegmentEnd {
  verdict: 'end' | 'preallocated' | 'torn' | 'corrupt';
  /** File offset after the last frame. */
  offset: number;
  code?: ErrorCode;
  message?: string;
  /** Whether the file ends inside the frame. */
  isTruncated?: true;
}

interface SegmentOptions {
  /** The running CRC before the first frame; 0 for the first segment that is read. */
  crc?: number;
  /** Offset of the first frame to read. Without `crc`, the CRC of that record is accepted as stored. */
  offset?: number;
  /** Ends the segment at the first frame with bytes that no valid CRC covers, instead of following its length. */
  isStrict?: boolean | undefined;
  windowBytes?: number;
  /** Read buffer to reuse. */
  window?: Uint8Array | undefined;
  /** Skips the CRCs, for records that an earlier pass has verified. */
  isCrcSkipped?: boolean;
}

const WINDOW_SIZE = 256 << 10;
const ZEROS = new Uint8Array(1 << 16);
const NOTHING = new Uint8Array();

export class SegmentReader {
  readonly #source: Source;
  readonly #isCrcSkipped: boolean;
  readonly #isStrict: boolean;
  #window: Uint8Array;
  #view: DataView;
  /** File offset of the window, and the number of valid bytes in it. */
  #windowAt = 0;
  #filled = 0;
  #isChainKnown: boolean;
  /**
   * The CRC computed for the last record, if it differed from the stored one. If only the stored CRC was damaged, the
   * next record continues from this value.
   */
  #otherCrc: number | undefined;
  /** File offset of the next frame. */
  offset: number;
  /** Running CRC of all data up to `offset`. */
  crc: number;
  /** How the segment ended. Undefined until `next` has returned undefined. */
  end: SegmentEnd | undefined;

  constructor(source: Source, options: SegmentOptions = {}) {
    this.#isCrcSkipped = options.isCrcSkipped ?? false;
    this.#isStrict = options.isStrict ?? false;
    this.#source = source;
    this.offset = options.offset ?? 0;
    this.#isChainKnown = options.offset === undefined || options.crc !== undefined;
    this.#window = options.window ?? new Uint8Array(options.windowBytes ?? WINDOW_SIZE);
    this.#view = new DataView(this.#window.buffer);
    this.crc = options.crc ?? 0;
  }

  /** The read buffer, for reuse by the next reader. It grows to fit the largest record. */
  get window(): Uint8Array {
    return this.#window;
  }

  /** Returns the next record, or undefined at the end. Throws only the source's errors. */
  next(): WalRecord | undefined {
    if (this.end) return undefined;
    const rest = this.#source.size - this.offset;
    if (rest === 0) return this.#finish({ verdict: 'end', offset: this.offset });
    if (rest < FRAME_WORD_SIZE) return this.#truncated(`${rest} bytes are left, too few for a length`);
    let at = this.#fill(FRAME_WORD_SIZE);
    const low = this.#view.getUint32(at, true);
    const high = this.#view.getUint32(at + 4, true);
    if (low === 0 && high === 0) return this.#finishAtZeroWord();
    const frame = decodeFrame(low, high);
    if (!frame || frame.length > RECORD_SIZE_MAX) return this.#badLength(low, high);
    const size = FRAME_WORD_SIZE + frame.length + frame.padding;
    if (size > rest) {
      return this.#truncated(
        `a record of ${frame.length} bytes begins, but only ${rest - FRAME_WORD_SIZE} are left`,
      );
    }
    at = this.#fill(size);
    const offset = this.offset;
    const start = at + FRAME_WORD_SIZE;
    const found = this.#parse(start, start + frame.length, offset);
    found.size = size;
    found.isPaddingClean = isZeroRun(this.#window, start + frame.length, at + size);
    if (!this.#isCrcSkipped) this.#verify(found);
    if (found.fault)
      found.fault.hasZeroSector = hasZeroSector(this.#window.subarray(start, at + size), offset + 8);
    if (this.#isStrict && !isCoveredByCrc(found)) return this.#finish(endAt(found));
    this.offset = offset + size;
    return found;
  }

  /** Loads `count` bytes at `offset` into the window and returns their index. */
  #fill(count: number): number {
    const at = this.offset - this.#windowAt;
    if (at >= 0 && at + count <= this.#filled) return at;
    const kept = Math.max(0, Math.min(this.#filled, this.#filled - at));
    let into = this.#window;
    if (count > into.length) into = new Uint8Array(Math.max(count, into.length * 2));
    into.set(this.#window.subarray(this.#filled - kept, this.#filled));
    const wanted = Math.min(into.length, this.#source.size - this.offset);
    this.#source.readInto(this.offset + kept, into.subarray(kept, wanted));
    if (into !== this.#window) {
      this.#window = into;
      this.#view = new DataView(into.buffer);
    }
    this.#windowAt = this.offset;
    this.#filled = wanted;
    return 0;
  }

  /** Parses a record. The fast path handles type, crc and data in this order and in shortest form. */
  #parse(start: number, end: number, offset: number): WalRecord {
    const bytes = this.#window;
    let at = start + 3;
    if (end - start >= 4 && bytes[start] === 0x08 && bytes[start + 1]! < 0x80 && bytes[start + 2] === 0x10) {
      const type = bytes[start + 1]!;
      const crc = shortVarint(bytes, at, end);
      const crcSize = varintSize;
      at += crcSize;
      if (crcSize > 0 && at === end) return recordAt(offset, type, crc, NOTHING, offset + 8 + end - start);
      if (crcSize > 0 && bytes[at] === 0x1a) {
        const length = shortVarint(bytes, at + 1, end);
        at += 1 + varintSize;
        if (varintSize > 0 && at + length === end)
          return recordAt(offset, type, crc, bytes.subarray(at, end), offset + 8 + at - start);
      }
    }
    return this.#parseSlowly(start, end, offset);
  }

  #parseSlowly(start: number, end: number, offset: number): WalRecord {
    const bytes = this.#window.subarray(start, end);
    try {
      const {
        type,
        crc,
        data = NOTHING,
      } = recordMessage.decode(bytes, {
        file: this.#source.name,
        offset: offset + FRAME_WORD_SIZE,
      });
      const dataAt = data.length === 0 ? bytes.length : data.byteOffset - bytes.byteOffset;
      return recordAt(offset, type, crc, data, offset + FRAME_WORD_SIZE + dataAt);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      const found = recordAt(offset, 0, 0, bytes, offset + FRAME_WORD_SIZE);
      found.fault = { code: 'wal.record.malformed', message: error.message, hasZeroSector: false };
      return found;
    }
  }

  #verify(found: WalRecord): void {
    found.isVerified = this.#isChainKnown;
    if (found.fault) {
      this.#isChainKnown = false;
      return;
    }
    if (found.type === RECORD_TYPE.crc) {
      // A reader that has just started has no running CRC to compare with, so it accepts the CRC in this record.
      const isExpected = !this.#isChainKnown || this.crc === 0 || found.crc === this.crc;
      if (!isExpected && found.crc !== this.#otherCrc) found.fault = crcFault(found.crc, this.crc);
      this.#setCrc(found.crc);
      return;
    }
    const crc = crc32c(found.data, this.crc);
    if (!this.#isChainKnown || crc === found.crc) return this.#setCrc(found.crc);
    if (this.#otherCrc !== undefined && crc32c(found.data, this.#otherCrc) === found.crc) {
      return this.#setCrc(found.crc);
    }
    found.fault = crcFault(found.crc, crc);
    this.#setCrc(found.crc);
    this.#otherCrc = crc;
  }

  #setCrc(crc: number): void {
    this.crc = crc;
    this.#isChainKnown = true;
    this.#otherCrc = undefined;
  }

  #finish(end: SegmentEnd): undefined {
    this.end = end;
    return undefined;
  }

  #truncated(message: string): undefined {
    return this.#finish({
      verdict: 'torn',
      offset: this.offset,
      code: 'wal.torn',
      message,
      isTruncated: true,
    });
  }

  #badLength(low: number, high: number): undefined {
    const word = `0x${high.toString(16).padStart(8, '0')}${low.toString(16).padStart(8, '0')}`;
    const message = `${word} is not a valid record length`;
    return this.#finish({ verdict: 'corrupt', offset: this.offset, code: 'wal.record.length', message });
  }

  #finishAtZeroWord(): undefined {
    const offset = this.offset;
    const used = this.#firstUsed(offset);
    if (used === undefined) return this.#finish({ verdict: 'preallocated', offset });
    // Differs from etcd, which treats a zero length as the end without reading further.
    const message = `a zero length, but bytes follow at ${used}`;
    return this.#finish({ verdict: 'torn', offset, code: 'wal.torn', message });
  }

  /** Returns the file offset of the first non-zero byte at or after `from`. */
  #firstUsed(from: number): number | undefined {
    for (let at = from; at < this.#source.size;) {
      const chunk = this.#window.subarray(0, Math.min(this.#window.length, this.#source.size - at));
      this.#filled = 0;
      this.#source.readInto(at, chunk);
      const used = firstNonZero(chunk, 0, chunk.length);
      if (used >= 0) return at + used;
      at += chunk.length;
    }
    return undefined;
  }
}

function recordAt(
  offset: number,
  type: number,
  crc: number,
  data: Uint8Array,
  dataOffset: number,
): WalRecord {
  return { offset, size: 0, type, crc, data, dataOffset, isPaddingClean: true, isVerified: true };
}

/** Returns whether the frame is valid, and ends in data and padding. The CRC covers only the data. */
function isCoveredByCrc({ fault, type, data, dataOffset, offset, size, isPaddingClean }: WalRecord): boolean {
  const endsInData = data.length > 0 && offset + size - dataOffset - data.length < FRAME_WORD_SIZE;
  return !fault && type !== RECORD_TYPE.crc && endsInData && isPaddingClean;
}

/** Returns the end of a segment at a record that is not used. With an unwritten sector, that is a torn write. */
export function endAt({ offset, fault }: WalRecord): SegmentEnd {
  const { code = 'wal.record.malformed', message = 'no CRC covers the end of the record' } = fault ?? {};
  if (!fault?.hasZeroSector) return { verdict: 'corrupt', offset, code, message };
  const reason = `a sector of the record was never written: ${message}`;
  return { verdict: 'torn', offset, code: 'wal.torn', message: reason };
}

function crcFault(stored: number, computed: number): RecordFault {
  return {
    code: 'wal.record.crc',
    message: `the record has CRC ${crcText(stored)}, but the computed CRC is ${crcText(computed)}`,
    hasZeroSector: false,
  };
}

function crcText(crc: number): string {
  return `0x${crc.toString(16).padStart(8, '0')}`;
}

/**
 * Returns whether `bytes`, split at sector boundaries, has a part that is all zeros. `offset` is the file offset of
 * `bytes`.
 */
function hasZeroSector(bytes: Uint8Array, offset: number): boolean {
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + SECTOR_SIZE - ((offset + at) % SECTOR_SIZE));
    if (isZeroRun(bytes, at, end)) return true;
    at = end;
  }
  return false;
}

function isZeroRun(bytes: Uint8Array, start: number, end: number): boolean {
  return firstNonZero(bytes, start, end) < 0;
}

function firstNonZero(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at += ZEROS.length) {
    const stop = Math.min(end, at + ZEROS.length);
    if (stop - at > 64 && compareBytes(bytes.subarray(at, stop), ZEROS.subarray(0, stop - at)) === 0)
      continue;
    for (let i = at; i < stop; i++) if (bytes[i] !== 0) return i;
  }
  return -1;
}
