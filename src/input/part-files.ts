/**
 * Writes the parts of an archive as files below a directory. Chunks of zeros, which make up most of a new WAL segment,
 * are written as holes in a sparse file.
 */
import { utimesSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findNonzeroByte } from '../base/fs/chunks.ts';
import type { Disk } from '../base/fs/disk.ts';

const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

interface PartFile {
  append(chunk: Uint8Array): void;
  close(): void;
}

export class PartFiles {
  readonly #directory: string;
  readonly #disk: Disk;
  readonly #directories = new Set<string>();
  readonly #names = new Set<string>();

  constructor(directory: string, disk: Disk) {
    this.#directory = directory;
    this.#disk = disk;
  }

  /** Creates the file of a part, replacing an earlier one. `writtenAt` becomes its mtime. Throws `io.` errors. */
  create(name: string, writtenAt?: Date): PartFile {
    const path = join(this.#directory, name);
    const disk = this.#disk;
    this.#makeDirectory(dirname(path));
    this.remove(name);
    const fd = disk.create(path, FILE_MODE);
    this.#names.add(name);
    let size = 0;
    let isHole = false;
    return {
      append(chunk) {
        isHole = findNonzeroByte(chunk) === -1;
        if (!isHole) disk.write(fd, chunk, size);
        size += chunk.length;
      },
      close() {
        try {
          if (isHole) disk.truncate(fd, size);
        } finally {
          disk.close(fd);
        }
        if (writtenAt) utimesSync(path, writtenAt, writtenAt);
      },
    };
  }

  /** Removes the file of a part, if there is one. */
  remove(name: string): void {
    if (this.#names.delete(name)) this.#disk.remove(join(this.#directory, name));
  }

  #makeDirectory(path: string): void {
    if (path === this.#directory || this.#directories.has(path)) return;
    this.#makeDirectory(dirname(path));
    this.#disk.makeDirectory(path, DIRECTORY_MODE);
    this.#directories.add(path);
  }
}
