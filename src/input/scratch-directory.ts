/** A temporary directory for one unpacked input. */
import { tmpdir } from 'node:os';
import { TemporaryDirectory } from '../base/fs/temporary-directory.ts';
import { ToolError } from '../errors.ts';
import { noRoom } from './free-space.ts';

export class ScratchDirectory extends TemporaryDirectory {
  readonly #input: string;

  /** `input` is the name for messages. Throws `io.` errors with a hint that names TMPDIR. */
  constructor(input: string) {
    super('unpacked');
    this.#input = input;
  }

  /** Returns whether `error` concerns a file in this directory. */
  concerns(error: unknown): error is ToolError {
    return error instanceof ToolError && error.where?.file?.startsWith(this.path) === true;
  }

  /**
   * Rewrites `error` to name the input and TMPDIR, because this directory is removed before the user sees the error.
   */
  explain(error: ToolError): ToolError {
    if (error.code === 'io.no-space') return noRoom(this.#input, 'no space is left', error);
    const reason = error.message.replaceAll(this.path, tmpdir());
    return new ToolError(error.code, `${this.#input} cannot be unpacked: ${reason}`, {
      where: { file: this.#input },
      hint: 'set the environment variable TMPDIR to a writable directory',
      cause: error,
    });
  }
}
