/** Request and response types for both HTTP versions, and helpers shared by all handlers. */
import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { MessageSizeError } from '../../rpc/framing.ts';
import type { BodyAccount } from '../transport/http-call.ts';
import { LateRequestError } from '../transport/http2-request.ts';
import { DEFAULT_LIMITS } from '../transport/limits.ts';

/** An HTTP/1.1 or HTTP/2 request. */
export interface HttpRequest extends Readable {
  method?: string | undefined;
  url?: string | undefined;
  headers: IncomingHttpHeaders;
  /** Alternating names and values. */
  rawHeaders: readonly string[];
  socket: Pick<Socket, 'remoteAddress' | 'remotePort'>;
  /** Time limit for receiving the body. */
  bodyTimeoutMs?: number;
  /** Memory accounting for the buffered body. */
  account?: BodyAccount;
}

export interface HttpResponse extends EventEmitter {
  readonly headersSent: boolean;
  /** Number of bytes that the client has not read yet. */
  readonly writableLength: number;
  setHeader(name: string, value: string): unknown;
  writeHead(code: number, headers?: OutgoingHttpHeaders): HttpResponse;
  /** Returns false if the caller should wait for `drain`. */
  write(chunk: string | Uint8Array): boolean;
  end(): unknown;
  end(chunk: string | Uint8Array): unknown;
  destroy(): unknown;
}

/** Handles a request. Never throws. */
export type EndpointHandler = (request: HttpRequest, response: HttpResponse) => void;

const BODY_BYTES_MAX = 64 * 1024;
export const PLAIN = 'text/plain; charset=utf-8';

/** Drains an unused body. Closes the connection if the body is too large or too slow. */
export function takeBody(request: HttpRequest, response: HttpResponse, sizeMax = BODY_BYTES_MAX): void {
  let sizeBytes = 0;
  request.on('data', (chunk: Buffer) => {
    sizeBytes += chunk.length;
    if (sizeBytes > sizeMax) request.destroy(new MessageSizeError('unused request body is too large'));
  });
  request.on('error', () => response.destroy());
  limitBody(request, () => request.destroy(new LateRequestError()));
}

/** Calls `late` if the request body does not arrive in time. */
export function limitBody(request: HttpRequest, late: () => void): void {
  const { 'content-length': length, 'transfer-encoding': encoding } = request.headers;
  const isShort = encoding === undefined && (length === undefined || length === '0');
  if (request.readableEnded || (isShort && !(':method' in request.headers))) return;
  const timer = setTimeout(late, request.bodyTimeoutMs ?? DEFAULT_LIMITS.requestTimeoutMs).unref();
  const stop = (): void => clearTimeout(timer);
  request.once('end', stop).once('close', stop);
}

/** Sends a plain-text error, like Go's `http.Error`. */
export function fail(
  response: HttpResponse,
  code: number,
  text: string,
  headers: Record<string, string> = {},
): void {
  response
    .writeHead(code, { ...headers, 'content-type': PLAIN, 'x-content-type-options': 'nosniff' })
    .end(`${text}\n`);
}
