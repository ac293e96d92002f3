import assert from 'node:assert/strict';
import { test } from 'node:test';
import { frames } from '../../../src/rpc/framing.ts';
import { releaseReplyBuffer, takeReplyBuffer } from '../../../src/server/transport/reply-buffers.ts';
import { until } from '../../support/wait.ts';
import { callFrame, encodeFrame, FLAG, FRAME, RawClient, resetFrame } from './raw-client.ts';
import { serverUnderTest, text } from './server-under-test.ts';

test('reuses a released buffer once, and never a buffer of other origin', () => {
  const size = 300_000;
  const first = takeReplyBuffer(size);
  const foreign = new Uint8Array(size);
  for (const reply of [foreign, first, first]) releaseReplyBuffer(reply);
  const [second, third] = [takeReplyBuffer(size + 1), takeReplyBuffer(size)];
  assert.ok(second.buffer === first.buffer && second.length === size + 1);
  assert.ok(third.buffer !== first.buffer && third.buffer !== foreign.buffer);
});

test('reuses the buffer of a reply that was sent, but not of one that is unread or was reset', async (t) => {
  const PATH = '/test.Large/Get';
  const taken: ArrayBufferLike[] = [];
  const get = (): Uint8Array => {
    const reply = takeReplyBuffer(700_000);
    taken.push(reply.buffer);
    return reply;
  };
  const served = await serverUnderTest({ methods: [{ unary: { [PATH]: get } }] });
  const deaf = new RawClient(served.port).greet();
  t.after(() => {
    deaf.socket.destroy();
    return served.end();
  });
  const { stats } = served.server;
  const channel = await served.connect();
  deaf.write(
    callFrame(1, PATH),
    encodeFrame(FRAME.data, FLAG.endStream, 1, Buffer.concat(frames([text('')]))),
  );
  await until(() => deaf.of(FRAME.data).length > 0);
  await channel.unary(PATH, text(''));
  deaf.write(resetFrame(1));
  await until(() => stats.streams === 0);
  const spares = [takeReplyBuffer(700_000).buffer, takeReplyBuffer(700_000).buffer];
  assert.deepEqual(
    taken.map((buffer) => spares.includes(buffer)),
    [false, true],
  );
});
