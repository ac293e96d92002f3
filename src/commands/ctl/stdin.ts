/**
 * Reads the standard input of `ctl`. One reader serves passwords, lines and values, so that none loses bytes of
 * another.
 */
import type { Readable } from 'node:stream';
import { decodeString } from '../../base/text/go-text.ts';
import { assertExactLogin } from '../../client/user.ts';

const NEWLINE = 0x0a;

export class CtlInput {
  readonly #stream: Readable | undefined;
  #chunks: AsyncIterator<Buffer, unknown> | undefined;
  #rest: Buffer = Buffer.alloc(0);

  /** Without `stream`, the standard input of the process is opened at the first read. */
  constructor(stream?: Readable) {
    this.#stream = stream;
  }

  /** Returns the next line without its newline, or undefined if the input ends before a newline. */
  async line(): Promise<string | undefined> {
    const parts: Buffer[] = [];
    for (let chunk = await this.#next(); chunk; chunk = await this.#next()) {
      const end = chunk.indexOf(NEWLINE);
      if (end >= 0) {
        this.#rest = chunk.subarray(end + 1);
        return decodeString(Buffer.concat([...parts, chunk.subarray(0, end)]));
      }
      parts.push(chunk);
    }
    this.#rest = Buffer.concat(parts);
    return undefined;
  }

  /** Returns all remaining bytes. */
  async rest(): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let chunk = await this.#next(); chunk; chunk = await this.#next()) parts.push(chunk);
    return Buffer.concat(parts);
  }

  /** Returns a password. On a terminal it prompts on stderr, and does not echo. */
  async password(prompt: string): Promise<string> {
    if (this.#stream || !process.stdin.isTTY)
      return ((await this.line()) ?? decodeString(await this.rest())).replaceAll(/^\ufeff|\r$/g, '');
    const typed = await (await import('../../ui/password.ts')).readPassword(prompt);
    assertExactLogin(typed);
    return typed;
  }

  /** Releases the input, which would keep the process alive. */
  close(): void {
    if (this.#chunks) (this.#stream ?? process.stdin).destroy();
  }

  async #next(): Promise<Buffer | undefined> {
    const rest = this.#rest;
    this.#rest = Buffer.alloc(0);
    if (rest.length > 0) return rest;
    this.#chunks ??= (this.#stream ?? process.stdin)[Symbol.asyncIterator]();
    const next = await this.#chunks.next();
    return next.done ? undefined : next.value;
  }
}
