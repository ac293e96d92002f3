/** A server on a free port with methods for testing the transport. */
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import type { Channel } from '../../../src/client/channel.ts';
import type { ChannelOptions } from '../../../src/client/endpoint.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import type { Call, Methods } from '../../../src/server/transport/handler-types.ts';
import { methodTable } from '../../../src/server/transport/methods.ts';
import type { Listen } from '../../../src/server/transport/port.ts';
import { RpcServer, type ServerOptions } from '../../../src/server/transport/rpc-server.ts';
import type { SecureLayer } from '../../../src/server/transport/secure.ts';
import { openChannel } from '../../support/channel.ts';

export const text = (words: string): Uint8Array => Buffer.from(words);
export const words = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** The calls and abort reasons that the handlers observed. */
export interface Seen {
  calls: Call[];
  aborted: unknown[];
}

export interface UnderTest {
  server: RpcServer;
  seen: Seen;
  endpoint: string;
  port: number;
  connect(options?: ChannelOptions): Promise<Channel>;
  /** Closes the channels and the server. */
  end(): Promise<void>;
}

/** Waits until the call is aborted and records the reason. */
function untilAborted(call: Call, seen: Seen): Promise<never> {
  const { signal } = call;
  return new Promise((_, reject) => {
    const end = (): void => {
      seen.aborted.push(signal.reason);
      reject(signal.reason as Error);
    };
    if (signal.aborted) end();
    else signal.addEventListener('abort', end, { once: true });
  });
}

function testMethods(seen: Seen): Methods {
  const note = (call: Call): void => {
    seen.calls.push(call);
  };
  return {
    unary: {
      '/test.Calls/Echo': (request) => request,
      '/test.Calls/Later': async (request, call) => {
        note(call);
        await sleep(5);
        return request;
      },
      '/test.Calls/Wait': (_, call) => {
        note(call);
        return untilAborted(call, seen);
      },
      '/test.Calls/Metadata': (_, call) => text(JSON.stringify([...call.metadata])),
      '/test.Calls/Fail': (request) => {
        throw new RpcError(STATUS.notFound, `etcdserver: ${words(request)}`);
      },
      '/test.Calls/Break': () => {
        throw new TypeError('a slip');
      },
      '/test.Calls/CommonName': (_, call) => text(call.commonName ?? 'none'),
      '/test.Calls/Surrogate': () => {
        throw new RpcError(STATUS.notFound, '\ud800');
      },
      '/test.Calls/Size': (request) => text(String(request.length)),
      '/test.Calls/Zeros': (request) => new Uint8Array(Number(words(request))),
    },
    stream: {
      '/test.Streams/Echo': async (stream) => {
        for (let message; (message = await stream.receive());) {
          if (!stream.send(message)) await stream.drained();
        }
      },
      '/test.Streams/Count': async (stream) => {
        const count = Number(words(await stream.receive()));
        for (let index = 0; index < count; index++) {
          if (!stream.send(text(String(index)))) await stream.drained();
        }
      },
      '/test.Streams/Fail': async (stream) => {
        const status = Number(words(await stream.receive()));
        if (status > 100) stream.send(text('before it'));
        throw new RpcError((status % 100) as 5, 'of no use: 100 % – gone');
      },
      '/test.Streams/Wait': (stream) => {
        note(stream);
        return untilAborted(stream, seen);
      },
      '/test.Streams/Ignore': async (stream) => {
        note(stream);
        await untilAborted(stream, seen);
      },
    },
  };
}

export const FREE_PORT = { host: '127.0.0.1', port: 0 };

export interface TestServerOptions extends Partial<Omit<ServerOptions, 'listen' | 'methods'>> {
  listen?: Listen;
  methods?: readonly Methods[];
  /** Paths of the methods that may wait indefinitely. */
  waiting?: readonly string[];
}

/** Starts a server with the given methods, by default on a free port. */
export function startTestServer({
  listen = FREE_PORT,
  methods = [],
  waiting,
  ...options
}: TestServerOptions): Promise<RpcServer> {
  return RpcServer.start({
    http: (request, response) => response.end(`http/1.1 ${request.url}`),
    ...options,
    listen: [listen],
    methods: methodTable(methods, waiting),
  });
}

/** Starts a server for HTTP alone, which stops after the test. Returns its URL. */
export async function serveHttp(t: TestContext, http: ServerOptions['http']): Promise<string> {
  const server = await startTestServer({ http });
  t.after(() => server.close(0));
  return `http://127.0.0.1:${server.ports[0]}`;
}

/** Returns a TLS layer with Node's own checks alone. */
export function nodeTls(options: TlsOptions): SecureLayer {
  const settings = { ALPNProtocols: ['http/1.1', 'h2'], ...options };
  return { open: (raw, deliver) => void createTlsServer(settings, deliver).emit('connection', raw) };
}

/** Starts a server that also has the test methods. */
export async function serverUnderTest(options: TestServerOptions = {}): Promise<UnderTest> {
  const seen: Seen = { calls: [], aborted: [] };
  const server = await startTestServer({
    ...options,
    methods: [testMethods(seen), ...(options.methods ?? [])],
  });
  const channels: Channel[] = [];
  const port = server.ports[0]!;
  const endpoint = `http://127.0.0.1:${port}`;
  return {
    server,
    seen,
    endpoint,
    port,
    connect: async (options) => {
      const channel = await openChannel(endpoint, options);
      channels.push(channel);
      return channel;
    },
    end: async () => {
      for (const channel of channels) channel.close();
      await server.close(0);
    },
  };
}
