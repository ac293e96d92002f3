/** Calls service methods without a transport and decodes their responses. */
import assert from 'node:assert/strict';
import type { MessageInit, Message } from '../../src/format/proto/field.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import type { Methods, Stream } from '../../src/server/transport/handler-types.ts';

/** Credentials that a client presents. */
interface Shown {
  metadata?: Readonly<Record<string, string>>;
  commonName?: string;
}

/** The client side of one call. */
export class FakeCall implements Stream {
  readonly metadata: ReadonlyMap<string, string>;
  readonly commonName: string | undefined;
  readonly peer = '127.0.0.1:1';
  readonly path: string;
  /** Every message that the service sent. */
  readonly sent: Uint8Array[] = [];
  /** Number of messages that the service may still send before it must wait. */
  room = Infinity;
  readonly #controller = new AbortController();
  readonly #queue: Array<Uint8Array | undefined> = [];
  #wake: () => void = () => {};

  constructor(path = '', { metadata = {}, commonName }: Shown = {}) {
    this.path = path;
    this.metadata = new Map(Object.entries(metadata));
    this.commonName = commonName;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get queuedBytes(): number {
    return 0;
  }

  cancel(): void {
    this.#controller.abort();
    this.#wake();
  }

  /** Sends a message to the service. Undefined half-closes the stream. */
  push(message: Uint8Array | undefined): void {
    this.#queue.push(message);
    this.#wake();
  }

  /** Allows the service to send `count` more messages. */
  take(count: number): void {
    this.room += count;
    this.#wake();
  }

  async receive(): Promise<Uint8Array | undefined> {
    await this.#until(() => this.#queue.length > 0 || this.signal.aborted);
    if (this.#queue.length === 0) throw new RpcError(STATUS.cancelled, 'context canceled');
    return this.#queue.shift();
  }

  send(message: Uint8Array): boolean {
    if (this.signal.aborted) return true;
    this.sent.push(message);
    this.room--;
    this.#wake();
    return this.room > 0;
  }

  async drained(): Promise<void> {
    await this.#until(() => this.room > 0 || this.signal.aborted);
  }

  /** Waits until the service has sent `count` messages in total. */
  async sentCount(count: number): Promise<void> {
    await this.#until(() => this.sent.length >= count);
  }

  #waiting: Array<() => void> = [];

  async #until(isTrue: () => boolean): Promise<void> {
    this.#wake = () => {
      for (const wake of this.#waiting.splice(0)) wake();
    };
    while (!isTrue()) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
  }
}

/** Makes a unary call. */
export async function ask<Q, A>(
  methods: Methods,
  path: string,
  request: [Message<Q>, MessageInit<Q>],
  response: Message<A>,
  call = new FakeCall(path),
): Promise<A> {
  const handler = methods.unary?.[path];
  assert.ok(handler, `no method ${path}`);
  return response.decode(await handler(request[0].encode(request[1]), call));
}

/** Opens a stream and returns it with a promise for its end. */
export function open(methods: Methods, path: string): { call: FakeCall; ended: Promise<void> } {
  const handler = methods.stream?.[path];
  assert.ok(handler, `no method ${path}`);
  const call = new FakeCall(path);
  const ended = handler(call);
  // Avoid an unhandled rejection if the test does not await it.
  ended.catch(() => {});
  return { call, ended };
}
