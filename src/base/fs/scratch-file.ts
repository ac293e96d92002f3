/** An unlinked temporary file for data that does not fit in memory. It disappears on close or process exit. */
import { readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CorruptError, ToolError } from '../../errors.ts';
import type { Disk } from './disk.ts';
import { ioError } from './io-error.ts';
import { makeTemporaryDirectory, MORE_ROOM_HINT } from './temporary-directory.ts';

const FILE_MODE = 0o600;

export class ScratchFile {
  readonly #disk: Disk;
  readonly #fd: number;
  readonly #path: string;
  /** Bytes written so far. */
  size = 0;

  /** Creates the file. Throws `io.` errors. */
  constructor(disk: Disk) {
    this.#disk = disk;
    const directory = makeTemporaryDirectory('scratch');
    this.#path = join(directory, 'file');
    try {
      this.#fd = disk.create(this.#path, FILE_MODE);
    } finally {
      // Remove the file's name immediately. The file stays usable through the open descriptor.
      rmSync(directory, { recursive: true, force: true });
    }
  }

  /** Writes `bytes` at the end of the file. Throws `io.` errors. */
  append(bytes: Uint8Array): void {
    try {
      this.#disk.write(this.#fd, bytes, this.size);
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 'io.no-space') throw error;
      const message = `no space is left in ${tmpdir()} for a temporary file, after ${this.size} bytes`;
      throw new ToolError(error.code, message, { hint: MORE_ROOM_HINT, cause: error });
    }
    this.size += bytes.length;
  }

  /** Reads bytes at `offset` into the buffer `into`. The caller must have written that range before. */
  readInto(offset: number, into: Uint8Array): void {
    for (let done = 0; done < into.length;) {
      const count = this.#read(offset + done, into.subarray(done));
      if (count === 0)
        throw new CorruptError('io.short-read', 'a temporary file lost what was written to it', {
          where: { file: this.#path, offset: offset + done },
        });
      done += count;
    }
  }

  #read(offset: number, into: Uint8Array): number {
    try {
      return readSync(this.#fd, into, 0, into.length, offset);
    } catch (error) {
      throw ioError(error, { operation: 'read', path: this.#path });
    }
  }

  close(): void {
    this.#disk.close(this.#fd);
  }

  /** Closes the file and ignores a failure, which cannot affect any data that was read from it. */
  discard(): void {
    try {
      this.close();
    } catch {}
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
