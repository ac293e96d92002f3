/** The SHA-256 of a backup as it is stored, which is the one that `sha256sum` prints. */
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { isFile } from '../../base/fs/directory.ts';
import { type PendingDigest, startSha256 } from '../../base/hash/sha256.ts';
import { ToolError } from '../../errors.ts';
import { splitArchivePath } from '../../input/archive.ts';
import { toLocalPath } from '../../input/sources.ts';

/** Hashes a local file beside the restore, and a stream while the restore reads it. */
export class BackupDigest implements Disposable {
  readonly #ofFile: PendingDigest | undefined;
  #ofStream: string | null = null;

  constructor(operand: string) {
    const local = toLocalPath(operand);
    const path = local && (splitArchivePath(local)?.path ?? local);
    if (path && isFile(path)) this.#ofFile = startSha256({ path, length: statSync(path).size });
  }

  /** Passes on the chunks of a stream. */
  async *tap(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const hash = createHash('sha256');
    for await (const chunk of chunks) {
      hash.update(chunk);
      yield chunk;
    }
    this.#ofStream = hash.digest('hex');
  }

  /** Returns the digest in hex. Returns null for a directory, and for a backup that was not readable to its end. */
  async read(): Promise<string | null> {
    if (!this.#ofFile) return this.#ofStream;
    try {
      return (await this.#ofFile.result).toHex();
    } catch (error) {
      if (error instanceof ToolError && error.code !== 'interrupted') return null;
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#ofFile?.cancel();
  }
}
