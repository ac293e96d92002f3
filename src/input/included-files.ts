/**
 * The files that `backup --include` has stored in a bundle. They are the master keys of a cluster, so an input holds them
 * in memory, and only `restore` writes them.
 */
import { CorruptError } from '../errors.ts';
import type { Part } from '../format/archive/reader.ts';

/** Maximum size of all included files together. */
export const INCLUDED_BYTES_MAX = 16 << 20;

/** Contents by their name in the bundle, such as `included-files/etc/kubernetes/pki/ca.key`. */
export type IncludedFiles = ReadonlyMap<string, Uint8Array>;

export class IncludedFileReader {
  readonly files = new Map<string, Uint8Array>();
  #sizeBytes = 0;

  /** Throws the read errors of the part, and `bundle.part` if the files are too large. */
  async add({ name, chunks }: Part): Promise<void> {
    const copies: Buffer[] = [];
    for await (const chunk of chunks) {
      this.#sizeBytes += chunk.length;
      if (this.#sizeBytes > INCLUDED_BYTES_MAX)
        throw new CorruptError('bundle.part', `${name} exceeds the limit for included files`);
      copies.push(Buffer.from(chunk));
    }
    this.files.set(name, Buffer.concat(copies));
  }
}
