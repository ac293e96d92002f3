import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { freezeTime } from '../../support/fake-time.ts';
import { until } from '../../support/wait.ts';
import { serverUnderTest, text, words } from './server-under-test.ts';

test('closes a connection that does not identify its protocol in time', async (t) => {
  const under = await serverUnderTest({ limits: { handshakeTimeoutMs: 50 } });
  t.after(() => under.end());
  const sockets = ['', 'P', 'PRI * HTTP/2'].map((said) => {
    const socket = connect(under.port, '127.0.0.1');
    t.after(() => socket.destroy());
    socket.on('error', () => {});
    socket.write(said);
    return socket;
  });
  let closed = 0;
  for (const socket of sockets) socket.on('close', () => closed++);
  for (const socket of sockets) socket.resume();
  await until(() => closed === 3);
  assert.equal(under.server.stats.refused.handshake, 3);
});

test('closes an HTTP/1.1 connection whose headers time out', async (t) => {
  // Only Node's header timeout runs, so the port cannot close the connection before it has read from it.
  freezeTime(t);
  const under = await serverUnderTest({ limits: { handshakeTimeoutMs: 50 } });
  t.after(() => under.end());
  const socket = connect(under.port, '127.0.0.1');
  t.after(() => socket.destroy());
  let answer = '';
  let isClosed = false;
  socket.on('data', (chunk: Buffer) => {
    answer += chunk.toString();
  });
  socket.on('close', () => {
    isClosed = true;
  });
  socket.write('GET /version HTTP/1.1\r\nX-Slow: ');
  await until(() => isClosed);
  assert.match(answer, /^HTTP\/1.1 408 /);
  await until(() => under.server.stats.http1 === 0);
});

test('refuses connections over the limit until another one closes', async (t) => {
  const under = await serverUnderTest({ limits: { connectionsMax: 2 } });
  t.after(() => under.end());
  const channels = [await under.connect(), await under.connect()];
  await assert.rejects(under.connect());
  assert.equal(under.server.stats.refused.connections, 1);
  await channels[0]!.close();
  await until(() => under.server.stats.connections === 1);
  const channel = await under.connect();
  assert.equal(words(await channel.unary('/test.Calls/Echo', text('room'))), 'room');
});
