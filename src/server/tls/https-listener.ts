/** An HTTPS listener for HTTP/1.1 and HTTP/2 without gRPC, like Go's net/http. All client port limits apply. */
import { listenTarget, removeStaleSocket } from '../listen-target.ts';
import type { ServerLog } from '../log.ts';
import type { HttpListener } from '../monitor/http-listener.ts';
import type { HttpHandler } from '../monitor/http.ts';
import { startRpcServer } from '../transport/http2-server.ts';
import type { Limits } from '../transport/limits.ts';
import type { SecureLayer } from '../transport/secure.ts';
import type { ServerStats } from '../transport/stats.ts';

/** Starts listening. Throws `server.listen` if the address cannot be bound. */
export async function listenHttps(
  url: string,
  handler: HttpHandler,
  {
    secure,
    log,
    limits,
    stats,
  }: { secure: SecureLayer; log: ServerLog; limits?: Limits; stats?: ServerStats },
): Promise<HttpListener> {
  const target = listenTarget(url);
  await removeStaleSocket(target);
  const server = await startRpcServer({
    listen: { ...target, secure },
    methods: [],
    http1: handler,
    http2: handler,
    ...(limits ? { limits } : {}),
    ...(stats ? { stats } : {}),
    log,
  });
  return {
    url: 'path' in target ? url : url.replace(/:\d*$/, `:${server.ports[0]}`),
    close: (graceMs) => server.close({ graceMs }),
  };
}
