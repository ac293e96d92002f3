/** Tests that flow control blocks a sender and bounds memory in both directions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Stream } from '../../../src/server/transport/handler-types.ts';
import { NEVER_MS, untilSteady } from '../../support/fake-time.ts';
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
            while (sent < 200 && !stream.signal.aborted) {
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
  // The bound covers the 1 MiB window, the send queue and the client's read buffer.
  assert.ok(sent < 60, `${sent} pieces were sent without a reader`);
  let received = 0;
  for await (const piece of stream) received += piece.length;
  assert.equal(received, 200 * 32 * 1024);
});

test('blocks a client whose handler does not read', async (t) => {
  let release = (): void => {};
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  let total = 0;
  const under = await serverUnderTest({
    methods: [
      {
        stream: {
          '/test.Flow/Drink': async (stream) => {
            await held;
            for (let message; (message = await stream.receive());) total += message.length;
            stream.send(text(String(total)));
          },
        },
      },
    ],
  });
  t.after(() => under.end());
  const channel = await under.connect();
  const stream = channel.stream('/test.Flow/Drink');
  let sent = 0;
  const pouring = (async () => {
    const piece = new Uint8Array(16 * 1024);
    for (; sent < 400; sent++) if (!stream.send(piece)) await stream.drained();
    stream.end();
  })();
  await until(() => sent > 60);
  await untilSteady(() => sent);
  assert.ok(sent < 90, `${sent} pieces were accepted without a reader`);
  release();
  await pouring;
  assert.equal(words(await stream.receive()), String(400 * 16 * 1024));
  assert.equal(await stream.receive(), undefined);
});

test('releases the flow control window of unread bodies', async (t) => {
  const under = await serverUnderTest();
  t.after(() => under.end());
  const channel = await under.connect();
  // The total exceeds the connection window.
  for (let call = 0; call < 60; call++)
    await assert.rejects(channel.unary('/no.Service/No', new Uint8Array(500_000)), /unknown service/);
  assert.equal(words(await channel.unary('/test.Calls/Size', new Uint8Array(1_000_000))), '1000000');
});

test('resets a waiting call on shutdown if its client does not read', async (t) => {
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
  await under.server.close({ graceMs: NEVER_MS });
  stream.cancel();
});
