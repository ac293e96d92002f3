/**
 * Passes plain HTTP/2 requests to the HTTP/1.1 handler through Node's compatibility API. curl, browsers and Prometheus
 * send such requests over TLS.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  Http2ServerRequest,
  Http2ServerResponse,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Readable } from 'node:stream';
import { MessageSizeError } from '../../rpc/framing.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { HttpCall } from './http-call.ts';
import type { OpenCalls } from './open-calls.ts';
import type { ServerStats } from './stats.ts';

/** Handler of an HTTP request. It must not throw. */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void;

interface Http2Request {
  stream: ServerHttp2Stream;
  headers: IncomingHttpHeaders;
  rawHeaders: readonly string[];
  bodyTimeoutMs: number;
  calls: OpenCalls;
  stats: ServerStats;
}

/** Serves a stream with `handler` once the connection has room for more replies. Returns the call for accounting. */
export function answerHttp(
  handler: HttpHandler,
  { stream, headers, rawHeaders, bodyTimeoutMs, calls, stats }: Http2Request,
): HttpCall {
  const request = new Http2ServerRequest(stream, headers, {}, rawHeaders);
  const response = new Http2ServerResponse(stream);
  const account = new HttpCall({ calls, request, response, rawHeaders });
  calls.add(account);
  if (headers[':method'] === 'CONNECT') {
    response.statusCode = 405;
    response.end();
    return account;
  }
  countReply(response, account);
  countBrokenBodies(request, stats);
  const shown = Object.assign(request, { bodyTimeoutMs, account }) as unknown as IncomingMessage;
  const resume = (): void => {
    if (!stream.destroyed && !stream.closed) handler(shown, response as unknown as ServerResponse);
  };
  if (calls.isFull) calls.postpone({ resume });
  else resume();
  return account;
}

/**
 * Adds the size of a response to the connection's memory use before the last chunk is written. This ensures that the
 * memory limit already applies to the next request.
 */
function countReply(response: Http2ServerResponse, account: HttpCall): void {
  const end = response.end.bind(response) as (...args: unknown[]) => Http2ServerResponse;
  response.end = (...args: unknown[]) => {
    const [last] = args;
    account.replied(typeof last === 'string' || last instanceof Uint8Array ? Buffer.byteLength(last) : 0);
    return end(...args);
  };
}

/** Error for a request that did not arrive in time. */
export class LateRequestError extends RpcError {
  constructor() {
    super(STATUS.deadlineExceeded, 'the request did not arrive in time');
  }
}

/** Updates the refusal counters if the request body is destroyed because it is too large or arrives too slowly. */
export function countBrokenBodies(request: Readable, stats: ServerStats): void {
  request.on('error', (error) => {
    if (error instanceof MessageSizeError) stats.refused.message_size++;
    if (error instanceof LateRequestError) stats.refused.request_timeout++;
  });
}
