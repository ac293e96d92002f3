/**
 * Holds many values in little memory. All but the first go to a temporary file, in blocks with a CRC each. Where
 * `TMPDIR` has no room, they stay in memory, because a recovery must also work on a full disk.
 */
import { countPassingBuffer } from '../../base/bytes/garbage.ts';
import { realDisk } from '../../base/fs/disk.ts';
import { ScratchFile } from '../../base/fs/scratch-file.ts';
import { freeTemporaryBytes } from '../../base/fs/temporary-directory.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import { ToolError } from '../../errors.ts';

/** Size of the values that stay in memory. */
export const HELD_BYTES_MAX = 4 << 20;
/** A larger block saves system calls in a scan, but makes each lookup read more. */
const BLOCK_SIZE = 16 << 10;
const BLOCKS_PER_SPACE_CHECK = 1024;
/** Free space of `TMPDIR` that is left to others, such as the output of the command. */
const FREE_BYTES_MIN = 1 << 30;

/** Values have no defined end of life, so the file is closed when the last one is collected. */
const files = new FinalizationRegistry<ScratchFile>((file) => file.discard());

interface Block {
  owner: SpilledValues;
  /** The content, unless it is in the file. The next block reuses this buffer. */
  bytes: Uint8Array | undefined;
  offset: number;
  size: number;
  crc: number;
}

export type HeldValue = Uint8Array | SpilledValue;

/** Returns bytes that stay valid. Throws an `io.` error. */
export function readHeld(value: HeldValue | undefined): Uint8Array | undefined {
  return value instanceof SpilledValue ? value.read() : value;
}

class SpilledValue {
  readonly #block: Block;
  readonly #start: number;
  readonly length: number;

  constructor(block: Block, length: number) {
    this.#block = block;
    this.#start = block.size;
    this.length = length;
  }

  read(): Uint8Array {
    const [block, start] = [this.#block, this.#start];
    const end = start + this.length;
    return block.bytes?.slice(start, end) ?? block.owner.load(block).subarray(start, end);
  }
}

export class SpilledValues {
  #file: ScratchFile | undefined;
  #hasRoom = true;
  #addedBytes = 0;
  #writtenCount = 0;
  /** The block that is being filled. */
  #open: Block | undefined;
  #loaded: { block: Block; bytes: Uint8Array } | undefined;

  /** Takes ownership of the value. */
  add(value: Uint8Array): HeldValue {
    this.#addedBytes += value.length;
    if (this.#addedBytes <= HELD_BYTES_MAX || !this.#hasRoom) return value;
    let block = this.#open;
    if (!block || block.size + value.length > block.bytes!.length) {
      const used = block?.bytes;
      if (block) this.#hasRoom = this.#write(block);
      if (!this.#hasRoom) return value;
      const size = Math.max(BLOCK_SIZE, value.length);
      const bytes = used?.length === size ? used : allocate(size);
      this.#open = block = { owner: this, bytes, offset: 0, size: 0, crc: 0 };
    }
    const spilled = new SpilledValue(block, value.length);
    block.bytes!.set(value, block.size);
    block.size += value.length;
    countPassingBuffer(value.length);
    return spilled;
  }

  /** Returns the content of a block that is in the file. */
  load(block: Block): Uint8Array {
    if (this.#loaded?.block === block) return this.#loaded.bytes;
    countPassingBuffer(block.size);
    const bytes = allocate(block.size);
    this.#file!.readInto(block.offset, bytes);
    // A `CorruptError` would count as damage of the input.
    if (crc32c(bytes) !== block.crc)
      throw new ToolError('io.failed', 'a temporary file does not read back as it was written', {
        hint: 'set TMPDIR to a directory on another disk',
      });
    this.#loaded = { block, bytes };
    return bytes;
  }

  /** Returns false if the block must stay in memory. */
  #write(block: Block): boolean {
    const bytes = block.bytes!.subarray(0, block.size);
    try {
      const isCheckDue = this.#writtenCount++ % BLOCKS_PER_SPACE_CHECK === 0;
      if (isCheckDue && freeTemporaryBytes() < FREE_BYTES_MIN) return false;
      if (!this.#file) files.register(this, (this.#file = new ScratchFile(realDisk())));
      block.offset = this.#file.size;
      this.#file.append(bytes);
    } catch {
      return false;
    }
    block.crc = crc32c(bytes);
    block.bytes = undefined;
    return true;
  }
}

/** Returns a plain array that is not zeroed. The `slice` of a `Buffer` would not copy. */
const allocate = (size: number): Uint8Array => new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
