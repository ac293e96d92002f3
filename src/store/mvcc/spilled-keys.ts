/** Sorted runs of keys in a temporary file. Each packed entry is followed by its key, padded to 8 bytes. */
import { compareBytes, partitionPoint } from '../../base/bytes/order.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { ScratchFile } from '../../base/fs/scratch-file.ts';
import { ENTRY_WORDS, type PackedEntry, WORD } from './key-entry.ts';

const ENTRY_SIZE = ENTRY_WORDS * 4;
const ALIGNMENT = 8;
/** Size of one read or write. */
const CHUNK_SIZE = 1 << 20;
/** Distance between two marks, and the size of a read that starts at one. */
const MARK_SPACING = 16 << 10;
/** Number of bytes that a mark keeps of its key. */
const MARK_KEY_BYTES = 512;

const roomFor = (keySize: number): number => ENTRY_SIZE + Math.ceil(keySize / ALIGNMENT) * ALIGNMENT;

interface Buffered {
  bytes: Uint8Array;
  words: Uint32Array;
  floats: Float64Array;
}

function bufferOf(size: number): Buffered {
  const bytes = new Uint8Array(size);
  return { bytes, words: new Uint32Array(bytes.buffer), floats: new Float64Array(bytes.buffer) };
}

/** The start of an entry's key, with its file offset. Marks stay in memory, so that a search reads little of a run. */
interface Mark {
  key: Uint8Array;
  at: number;
}

export class SpilledKeys {
  readonly #file: ScratchFile;
  readonly #runs: Array<{ start: number; end: number; marks: Mark[] }> = [];

  constructor(disk: Disk) {
    this.#file = new ScratchFile(disk);
  }

  /** Appends a run. Its entries must be sorted. */
  add(entries: Iterable<PackedEntry>): void {
    const start = this.#file.size;
    let chunk = bufferOf(CHUNK_SIZE);
    let used = 0;
    const marks: Mark[] = [];
    const flush = (): void => {
      this.#file.append(chunk.bytes.subarray(0, used));
      used = 0;
    };
    for (const { words, at, key } of entries) {
      const room = roomFor(key.length);
      if (used + room > chunk.bytes.length) flush();
      if (room > chunk.bytes.length) chunk = bufferOf(room);
      const offset = this.#file.size + used;
      if (offset - (marks.at(-1)?.at ?? start) >= MARK_SPACING)
        marks.push({ key: new Uint8Array(key.subarray(0, MARK_KEY_BYTES)), at: offset });
      chunk.words.set(words.subarray(at, at + ENTRY_WORDS), used >>> 2);
      chunk.bytes.set(key, used + ENTRY_SIZE);
      used += room;
    }
    flush();
    this.#runs.push({ start, end: this.#file.size, marks });
  }

  /**
   * Returns one iterator per run, oldest run first, which starts at the key `from`. Each entry is valid only until the
   * next entry of the same run is read.
   */
  runs(from?: Uint8Array): Array<Generator<PackedEntry, void>> {
    const head = from?.subarray(0, MARK_KEY_BYTES);
    return this.#runs.map(({ start, end, marks }) => {
      const mark = head && marks[partitionPoint(marks, ({ key }) => compareBytes(key, head) < 0) - 1];
      const part = { start: mark?.at ?? start, end, chunkSize: from ? MARK_SPACING : CHUNK_SIZE };
      return new RunReader(this.#file, part).entries(from);
    });
  }

  close(): void {
    this.#file.close();
  }
}

class RunReader {
  readonly #file: ScratchFile;
  readonly #end: number;
  /** File offset of the next read. */
  #next: number;
  #chunk: Buffered;
  /** Number of bytes in the chunk, and the read position within it. */
  #filled = 0;
  #at = 0;

  constructor(
    file: ScratchFile,
    { start, end, chunkSize }: { start: number; end: number; chunkSize: number },
  ) {
    this.#file = file;
    this.#next = start;
    this.#end = end;
    this.#chunk = bufferOf(Math.min(chunkSize, end - start));
  }

  /** Skips the keys before `from`. */
  *entries(from?: Uint8Array): Generator<PackedEntry, void> {
    while (this.#next < this.#end || this.#at < this.#filled) {
      this.#need(ENTRY_SIZE);
      const keySize = this.#chunk.words[(this.#at >>> 2) + WORD.size]!;
      const room = roomFor(keySize);
      this.#need(room);
      const keyStart = this.#at + ENTRY_SIZE;
      const { words, floats, bytes } = this.#chunk;
      const key = bytes.subarray(keyStart, keyStart + keySize);
      if (!from || compareBytes(key, from) >= 0) yield { words, floats, at: this.#at >>> 2, key };
      this.#at += room;
    }
  }

  /** Ensures that the chunk holds the next `size` bytes. */
  #need(size: number): void {
    if (this.#filled - this.#at >= size) return;
    const rest = this.#chunk.bytes.slice(this.#at, this.#filled);
    if (size > this.#chunk.bytes.length) this.#chunk = bufferOf(size);
    const { bytes } = this.#chunk;
    bytes.set(rest);
    const count = Math.min(bytes.length - rest.length, this.#end - this.#next);
    this.#file.readInto(this.#next, bytes.subarray(rest.length, rest.length + count));
    this.#next += count;
    this.#filled = rest.length + count;
    this.#at = 0;
  }
}
