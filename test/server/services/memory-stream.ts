/** An in-process stream whose client reads only when the test calls `take`. */
import type { Stream } from '../../../src/server/transport/handler-types.ts';

export class MemoryStream implements Stream {
  readonly path: string;
  readonly metadata = new Map<string, string>();
  readonly peer = 'memory';
  readonly commonName = undefined;
  /** Messages that were sent but not read. */
  readonly queued: Uint8Array[] = [];
  queuedBytes = 0;
  queuedBytesHighest = 0;
  /** Number of queued bytes at which `send` returns false. */
  windowBytes = Infinity;
  readonly #controller = new AbortController();
  readonly #requests: Uint8Array[] = [];
  #isEnded = false;
  #received: (() => void) | undefined;
  #drained: Array<() => void> = [];

  constructor(path: string) {
    this.path = path;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  async receive(): Promise<Uint8Array | undefined> {
    while (this.#requests.length === 0 && !this.#isEnded) {
      this.signal.throwIfAborted();
      await new Promise<void>((resolve) => (this.#received = resolve));
    }
    this.signal.throwIfAborted();
    return this.#requests.shift();
  }

  send(message: Uint8Array): boolean {
    if (this.signal.aborted) return false;
    this.queued.push(message);
    this.queuedBytes += message.length;
    this.queuedBytesHighest = Math.max(this.queuedBytesHighest, this.queuedBytes);
    return this.queuedBytes < this.windowBytes;
  }

  drained(): Promise<void> {
    if (this.queuedBytes < this.windowBytes || this.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => this.#drained.push(resolve));
  }

  /** Sends a client message to the service. */
  request(message: Uint8Array): void {
    this.#requests.push(message);
    this.#received?.();
  }

  /** Half-closes the client side. */
  end(): void {
    this.#isEnded = true;
    this.#received?.();
  }

  abort(): void {
    this.#controller.abort();
    this.#received?.();
    this.#wake();
  }

  /** Removes and returns all queued messages. */
  take(): Uint8Array[] {
    const messages = this.queued.splice(0);
    this.queuedBytes = 0;
    this.#wake();
    return messages;
  }

  #wake(): void {
    for (const resolve of this.#drained.splice(0)) resolve();
  }
}
