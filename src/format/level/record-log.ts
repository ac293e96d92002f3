/**
 * Reads the record format of LevelDB's logs and manifest: 32 KiB blocks of fragments, each with a CRC. The reader
 * distinguishes torn writes from damage:
 *
 * - Torn: the file ends inside the last fragment, or is zero from one of its sectors to the end. A killed process, a
 *   lost page or an active writer causes this. The record never took effect.
 * - Damage: everything else. This includes an apparently torn fragment whose length alone is wrong: intact fragments
 *   follow up to the end of the file, or its CRC matches the remaining bytes.
 *
 * After damage, the reader resumes at the next valid chain of fragments. Source: LevelDB 1.20 db/log_writer.cc.
 */
import type { Source } from '../../base/fs/source.ts';
import { CorruptError, type ErrorCode } from '../../errors.ts';
import {
  LOG_BLOCK_SIZE,
  PIECE_SIZE_MAX,
  readU32,
  RECORD_HEAD_SIZE,
  FRAGMENT_TYPE,
  storedCrc,
} from './layout.ts';
import { findFragment, isZeroRun, type SearchBudget } from './resync.ts';

/** Receives damage. A strict sink throws it; a lenient sink records it, and reading continues. */
export type FaultSink = (error: CorruptError) => void;

/** Describes how a log ends. The verdict `torn` means that the last write, which starts at `offset`, is incomplete. */
export interface RecordLogEnd {
  verdict: 'end' | 'torn';
  offset: number;
}

/** Number of bytes to read at a time. */
const WINDOW_SIZE = 32 * LOG_BLOCK_SIZE;
/** Sector size in bytes. Disks write whole sectors, so a sector of only zeros is treated as never written. */
const SECTOR_SIZE = 512;
/** Maximum number of bytes to scan when searching for fragments after damage. It covers a thousand damaged regions. */
const SEARCH_MAX = 2 ** 26;

export class RecordReader {
  readonly #source: Source;
  readonly #fault: FaultSink;
  readonly #window: Uint8Array;
  /** File offset of the window's first byte. */
  #windowAt = 0;
  #filled = 0;
  /** Index of the next fragment in the window. */
  #at = 0;
  /** The record being assembled from fragments. */
  #joined = new Uint8Array(0);
  #joinedSize = 0;
  #isInside = false;
  /** Set after damage, to suppress findings for fragments whose first fragment was lost. */
  #isResyncing = false;
  readonly #budget: SearchBudget = { bytes: SEARCH_MAX };
  #zerosFrom: number | undefined;
  /** File offset of the last record read. */
  recordOffset = 0;
  /** Describes how the log ended. It is set once `next` has returned undefined. */
  end: RecordLogEnd | undefined;

  constructor(source: Source, fault: FaultSink) {
    this.#source = source;
    this.#fault = fault;
    this.#window = new Uint8Array(Math.min(WINDOW_SIZE, source.size));
  }

  /** File offset of the next unread byte. */
  get position(): number {
    return this.#windowAt + this.#at;
  }

  /** Returns the next complete record, or undefined at the end. The record is a view, valid until the next call. */
  next(): Uint8Array | undefined {
    while (!this.end) {
      const limit = this.#blockEnd();
      const start = this.#at;
      if (start === limit) {
        this.end = this.#isInside ? this.#torn() : { verdict: 'end', offset: this.#windowAt + start };
      } else if (limit - start < RECORD_HEAD_SIZE) this.#skipTrailer(limit);
      else {
        const size = this.#fragmentSize(limit);
        if (size === undefined) continue;
        this.#at = start + RECORD_HEAD_SIZE + size;
        const record = this.#join(this.#window[start + 6]!, start, size);
        if (record) return record;
      }
    }
    return undefined;
  }

  /** Loads the block of the next fragment and returns the index of its end in the window. */
  #blockEnd(): number {
    if (this.#at === this.#filled && this.#windowAt + this.#filled < this.#source.size) {
      this.#windowAt += this.#filled;
      this.#filled = Math.min(this.#window.length, this.#source.size - this.#windowAt);
      this.#source.readInto(this.#windowAt, this.#window.subarray(0, this.#filled));
      this.#at = 0;
    }
    return Math.min(this.#filled, (Math.floor(this.#at / LOG_BLOCK_SIZE) + 1) * LOG_BLOCK_SIZE);
  }

  /**
   * Skips the zero padding at the end of a block. If the file ends before the block is full, the remaining bytes are
   * treated as a torn write instead.
   */
  #skipTrailer(limit: number): void {
    const isBlockFull = limit % LOG_BLOCK_SIZE === 0;
    if (!isBlockFull) {
      this.end = this.#torn();
      return;
    }
    if (!isZeroRun(this.#window, this.#at, limit)) {
      this.#report('level.log.padding', 'the bytes behind the last record of a block are not zero');
    }
    this.#at = limit;
  }

  /**
   * Returns the size of the next fragment. If the fragment is invalid, moves `#at` to the position where reading
   * resumes and returns undefined.
   */
  #fragmentSize(limit: number): number | undefined {
    const bytes = this.#window;
    const at = this.#at;
    const size = bytes[at + 4]! | (bytes[at + 5]! << 8);
    const type = bytes[at + 6]!;
    const stored = readU32(bytes, at);
    const end = at + RECORD_HEAD_SIZE + size;
    const isKnown = type >= FRAGMENT_TYPE.full && type <= FRAGMENT_TYPE.last;
    if (isKnown && end <= limit && storedCrc(bytes, at + 6, end) === stored) return size;

    if (this.#isNeverWritten(end)) {
      this.end = this.#torn();
      return undefined;
    }
    const isLastBlock = this.#windowAt + limit === this.#source.size;
    const blockEnd = (Math.floor(at / LOG_BLOCK_SIZE) + 1) * LOG_BLOCK_SIZE;
    if (isKnown && isLastBlock && end > limit && end <= blockEnd) {
      if (storedCrc(bytes, at + 6, limit) === stored) {
        this.#report(
          'level.log.length',
          `a record has length ${size}, but its checksum matches all remaining bytes`,
        );
        return limit - at - RECORD_HEAD_SIZE;
      }
      if (findFragment(bytes, { from: at + 1, limit, mayBeTorn: false }, this.#budget) === undefined) {
        this.end = this.#torn();
        return undefined;
      }
    }
    if (!isKnown) this.#report('level.log.type', `${type} is not a valid record type`);
    else if (end > limit)
      this.#report('level.log.length', `a record of ${size} bytes does not fit into its block`);
    else this.#report('level.log.checksum', `a record of ${size} bytes does not match its checksum`);
    this.#drop();
    this.#at =
      findFragment(bytes, { from: at + 1, likely: end, limit, mayBeTorn: isLastBlock }, this.#budget) ??
      limit;
    return undefined;
  }

  /** Returns whether the file is all zeros from a sector boundary before window index `end` onwards. */
  #isNeverWritten(end: number): boolean {
    this.#zerosFrom ??= endOfData(this.#source);
    const sector = Math.ceil(this.#zerosFrom / SECTOR_SIZE) * SECTOR_SIZE;
    return (
      this.#zerosFrom <= this.#windowAt + this.#at ||
      sector < Math.min(this.#windowAt + end, this.#source.size)
    );
  }

  #join(type: number, start: number, size: number): Uint8Array | undefined {
    const data = this.#window.subarray(start + RECORD_HEAD_SIZE, start + RECORD_HEAD_SIZE + size);
    const isStart = type === FRAGMENT_TYPE.full || type === FRAGMENT_TYPE.first;
    if (isStart === this.#isInside) {
      // Old LevelDB versions could write an empty first fragment and then restart the record.
      const isNew = isStart && this.#joinedSize === 0;
      if (!this.#isResyncing && !isNew) {
        this.#report(
          'level.log.fragment',
          isStart ? 'a record has no end' : 'a record has no beginning',
          start,
        );
      }
      this.#drop();
      if (!isStart) return undefined;
    }
    this.#isResyncing = false;
    if (isStart) this.recordOffset = this.#windowAt + start;
    if (type === FRAGMENT_TYPE.full) return data;
    this.#append(data);
    this.#isInside = type !== FRAGMENT_TYPE.last;
    if (this.#isInside) return undefined;
    const record = this.#joined.subarray(0, this.#joinedSize);
    this.#joinedSize = 0;
    return record;
  }

  #append(data: Uint8Array): void {
    const size = this.#joinedSize + data.length;
    if (size > PIECE_SIZE_MAX) {
      throw new CorruptError('level.log.length', `a record has more than ${PIECE_SIZE_MAX} bytes`, {
        where: { file: this.#source.name, offset: this.recordOffset },
      });
    }
    if (size > this.#joined.length) {
      const larger = new Uint8Array(Math.max(size, this.#joined.length * 2, LOG_BLOCK_SIZE * 2));
      larger.set(this.#joined.subarray(0, this.#joinedSize));
      this.#joined = larger;
    }
    this.#joined.set(data, this.#joinedSize);
    this.#joinedSize = size;
  }

  #drop(): void {
    this.#isInside = false;
    this.#joinedSize = 0;
    this.#isResyncing = true;
  }

  #torn(): RecordLogEnd {
    return { verdict: 'torn', offset: this.#isInside ? this.recordOffset : this.#windowAt + this.#at };
  }

  #report(code: ErrorCode, message: string, at = this.#at): void {
    const where = { file: this.#source.name, offset: this.#windowAt + at };
    this.#fault(new CorruptError(code, message, { where }));
  }
}

/** Returns the file offset after the last non-zero byte. */
function endOfData(source: Source): number {
  const chunk = new Uint8Array(Math.min(source.size, WINDOW_SIZE));
  for (let end = source.size; end > 0;) {
    const start = Math.max(0, end - chunk.length);
    const part = chunk.subarray(0, end - start);
    source.readInto(start, part);
    const last = part.findLastIndex((byte) => byte !== 0);
    if (last >= 0) return start + last + 1;
    end = start;
  }
  return 0;
}
