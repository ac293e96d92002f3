import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STATUS } from '../../../src/rpc/status.ts';
import type { Stream } from '../../../src/server/transport/handler-types.ts';
import { untilSteady } from '../../support/fake-time.ts';
import { until } from '../../support/wait.ts';
import { serverUnderTest, text, words } from './server-under-test.ts';

test('blocks a handler whose client does not read', async (t) => {
  let sent = 0;
  const under = await serverUnderTest({
    methods: [
      {
        stream: {
          '/test.Flow/Pour': async (stream) => {
            const piece = new Uint8Array(32 * 1024);
            while (sent < 400 && !stream.signal.aborted) {
              sent++;
              if (!stream.send(piece)) await stream.drained();
              assert.ok(stream.queuedBytes <= 64 * 1024);
            }
          },
        },
      },
    ],
  });
  t.after(() => under.end());
  const channel = await under.connect();
  const stream = channel.stream('/test.Flow/Pour');
  await until(() => sent > 30);
  await untilSteady(() => sent);
  // The bound covers the 4 MiB window, the send queue and the client's read buffer.
  assert.ok(sent < 200, `${sent} pieces were sent without a reader`);
  let received = 0;
  for await (const piece of stream) received += piece.length;
  assert.equal(received, 400 * 32 * 1024);
});

test('releases the flow control window of unread bodies', async (t) => {
  const under = await serverUnderTest();
  t.after(() => under.end());
  const channel = await under.connect();
  // The total exceeds the connection window.
  for (let call = 0; call < 60; call++)
    await assert.rejects(channel.unary('/no.Service/No', new Uint8Array(500_000)), {
      status: STATUS.unimplemented,
    });
  assert.equal(words(await channel.unary('/test.Calls/Size', new Uint8Array(1_000_000))), '1000000');
});

test('ends a shutdown after the grace period if the client of a waiting call does not read', async (t) => {
  const path = '/test.Streams/Flood';
  let sentBytes = 0;
  const flood = async (stream: Stream): Promise<void> => {
    while (!stream.signal.aborted) {
      sentBytes += 65_536;
      if (!stream.send(new Uint8Array(65_536))) await stream.drained();
    }
  };
  const under = await serverUnderTest({ waiting: [path], methods: [{ stream: { [path]: flood } }] });
  t.after(() => under.end());
  const channel = await under.connect();
  const stream = channel.stream(path);
  await until(() => sentBytes > 512 * 1024);
  await untilSteady(() => sentBytes);
  await under.server.close(50);
  await until(() => under.server.connectionCount === 0);
  stream.cancel();
});

test('receives an empty message, and the end of the requests', async (t) => {
  const under = await serverUnderTest();
  t.after(() => under.end());
  const stream = (await under.connect()).stream('/test.Streams/Echo');
  for (const message of ['', 'last']) stream.send(text(message));
  stream.end();
  const echoed: string[] = [];
  for await (const message of stream) echoed.push(words(message));
  assert.deepEqual(echoed, ['', 'last']);
});
