/**
 * Runs a shell command that receives a bundle, such as age, gpg or a cloud client. The command inherits
 * stderr and the terminal, so it can ask for a passphrase. Its failure is thrown as `bundle.command`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { ToolError } from '../../errors.ts';
import { stopProcessTree } from './process-tree.ts';

/** Time to wait for the command's stdin to close after it exits. Its background processes may keep stdin open. */
const CLOSE_MS = 1000;

/**
 * Shell script in which `$0` is the command. Its stdin is a duplex socket instead of a pipe, because closing a socket
 * with unread data causes an error in this process. With a pipe, a small bundle would fit into the buffer and appear
 * delivered even if the command never read it.
 */
const SCRIPT = 'exec /bin/sh -c "$0" <&3 3<&-';

interface CommandOptions {
  /** Aborting this signal stops the command. */
  signal?: AbortSignal | undefined;
}

class RunningCommand {
  readonly child: ChildProcess;
  /** Resolves to the reason of the failure, or undefined on success. Never rejects. */
  readonly problem: Promise<string | undefined>;
  readonly #command: string;
  readonly #signal: AbortSignal | undefined;
  readonly #onAbort = (): void => void this.stop();

  constructor(command: string, { signal }: CommandOptions) {
    this.#command = command;
    this.#signal = signal;
    this.child = spawn('/bin/sh', ['-c', SCRIPT, command], {
      stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
    });
    this.problem = new Promise((resolve) => {
      this.child.once('error', (error) => resolve(error.message));
      this.child.once('exit', (code, reason) => {
        // A command that was stopped may still exit with 0.
        const isGood = code === 0 && !signal?.aborted;
        resolve(isGood ? undefined : `it ended with ${code === null ? reason : `exit status ${code}`}`);
      });
    });
    if (signal?.aborted) void this.stop();
    signal?.addEventListener('abort', this.#onAbort, { once: true });
    void this.problem.then(() => signal?.removeEventListener('abort', this.#onAbort));
  }

  failure(why: string): ToolError {
    if (this.#signal?.aborted) return new ToolError('interrupted', 'interrupted');
    return new ToolError('bundle.command', `the command ${JSON.stringify(this.#command)} failed: ${why}`);
  }

  /**
   * Terminates the command and its descendants, and waits for the command to exit. Closing its input is not enough,
   * because the command would then store a partial bundle as if it were complete.
   */
  async stop(): Promise<void> {
    await stopProcessTree(this.child);
  }
}

/** The standard input of a running command. */
export class CommandInput {
  readonly #running: RunningCommand;
  readonly #stdin: Duplex;
  readonly #closed: Promise<unknown>;
  #isOver = false;

  constructor(command: string, options: CommandOptions = {}) {
    this.#running = new RunningCommand(command, options);
    this.#stdin = this.#running.child.stdio[3] as Duplex;
    // The command closed its input or left data unread. The reason is reported when it exits.
    this.#stdin.on('error', () => {
      this.#isOver = true;
    });
    this.#closed = new Promise((resolve) => this.#stdin.once('close', resolve));
    this.#stdin.resume();
  }

  /** Throws `bundle.command` if the command has stopped reading. */
  async write(bytes: Uint8Array): Promise<void> {
    const isTaken = !this.#isOver && this.#stdin.write(bytes);
    if (isTaken) return;
    const drained = new Promise<'drained'>((resolve) => this.#stdin.once('drain', () => resolve('drained')));
    const ended = this.#running.problem.then(
      (problem) => problem ?? 'it ended before it had read everything',
    );
    const how = await Promise.race([drained, ended]);
    if (how !== 'drained') throw this.#running.failure(how);
  }

  /** Closes the input and waits for the command. Throws `bundle.command` unless it succeeds. */
  async finish(): Promise<void> {
    this.#stdin.end();
    const problem = await this.#running.problem;
    if (problem !== undefined) throw this.#running.failure(problem);
    await Promise.race([this.#closed, sleep(CLOSE_MS, undefined, { ref: false })]);
    if (this.#isOver) throw this.#running.failure('it ended before it had read everything');
  }

  /** Terminates the command without closing its input first. Does nothing if it has exited. */
  discard(): Promise<void> {
    return this.#running.stop();
  }
}
