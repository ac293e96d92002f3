/** Reads one message or a stream of messages from an HTTP request body. */
import type { Message } from '../../format/proto/field.ts';
import { MessageSizeError } from '../../rpc/framing.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { type HttpRequest, limitBody } from '../monitor/http-exchange.ts';
import { LateRequestError } from '../transport/http2-request.ts';
import { messageFromJson } from './from-json.ts';
import { JsonCutter } from './json-cutter.ts';

/**
 * Factor by which a JSON body may exceed the message size limit. JSON is larger than protobuf because of base64 and
 * field names.
 */
const JSON_FACTOR = 4;
const UNREAD_BYTES_MAX = 64 * 1024;
/** Time allowed for a slow client to receive the timeout error before the connection closes. */
const LINGER_MS = 1000;

export interface BodyOptions {
  request: Message<unknown>;
  /** Maximum size of an encoded message. Larger messages are rejected with RESOURCE_EXHAUSTED. */
  messageSizeMax: number;
}

function encodeWithin(json: Uint8Array, { request, messageSizeMax }: BodyOptions): Uint8Array {
  const message = messageFromJson(request, json);
  if (message.length <= messageSizeMax) return message;
  const text = `grpc: received message larger than max (${message.length} vs. ${messageSizeMax})`;
  throw new MessageSizeError(text);
}

/** Returns `error` unchanged. If the error reports an oversized message, also counts it in the request's account. */
function noted(error: unknown, { account }: HttpRequest): unknown {
  if (error instanceof MessageSizeError) account?.noteTooLong();
  return error;
}

/** Collects the first JSON value of a body. Discards all input after that value or after an error. */
class FirstValue {
  #cutter: JsonCutter | undefined;
  #json: Uint8Array | undefined;
  #failure: unknown;

  constructor({ messageSizeMax }: BodyOptions) {
    // Limit the length of the JSON text. etcd accepts bodies of any length and limits only the encoded message.
    this.#cutter = new JsonCutter(JSON_FACTOR * messageSizeMax);
  }

  /** Number of buffered bytes. */
  get size(): number {
    return this.#json?.length ?? this.#cutter?.size ?? 0;
  }

  push(chunk: Uint8Array): void {
    this.#cutter?.push(chunk);
    this.#attempt((cutter) => cutter.next());
  }

  /** Ends the input and returns the value. Throws if the input was invalid. */
  end(): Uint8Array {
    this.#attempt((cutter) => cutter.last() ?? Buffer.from('{}'));
    if (this.#failure !== undefined) throw this.#failure;
    return this.#json!;
  }

  drop(): void {
    this.#cutter = undefined;
    this.#json = undefined;
  }

  #attempt(run: (cutter: JsonCutter) => Uint8Array | undefined): void {
    if (!this.#cutter) return;
    try {
      this.#json = run(this.#cutter);
    } catch (error) {
      this.#failure = error;
    }
    if (this.#json !== undefined || this.#failure !== undefined) this.#cutter = undefined;
  }
}

/**
 * Reads the first JSON value of a body as a message and discards the rest. An empty body is the empty message. Errors
 * are delayed until the whole body has arrived, so that the client is ready to read them. Rejects with
 * DEADLINE_EXCEEDED if the body does not arrive in time.
 */
export function readMessage(body: HttpRequest, options: BodyOptions): Promise<Uint8Array> {
  const first = new FirstValue(options);
  const drop = (): void => {
    first.drop();
    body.account?.hold(0);
  };
  return new Promise((resolve, reject) => {
    body.on('data', (chunk: Uint8Array) => {
      first.push(chunk);
      body.account?.hold(first.size);
    });
    body.on('end', () => {
      try {
        resolve(encodeWithin(first.end(), options));
      } catch (error) {
        reject(noted(error, body));
      }
      drop();
    });
    const gone = (): void => {
      reject(new RpcError(STATUS.cancelled, 'context canceled'));
      drop();
    };
    body.on('error', gone).on('close', gone);
    limitBody(body, () => {
      const late = new LateRequestError();
      reject(late);
      drop();
      setTimeout(() => body.destroy(late), LINGER_MS).unref();
    });
  });
}

interface Receiver {
  resolve: (message: Uint8Array | undefined) => void;
  reject: (error: unknown) => void;
}

/** Reads a stream of messages. Applies backpressure to the client when unread data accumulates. */
export class JsonInbox {
  readonly #body: HttpRequest;
  readonly #options: BodyOptions;
  #cutter: JsonCutter;
  #receiver: Receiver | undefined;
  /** Whether the input has ended. */
  #isEnded = false;
  #isDropped = false;
  #failure: RpcError | undefined;

  constructor(body: HttpRequest, options: BodyOptions) {
    this.#body = body;
    this.#options = options;
    this.#cutter = new JsonCutter(JSON_FACTOR * options.messageSizeMax);
    body.on('data', (chunk: Uint8Array) => this.#take(chunk));
    body.on('end', () => this.#end());
    body.on('error', () => this.#end());
  }

  #take(chunk: Uint8Array): void {
    if (this.#isEnded) return;
    this.#cutter.push(chunk);
    if (this.#receiver) this.#settle();
    this.#account();
    if (!this.#receiver && this.#cutter.size >= UNREAD_BYTES_MAX) this.#body.pause();
  }

  #end(): void {
    this.#isEnded = true;
    if (this.#receiver) this.#settle();
  }

  #account(): void {
    this.#body.account?.hold(this.#cutter.size);
  }

  #drop(): void {
    this.#isEnded = true;
    this.#isDropped = true;
    this.#cutter = new JsonCutter(0);
    this.#account();
    this.#body.resume();
  }

  /** Discards unread data and rejects all pending and future receives. */
  fail(failure: RpcError): void {
    this.#failure = failure;
    this.#drop();
    if (this.#receiver) this.#settle();
  }

  /** Returns the next message. Calls must not overlap. Invalid JSON ends the stream, as in etcd. */
  receive(): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      this.#receiver = { resolve, reject };
      this.#settle();
    });
  }

  #settle(): void {
    const { resolve, reject } = this.#receiver!;
    let message: Uint8Array | undefined;
    try {
      if (this.#failure) throw this.#failure;
      message = this.#next();
      if (message === undefined && !this.#isEnded) {
        if (this.#body.account?.isHeldUp !== true) this.#body.resume();
        return;
      }
      resolve(message);
    } catch (error) {
      reject(noted(error, this.#body));
    }
    this.#receiver = undefined;
    this.#account();
  }

  #next(): Uint8Array | undefined {
    if (this.#isDropped) return undefined;
    try {
      const json = this.#isEnded ? this.#cutter.last() : this.#cutter.next();
      return json && encodeWithin(json, this.#options);
    } catch (error) {
      if (!(error instanceof RpcError) || error.status !== STATUS.invalidArgument) throw error;
      this.#drop();
      return undefined;
    }
  }
}
