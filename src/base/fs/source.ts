/**
 * Read-only byte sources: a file, memory, or a prefix of another source. A read returns exactly the requested bytes or
 * throws.
 */
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { CorruptError, ToolError } from '../../errors.ts';
import { ioError } from './io-error.ts';
import { ReadAhead } from './read-ahead.ts';
import { withResolved } from './resolution.ts';

/** Blocks of 512 bytes between two hints that show a cold file. Program code and metadata cause fewer. */
const COLD_BLOCKS_MIN = 2048;

export interface Source {
  /** Name used in messages. */
  readonly name: string;
  /** Size in bytes at the time of opening. */
  readonly size: number;
  /** Fills `into` with the bytes at `offset`. Throws `io.short-read` if the source ends too early. */
  readInto(offset: number, into: Uint8Array): void;
  /** Hints that the reader will read most of the content, so that the source can prefetch it. Idempotent. */
  readAhead?(): void;
  close(): void;
}

/** Reads `length` bytes at `offset` into a new buffer. */
export function readAt(source: Source, offset: number, length: number): Uint8Array {
  if (offset < 0 || length < 0 || offset + length > source.size) {
    throw new CorruptError(
      'io.short-read',
      `${length} bytes were expected, but the file has ${source.size}`,
      {
        where: { file: source.name, offset },
      },
    );
  }
  const into = new Uint8Array(length);
  source.readInto(offset, into);
  return into;
}

/** Returns a view of the first `size` bytes of `source`. Closing it closes `source`. */
export function limitSource(source: Source, size: number): Source {
  return {
    name: source.name,
    size: Math.min(size, source.size),
    readInto: (offset, into) => source.readInto(offset, into),
    close: () => source.close(),
  };
}

/** Opens a regular file read-only. Throws `ToolError` with an `io.` code. */
export function openFile(path: string): FileSource {
  return new FileSource(path);
}

export class FileSource implements Source {
  readonly name: string;
  readonly size: number;
  readonly fd: number;
  /** Modification time in nanoseconds. Together with the inode, it detects a replaced file. */
  readonly modifiedNs: bigint;
  /** Device, inode, size and modification time at the time of opening. */
  readonly fingerprint: string;
  readonly #path: string;
  #isOpen = true;
  #ahead: ReadAhead | undefined;
  /** Number of blocks that the process had read from disks when `readAhead` was last called. */
  #blocksAtLastHint: number | undefined;

  /** `name` is used in messages. */
  constructor(path: string, name = path) {
    this.#path = path;
    this.name = name;
    try {
      // Without O_NONBLOCK, opening a pipe blocks until it has a writer.
      this.fd = withResolved(path, 'read', (at) => openSync(at, constants.O_RDONLY | constants.O_NONBLOCK));
    } catch (error) {
      throw ioError(error, { operation: 'open', path: name });
    }
    const stat = fstatSync(this.fd, { bigint: true });
    if (!stat.isFile()) {
      closeSync(this.fd);
      throw new ToolError('io.not-a-file', `${name} is not a regular file`, {
        where: { file: name },
        ...(stat.isFIFO() ? { hint: 'a pipe can be read only once: write it to a file first' } : {}),
      });
    }
    this.size = Number(stat.size);
    this.modifiedNs = stat.mtimeNs;
    this.fingerprint = `${stat.dev} ${stat.ino} ${stat.size} ${stat.mtimeNs}`;
  }

  readInto(offset: number, into: Uint8Array): void {
    let done = 0;
    while (done < into.length) {
      let count: number;
      try {
        count = readSync(this.fd, into, done, into.length - done, offset + done);
      } catch (error) {
        throw ioError(error, { operation: 'read', path: this.name });
      }
      if (count === 0) {
        throw new CorruptError(
          'io.short-read',
          `${into.length} bytes were expected, but the file ended after ${done}; is it still being written?`,
          { where: { file: this.name, offset: offset + done } },
        );
      }
      done += count;
    }
  }

  /** Starts prefetching once reads go to the disk. For a file in the page cache, prefetching would only cost time. */
  readAhead(): void {
    if (this.#ahead) return;
    const blocks = process.resourceUsage().fsRead;
    const isCold = blocks - (this.#blocksAtLastHint ?? blocks) >= COLD_BLOCKS_MIN;
    this.#blocksAtLastHint = blocks;
    if (isCold) this.#ahead = new ReadAhead(this.#path, this.size);
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#ahead?.stop();
    closeSync(this.fd);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** A source backed by a buffer. */
export class MemorySource implements Source {
  readonly name: string;
  readonly size: number;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array, name = 'memory') {
    this.#bytes = bytes;
    this.size = bytes.length;
    this.name = name;
  }

  readInto(offset: number, into: Uint8Array): void {
    if (offset < 0 || offset + into.length > this.size) {
      throw new CorruptError(
        'io.short-read',
        `${into.length} bytes were expected, ${this.size - offset} are there`,
        {
          where: { file: this.name, offset },
        },
      );
    }
    into.set(this.#bytes.subarray(offset, offset + into.length));
  }

  close(): void {}
}
