/**
 * An output that is one file, in the form that its name asks for. The content is always staged as a plain file, so it
 * can be verified before it is renamed, compressed or sent to standard output.
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { extentChunks } from '../base/fs/chunks.ts';
import { FileSource } from '../base/fs/source.ts';
import { type StagedFile, stageFile } from '../base/fs/staging.ts';
import { UsageError } from '../errors.ts';
import type { Context } from '../context.ts';
import { assertOutputName, detectOutputForm } from './name.ts';
import { assertAbsent, assertOutside } from './path.ts';

export const PRIVATE_MODE = 0o600;

interface OutputFileOptions {
  /** Replaces an existing file atomically. */
  canReplace?: boolean | undefined;
  /** Inputs, which must not contain the output. */
  inputs?: readonly string[];
}

export class OutputFile {
  readonly #name: string;
  readonly #canReplace: boolean;
  readonly #context: Context;

  /** Checks the name and creates nothing. Throws `UsageError` or `restore.target-exists`. */
  constructor(name: string, options: OutputFileOptions, context: Context) {
    this.#name = name;
    this.#canReplace = options.canReplace ?? false;
    this.#context = context;
    assertOutputName(name, 'stream', 'this operation');
    if (detectOutputForm(name) === 'stdout') {
      if (!context.stdout) throw new UsageError('usage', 'only the command can write to standard output');
      return;
    }
    if (!this.#canReplace || name === '') assertAbsent(name);
    assertOutside(name, ...(options.inputs ?? []));
  }

  /** Lets `fill` write and verify the plain content, and then commits it. A failure of `fill` leaves no output. */
  async write<T>(fill: (staged: StagedFile) => T | Promise<T>): Promise<T> {
    const form = detectOutputForm(this.#name);
    const path = form === 'stdout' ? join(tmpdir(), 'etcdkit-stdout') : this.#name;
    using staged = stageFile(this.#context.disk, path, { mode: PRIVATE_MODE });
    const result = await fill(staged);
    staged.seal();
    if (form !== 'plain') await this.#send(staged.temporary);
    else if (this.#canReplace) staged.commit();
    else staged.commitNew();
    return result;
  }

  writeText(text: string): Promise<void> {
    return this.write((staged) => staged.write(Buffer.from(text), 0));
  }

  async #send(path: string): Promise<void> {
    const { signal, progress, stdout } = this.#context;
    using source = new FileSource(path);
    const isStdout = detectOutputForm(this.#name) === 'stdout';
    const chunks = extentChunks(source, {
      signal,
      progress: progress?.(isStdout ? 'sending' : 'compressing'),
    });
    if (isStdout) for await (const chunk of chunks) stdout!(chunk);
    else await this.#compress(chunks, source.size);
  }

  /** Writes the compressed file, and commits it once the archive reader has returned the same content. */
  async #compress(plain: AsyncIterable<Uint8Array>, sizeBytes: number): Promise<void> {
    const { writeArchive } = await import('../format/archive/writer.ts');
    const { deliver } = await import('./delivery.ts');
    const { assertReadsBack } = await import('./read-back.ts');
    const name = this.#name;
    const format = detectOutputForm(name) === 'zst' ? 'db.zst' : 'db.gz';
    const hash = createHash('sha256');
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of plain) {
        hash.update(chunk);
        yield chunk;
      }
    }
    await deliver(
      { file: name, mode: PRIVATE_MODE, canReplace: this.#canReplace },
      {
        send: (write) => writeArchive([{ name, sizeBytes, chunks }], format, write),
        verify: (file) =>
          assertReadsBack(file, [{ name, sha256: hash.digest('hex') }], this.#context.signal, {
            progress: this.#context.progress?.('reading back'),
          }),
      },
      this.#context,
    );
  }
}
