/** Unpacks the wanted parts of an archive and records them in `Contents`. */
import { basename } from 'node:path/posix';
import { Pacer } from '../base/work/pacer.ts';
import { isIncludedFile } from '../format/archive/entry-name.ts';
import type { Part } from '../format/archive/reader.ts';
import type { Contents } from './contents.ts';
import type { Context } from '../context.ts';
import { HEAD_SIZE } from './file-type.ts';
import { IncludedFileReader } from './included-files.ts';
import { MANIFEST_NAME } from './manifest.ts';
import { PartFiles } from './part-files.ts';

export class PartWriter {
  readonly included = new IncludedFileReader();
  readonly #files: PartFiles;
  readonly #contents: Contents;
  readonly #pacer: Pacer;
  readonly #writtenAt: Date;
  readonly #sizes = new Map<string, number>();
  readonly #manifests = new Set<string>();

  /** Each file is recorded in `contents` and gets the mtime `writtenAt`. */
  constructor(
    directory: string,
    { contents, writtenAt }: { contents: Contents; writtenAt: Date },
    context: Context,
  ) {
    this.#files = new PartFiles(directory, context.disk);
    this.#contents = contents;
    this.#writtenAt = writtenAt;
    this.#pacer = new Pacer({ signal: context.signal });
    // A small archive is unpacked within one time slice, during which the signal is not checked.
    this.#pacer.check();
  }

  /** Number of wanted files, without the manifests. */
  get count(): number {
    return this.#sizes.size - this.#manifests.size;
  }

  /** Names of the manifests in any directory of the archive. */
  get manifests(): string[] {
    return [...this.#manifests];
  }

  /** Bytes written for each wanted file and for each manifest. */
  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  get sizeBytes(): number {
    return [...this.#sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  /**
   * Returns whether a part must be written to disk. After a second database is found, nothing more is written, because
   * only the names are needed for the error message.
   */
  isWanted({ name }: Part): boolean {
    return this.#contents.isWanted(name) && !this.#contents.isAmbiguous;
  }

  /** Unpacks a part. Throws its read errors and `io.` errors; the bytes read until then remain on disk. */
  async add(part: Part): Promise<void> {
    if (isIncludedFile(part.name)) return await this.included.add(part);
    // A manifest may be needed for any selection, and is never selected itself.
    const isManifest = basename(part.name) === MANIFEST_NAME;
    if (!isManifest && !this.#contents.isWanted(part.name)) return;
    const file =
      isManifest || this.isWanted(part) ? this.#files.create(part.name, this.#writtenAt) : undefined;
    this.#sizes.set(part.name, 0);
    if (isManifest) this.#manifests.add(part.name);
    const head = new Uint8Array(HEAD_SIZE);
    let size = 0;
    try {
      for await (const chunk of part.chunks) {
        if (size < HEAD_SIZE) head.set(chunk.subarray(0, HEAD_SIZE - size), size);
        file?.append(chunk);
        size += chunk.length;
        if (!file && size >= HEAD_SIZE) break;
        if (this.#pacer.isDue()) await this.#pacer.yieldIfDue();
      }
    } finally {
      file?.close();
      if (file) this.#sizes.set(part.name, size);
      if (!isManifest) this.#contents.add(part.name, head.subarray(0, Math.min(size, HEAD_SIZE)));
    }
  }
}
