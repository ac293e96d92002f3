/** Sends the requests of the SDK, with the proxy, the CA and the limit on silence. */
import { validateHeaderValue } from 'node:http';
import { Readable } from 'node:stream';
import { createAgents, proxyFor } from './proxy.ts';
import type * as Sdk from './sdk.ts';
import type { S3Settings } from './settings.ts';

/** Twelve days. The SDK adds to a timeout, and a timer overflows at twice this value. */
export const TIMEOUT_MS_MAX = 2 ** 30;
/** Over TLS, Node notices progress only at the end of a write. So a body is written in pieces of this size. */
const PIECE_SIZE = 64 << 10;
/** The kernel takes up to 4 MiB of an upload at once, and does not report how they leave. They get this many timeouts. */
const UPLOAD_TIMEOUT_COUNT = 4;

type RequestHandler = Sdk.S3Client['config']['requestHandler'];

interface Request {
  protocol: string;
  hostname: string;
  port?: number;
  headers: Record<string, string>;
  body?: unknown;
}

/** Returns a handler that chooses the proxy for each request, because the credentials can come from another host. */
export function createRequestHandler(
  sdk: typeof Sdk,
  { region, tls }: S3Settings,
  timeoutMs: number,
): RequestHandler {
  const handlers = new Map<string, RequestHandler>();
  const handlerFor = (proxy: string, socketTimeout: number): RequestHandler => {
    const key = `${socketTimeout} ${proxy}`;
    if (!handlers.has(key)) {
      const requestHandler = {
        connectionTimeout: timeoutMs,
        socketTimeout,
        ...createAgents(sdk, proxy, tls),
      };
      // The package does not export the class of its handler.
      handlers.set(key, new sdk.S3Client({ region, requestHandler }).config.requestHandler);
    }
    return handlers.get(key)!;
  };
  const handle: RequestHandler['handle'] = async (request: Request, options) => {
    const { protocol, hostname, port, headers, body } = request;
    // If Node rejects a header inside the SDK, a timer of the request keeps the process alive.
    for (const [name, value] of Object.entries(headers)) validateHeaderValue(name, value);
    const proxy = proxyFor(sdk, `${protocol}//${hostname}${port ? `:${port}` : ''}`);
    const isUpload = body instanceof Uint8Array && body.length > PIECE_SIZE;
    if (!isUpload) return await handlerFor(proxy, timeoutMs).handle(request, options);
    const handler = handlerFor(proxy, Math.min(timeoutMs * UPLOAD_TIMEOUT_COUNT, TIMEOUT_MS_MAX));
    // The SDK keeps the request with the whole body, so it can still repeat it.
    return await handler.handle({ ...request, body: Readable.from(splitIntoPieces(body)) }, options);
  };
  return { handle } as RequestHandler;
}

function* splitIntoPieces(body: Uint8Array): Generator<Uint8Array> {
  for (let offset = 0; offset < body.length; offset += PIECE_SIZE)
    yield body.subarray(offset, offset + PIECE_SIZE);
}
