import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Http1Server } from '../../../src/server/transport/http1.ts';
import { DEFAULT_LIMITS } from '../../../src/server/transport/limits.ts';
import { ServerStats } from '../../../src/server/transport/stats.ts';
import { freezeTime, NEVER_MS } from '../../support/fake-time.ts';
import { until } from '../../support/wait.ts';

interface Under {
  stats: ServerStats;
  dial(said: string): Socket;
}

async function listen(
  t: TestContext,
  handler: (request: IncomingMessage, response: ServerResponse) => void,
  { connectionsMax = 10 } = {},
): Promise<Under> {
  const stats = new ServerStats();
  const http1 = new Http1Server({
    limits: {
      ...DEFAULT_LIMITS,
      headerListSizeMax: 2048,
      handshakeTimeoutMs: NEVER_MS,
      requestTimeoutMs: NEVER_MS,
    },
    stats,
    handler,
    isFull: () => stats.http1 >= connectionsMax,
  });
  http1.server.listen(0, '127.0.0.1');
  await once(http1.server, 'listening');
  t.after(() => {
    http1.server.closeAllConnections();
    http1.server.close();
    http1.end();
  });
  const { port } = http1.server.address() as AddressInfo;
  const dial = (said: string): Socket => {
    const socket = connect(port, '127.0.0.1');
    t.after(() => socket.destroy());
    socket.on('error', () => {});
    socket.write(said);
    return socket;
  };
  return { stats, dial };
}

const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';

test('disconnects a client that never reads, but not one that reads slowly', async (t) => {
  const answer = Buffer.alloc(16 << 20);
  const pass = freezeTime(t);
  const { stats, dial } = await listen(t, (_, response) => response.end(answer));
  dial(GET).pause();
  let writes = 0;
  const pour = await listen(t, (_, response) => {
    // On Node 24, a write to a closed socket fails before `response.destroyed` is set.
    const more = (error?: Error | null): void => {
      writes++;
      if (!error) response.write(Buffer.alloc(1 << 20), more);
    };
    more();
  });
  const slow = pour.dial(GET).pause();
  slow.on('data', () => slow.pause());
  await until(() => stats.http1 === 1 && writes > 0);
  for (let round = 0; round < 5 || stats.refused.unread_replies === 0; round++) {
    // Read so little that data is always pending.
    for (const before = writes; writes === before; await nextTurn()) slow.resume();
    await pass(NEVER_MS / 2);
    assert.equal(pour.stats.refused.unread_replies, 0);
  }
  assert.equal(stats.refused.unread_replies, 1);
  await until(() => stats.http1 === 0);
  assert.equal(pour.stats.http1, 1);
});

test('refuses and counts excess connections and oversized headers', async (t) => {
  const { stats, dial } = await listen(t, (_, response) => response.end(), { connectionsMax: 1 });
  const first = dial(GET);
  await once(first, 'data');
  const second = dial(GET);
  await once(second, 'close');
  assert.equal(stats.refused.connections, 1);
  first.write(`GET / HTTP/1.1\r\nX: ${'x'.repeat(4000)}\r\n\r\n`);
  const [answer] = (await once(first, 'data')) as [Buffer];
  assert.match(answer.toString(), /^HTTP\/1\.1 431 /);
  assert.equal(stats.refused.headers, 1);
  await until(() => stats.http1 === 0);
});

test('sends no error response once a response has begun', async (t) => {
  const { stats, dial } = await listen(t, (_, response) => void response.write('begun'));
  const socket = dial(`${GET}\0\0\0`);
  let heard = '';
  socket.on('data', (chunk: Buffer) => {
    heard += chunk.toString();
  });
  await once(socket, 'close');
  assert.equal(stats.refused.malformed, 1);
  assert.doesNotMatch(heard, /400/);
});

test('serves pipelined requests one at a time', async (t) => {
  const open: ServerResponse[] = [];
  const { dial } = await listen(t, (_, response) => void open.push(response));
  const socket = dial(GET.repeat(3));
  let heard = '';
  socket.on('data', (chunk: Buffer) => {
    heard += chunk.toString();
  });
  for (let i = 0; i < 3; i++) {
    await until(() => open.length === i + 1);
    open[i]!.end(`answer ${i};`);
  }
  await until(() => heard.includes('answer 2;'));
  assert.equal(open.length, 3);
});
