/** An HTTP/1.1-only listener for `--listen-metrics-urls` and `--listen-client-http-urls`. */
import type { AddressInfo } from 'node:net';
import { ToolError } from '../../errors.ts';
import { listenTarget, removeStaleSocket } from '../listen-target.ts';
import { Http1Server } from '../transport/http1.ts';
import { DEFAULT_LIMITS, type Limits } from '../transport/limits.ts';
import { ServerStats } from '../transport/stats.ts';
import type { EndpointHandler } from './http-exchange.ts';

export interface HttpListener {
  /** URL with the port that was actually bound. */
  url: string;
  /** Stops accepting connections and closes idle ones. Closes the rest after `graceMs`. */
  close(graceMs: number): Promise<void>;
}

/** Starts listening. Throws `server.listen` if the address cannot be bound. */
export async function listenHttp(
  url: string,
  handler: EndpointHandler,
  { limits = DEFAULT_LIMITS, stats = new ServerStats() }: { limits?: Limits; stats?: ServerStats } = {},
): Promise<HttpListener> {
  const target = listenTarget(url);
  await removeStaleSocket(target);
  const isFull = (): boolean => stats.clientConnections >= limits.connectionsMax;
  const http1 = new Http1Server({ limits, stats, handler, isFull });
  const { server } = http1;
  await new Promise<void>((resolve, reject) => {
    server.on('error', (cause) => {
      http1.end();
      reject(new ToolError('server.listen', `cannot listen on ${url}: ${cause.message}`, { cause }));
    });
    server.listen(target, resolve);
  });
  const close = async (graceMs: number): Promise<void> => {
    if (graceMs === 0) server.closeAllConnections();
    const cut = setTimeout(() => server.closeAllConnections(), graceMs);
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
      server.closeIdleConnections();
    });
    clearTimeout(cut);
    http1.end();
  };
  return { url: 'path' in target ? url : withPort(url, server.address() as AddressInfo), close };
}

function withPort(url: string, { port }: AddressInfo): string {
  return url.replace(/:\d*$/, `:${port}`);
}
