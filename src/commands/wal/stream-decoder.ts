/**
 * Runs an external program that decodes entries, using the protocol of etcd-dump-logs. Each entry is written to the
 * decoder's stdin as one line of hex. The decoder must reply with a `status|text` line before it receives the next
 * entry. The decoder shares the stderr of this process.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { ToolError } from '../../errors.ts';

/** Number of bytes hex-encoded per write. */
const PIECE_SIZE = 1 << 16;
const SEPARATOR = '|';

export interface DecodedLine {
  status: string;
  text: string;
}

export class StreamDecoder {
  readonly #command: string;
  readonly #child: ChildProcess & { stdin: NodeJS.WritableStream; stdout: NodeJS.ReadableStream };
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<string>;

  /** Starts the decoder. `command` is split at spaces and run without a shell. */
  constructor(command: string, signal?: AbortSignal) {
    const [file = '', ...args] = command.split(' ');
    this.#command = command;
    const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'], signal });
    this.#child = child;
    // Ignore write errors, because the decoder may exit without reading all its input.
    child.stdin.on('error', () => {});
    this.#ended = new Promise((resolve) => {
      child.once('error', (error) => resolve(error.message));
      child.once('close', (code, reason) => resolve(code === 0 ? '' : `it ended with ${code ?? reason}`));
    });
    this.#lines = createInterface({ input: child.stdout, crlfDelay: Infinity })[Symbol.asyncIterator]();
  }

  /** Sends an entry and returns the reply. Throws `io.failed` if the decoder exits without replying. */
  async decode(data: Uint8Array): Promise<DecodedLine> {
    const { stdin } = this.#child;
    for (let at = 0; at < data.length; at += PIECE_SIZE) {
      const piece = data.subarray(at, at + PIECE_SIZE).toHex();
      if (stdin.write(piece)) continue;
      // Wait with `stdin.once`, because `once` from node:events would throw if the decoder closed its stdin.
      const drained = new Promise((resolve) => stdin.once('drain', resolve));
      await Promise.race([drained, this.#ended]);
    }
    stdin.write('\n');
    const { value, done } = await this.#lines.next();
    if (done) throw this.#failure((await this.#ended) || 'it ended before the last entry');
    return splitAnswer(value);
  }

  /** Closes the decoder's stdin and waits for the decoder to exit. Throws `io.failed` if the decoder fails. */
  async end(): Promise<void> {
    this.#child.stdin.end();
    const problem = await this.#ended;
    if (problem !== '') throw this.#failure(problem);
  }

  /** Kills the decoder. */
  stop(): void {
    this.#child.kill();
  }

  #failure(why: string): ToolError {
    return new ToolError('io.failed', `the decoder ${JSON.stringify(this.#command)} failed: ${why}`);
  }
}

/** Parses a reply. A malformed reply is kept, with the same warning that etcd-dump-logs prints. */
function splitAnswer(line: string): DecodedLine {
  const [first = '', ...rest] = line.split(SEPARATOR);
  if (rest.length === 0)
    return { status: 'decoder output format is not right, print output anyway', text: line };
  const warning = '(*WARNING: data might contain deliminator used by etcd-dump-logs)';
  return { status: rest.length === 1 ? first : `${first}${warning}`, text: rest.join('') };
}
