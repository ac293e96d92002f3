import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { NEVER_MS } from '../../support/fake-time.ts';
import { until } from '../../support/wait.ts';
import { serverUnderTest, text, words } from './server-under-test.ts';

test('refuses connections over the limit until another one closes', async (t) => {
  const under = await serverUnderTest({ limits: { connectionsMax: 2 } });
  t.after(() => under.end());
  const channels = [await under.connect(), await under.connect()];
  await assert.rejects(under.connect());
  channels[0]!.close();
  await until(() => under.server.connectionCount === 1);
  const channel = await under.connect();
  assert.equal(words(await channel.unary('/test.Calls/Echo', text('room'))), 'room');
});

test('drops a connection whose protocol is not known when it closes', async (t) => {
  const under = await serverUnderTest();
  t.after(() => under.end());
  for (const said of ['', 'PRI * HTTP/2']) {
    const socket = connect(under.port, '127.0.0.1').on('error', () => {});
    t.after(() => socket.destroy());
    socket.write(said);
  }
  await until(() => under.server.connectionCount === 2);
  await under.server.close(NEVER_MS);
  assert.equal(under.server.connectionCount, 0);
});
