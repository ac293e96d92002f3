/** The client side of a gRPC call: messages in both directions, followed by a status. */
import { type ClientHttp2Stream, constants } from 'node:http2';
import { decodeGrpcMessage } from '../rpc/grpc-message.ts';
import { Inbox } from '../rpc/inbox.ts';
import { Outbox } from '../rpc/outbox.ts';
import { RpcError, STATUS, type Status } from '../rpc/status.ts';

const UNREAD_BYTES_MAX = 64 * 1024;
const QUEUED_BYTES_MAX = 64 * 1024;
export const TIMER_MS_MAX = 2 ** 31 - 1;

export interface CallOptions {
  /** Time after which the call fails with DEADLINE_EXCEEDED. It is also sent to the server. */
  timeoutMs?: number | undefined;
  /** Signal that cancels the call. */
  signal?: AbortSignal | undefined;
  /** Metadata added to the channel's metadata. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

/** A failed or lost connection. The message names the endpoint. */
export class ConnectionError extends RpcError {
  constructor(message: string, cause?: unknown) {
    super(STATUS.unavailable, message, cause);
  }
}

/** The failure of a call that no server has processed. Even a write can be sent again. */
export class UnsentError extends ConnectionError {}

export interface ClientStreamOptions extends CallOptions {
  messageSizeMax: number;
  /** Returns the reason the connection was lost, or undefined if it is still open. */
  connectionLoss(): string | undefined;
  /** Returns whether the server has declared that it did not process the stream. */
  isRefused(): boolean;
}

type Headers = Record<string, string | string[] | number | undefined>;

export class ClientStream implements AsyncIterable<Uint8Array> {
  readonly #stream: ClientHttp2Stream;
  readonly #options: ClientStreamOptions;
  readonly #inbox: Inbox;
  readonly #outbox: Outbox;
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #abort = (): void => this.cancel();
  #isOver = false;
  #status: RpcError | 'ok' | undefined;
  #httpStatus = 0;

  constructor(stream: ClientHttp2Stream, options: ClientStreamOptions) {
    this.#stream = stream;
    this.#options = options;
    const { messageSizeMax, timeoutMs, signal } = options;
    this.#inbox = new Inbox(stream, { messageSizeMax, unreadBytesMax: UNREAD_BYTES_MAX });
    this.#outbox = new Outbox(stream, { queuedBytesMax: QUEUED_BYTES_MAX });
    stream.on('response', (headers: Headers) => {
      this.#httpStatus = Number(headers[':status']);
      this.#takeStatus(headers);
    });
    stream.on('trailers', (headers: Headers) => this.#takeStatus(headers));
    stream.on('data', (chunk: Uint8Array) => this.#inbox.push(chunk));
    stream.on('end', () => this.#finish());
    // Errors are handled on 'close'.
    stream.on('error', () => {});
    stream.on('close', () => this.#finish());
    if (timeoutMs !== undefined && timeoutMs <= TIMER_MS_MAX) {
      const expired = new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded');
      this.#timer = setTimeout(() => this.#cut(expired), timeoutMs);
    }
    if (signal?.aborted) this.cancel();
    else signal?.addEventListener('abort', this.#abort, { once: true });
  }

  /** Queues a message. Returns false if the caller should wait for {@link drained} before sending more. */
  send(message: Uint8Array): boolean {
    return this.#isOver || this.#outbox.send(message);
  }

  /** Resolves when the send queue has room or the call has ended. */
  drained(): Promise<void> {
    return this.#outbox.drained();
  }

  /** Returns the next message, or undefined if the call ended with OK. Throws if it ended with another status. */
  receive(): Promise<Uint8Array | undefined> {
    return this.#inbox.receive();
  }

  /** Yields every message. Leaving the loop early cancels the call. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        const message = await this.receive();
        if (!message) return;
        yield message;
      }
    } finally {
      this.cancel();
    }
  }

  /** Closes the sending side of the call. */
  end(): void {
    if (this.#isOver) return;
    this.#outbox.flush();
    this.#stream.end();
  }

  /** Cancels the call if it is still open. `receive` then throws CANCELLED. */
  cancel(): void {
    if (!this.#isOver) this.#cut(new RpcError(STATUS.cancelled, 'context canceled'));
  }

  #cut(reason: RpcError): void {
    if (this.#isOver) return;
    this.#leave();
    this.#inbox.fail(reason);
    if (!this.#stream.closed) this.#stream.close(constants.NGHTTP2_CANCEL);
  }

  #leave(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    this.#options.signal?.removeEventListener('abort', this.#abort);
    this.#outbox.close();
  }

  #takeStatus(headers: Headers): void {
    const code = headers['grpc-status'];
    if (code === undefined) return;
    const status = Number(code);
    const text = decodeGrpcMessage(String(headers['grpc-message'] ?? ''));
    const isKnown = Number.isInteger(status) && status >= 0 && status <= STATUS.unauthenticated;
    if (status === STATUS.ok) this.#status = 'ok';
    else this.#status = new RpcError(isKnown ? (status as Status) : STATUS.unknown, text);
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#leave();
    if (this.#status === 'ok') this.#inbox.end();
    else this.#inbox.end(this.#status ?? this.#lack());
  }

  /** Returns the error for a call that ended without a status. */
  #lack(): RpcError {
    const loss = this.#options.connectionLoss();
    if (this.#options.isRefused())
      return new UnsentError(loss ?? resetText(constants.NGHTTP2_REFUSED_STREAM));
    if (loss !== undefined) return new ConnectionError(loss);
    const code = this.#stream.rstCode;
    if (code !== constants.NGHTTP2_NO_ERROR) {
      const status = RESET_STATUS[code] ?? STATUS.internal;
      return new RpcError(status, resetText(code));
    }
    if (this.#httpStatus !== 0 && this.#httpStatus !== constants.HTTP_STATUS_OK) {
      const text = `the server answered with HTTP status ${this.#httpStatus} instead of a gRPC status`;
      return new RpcError(HTTP_STATUS[this.#httpStatus] ?? STATUS.unknown, text);
    }
    return new RpcError(STATUS.internal, 'the server ended the call without a status');
  }
}

const resetText = (code: number): string => `the server reset the call with HTTP/2 error code ${code}`;

const RESET_STATUS: Record<number, Status> = {
  [constants.NGHTTP2_REFUSED_STREAM]: STATUS.unavailable,
  [constants.NGHTTP2_CANCEL]: STATUS.cancelled,
  [constants.NGHTTP2_ENHANCE_YOUR_CALM]: STATUS.resourceExhausted,
  [constants.NGHTTP2_INADEQUATE_SECURITY]: STATUS.permissionDenied,
};

const HTTP_STATUS: Record<number, Status> = {
  400: STATUS.internal,
  401: STATUS.unauthenticated,
  403: STATUS.permissionDenied,
  404: STATUS.unimplemented,
  429: STATUS.unavailable,
  502: STATUS.unavailable,
  503: STATUS.unavailable,
  504: STATUS.unavailable,
};
