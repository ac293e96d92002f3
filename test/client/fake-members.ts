/** Servers whose handlers a test supplies, and clients that are closed after the test. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import { PROBE_READ } from '../../src/client/pool.ts';
import { API, type MethodName } from '../../src/rpc/api.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import type { StreamHandler, UnaryHandler } from '../../src/server/transport/handler-types.ts';
import { startTestServer } from '../server/transport/server-under-test.ts';
import { NEVER_MS } from '../support/fake-time.ts';

/** An endpoint that refuses connections. */
export const DOWN = 'http://127.0.0.1:0';
export const EMPTY = new Uint8Array();
export const NO_LEADER = new RpcError(STATUS.unavailable, 'etcdserver: no leader');
const PROBE = Buffer.from(API.Range.request.encode(PROBE_READ));

export const never = (): Promise<never> => new Promise(() => {});
export const failWith = (error: Error) => (): never => {
  throw error;
};

export interface FakeMember {
  endpoint: string;
  /** Names of the methods that were called, in order, without the client's probes. */
  calls: string[];
  /** Drops the open connections. */
  disconnect(): void;
  /** Stops reading and writing on all connections, without closing them. */
  freeze(): void;
  /** Lets every later `Range` wait forever. */
  stall(): void;
  /** Delays new connections until the returned function is called. */
  hold(): () => void;
}

type Handlers<H> = Partial<Record<MethodName, H>>;

/** Listens on a free port until the end of the test. Returns the endpoint. */
export async function listenFor(t: TestContext, server: Pick<Server, 'listen' | 'close'>): Promise<string> {
  const listening = server.listen(0, '127.0.0.1');
  t.after(() => void server.close());
  await once(listening, 'listening');
  return `http://127.0.0.1:${(listening.address() as AddressInfo).port}`;
}

export async function fakeMember(
  t: TestContext,
  unary: Handlers<UnaryHandler>,
  stream: Handlers<StreamHandler> = {},
): Promise<FakeMember> {
  const calls: string[] = [];
  const byPath = <A extends unknown[], R>(handlers: Handlers<(...args: A) => R>) =>
    Object.fromEntries(
      Object.entries(handlers).map(([name, handler]) => [
        API[name as MethodName].path,
        (...args: A) => {
          calls.push(name);
          return handler(...args);
        },
      ]),
    );
  const handlers = byPath(unary);
  const range = handlers[API.Range.path] ?? failWith(new RpcError(STATUS.unimplemented, 'no Range'));
  let isStalled = false;
  handlers[API.Range.path] = (request, call) => {
    if (isStalled) return never();
    return PROBE.equals(request) ? EMPTY : range(request, call);
  };
  const server = await startTestServer({
    methods: [{ unary: handlers, stream: byPath(stream) }],
  });
  const sockets: Socket[] = [];
  let held: Socket[] | undefined;
  const forward = (near: Socket): void => {
    const far = connect({ port: server.ports[0]!, host: '127.0.0.1', noDelay: true });
    sockets.push(far.on('error', () => {}));
    near.pipe(far).pipe(near);
  };
  const proxy = createServer({ noDelay: true }, (near) => {
    sockets.push(near.on('error', () => {}));
    if (held) held.push(near);
    else forward(near);
  });
  const hold = (): (() => void) => {
    const waiting: Socket[] = (held = []);
    return () => {
      held = undefined;
      waiting.forEach(forward);
    };
  };
  const disconnect = (): void => sockets.splice(0).forEach((socket) => socket.destroy());
  t.after(() => {
    disconnect();
    return server.close(0);
  });
  const freeze = (): void => {
    hold();
    for (const socket of sockets) socket.unpipe().pause();
  };
  return {
    endpoint: await listenFor(t, proxy),
    calls,
    disconnect,
    freeze,
    hold,
    stall: () => (isStalled = true),
  };
}

export function clientOf(
  t: TestContext,
  members: ReadonlyArray<FakeMember | string>,
  options: Partial<ClientOptions> = {},
): Client {
  const endpoints = members.map((member) => (typeof member === 'string' ? member : member.endpoint));
  const client = new Client({ endpoints, dialTimeoutMs: NEVER_MS, ...options });
  t.after(() => client.close());
  return client;
}

/**
 * Returns a client that is connected to the first member. The others are held until then, because a slow machine could
 * let one of them connect first.
 */
export async function clientAtFirst(
  t: TestContext,
  members: readonly FakeMember[],
  options: Partial<ClientOptions> = {},
): Promise<Client> {
  const client = clientOf(t, members, options);
  const releases = members.slice(1).map((member) => member.hold());
  // No fake member has this method.
  await assert.rejects(client.call('RoleDelete', {}), { status: STATUS.unimplemented });
  for (const release of releases) release();
  return client;
}
