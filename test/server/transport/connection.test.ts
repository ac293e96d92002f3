/** Tests that a misbehaving client uses bounded resources and does not block other clients. */
import assert from 'node:assert/strict';
import { constants } from 'node:http2';
import { test, type TestContext } from 'node:test';
import type { Stream } from '../../../src/server/transport/handler-types.ts';
import type { Limits } from '../../../src/server/transport/limits.ts';
import { freezeTime, untilSteady } from '../../support/fake-time.ts';
import { until } from '../../support/wait.ts';
import {
  callFrame,
  encodeFrame,
  encodeHeaders,
  FLAG,
  FRAME,
  PREFACE,
  RawClient,
  resetFrame,
} from './raw-client.ts';
import { serverUnderTest, text, type UnderTest, words } from './server-under-test.ts';

const PING = encodeFrame(FRAME.ping, 0, 0, Buffer.from('12345678'));

async function setUp(
  t: TestContext,
  limits: Partial<Limits> = {},
): Promise<{ under: UnderTest; hostile: RawClient }> {
  const under = await serverUnderTest({ limits });
  t.after(() => under.end());
  const hostile = new RawClient(under.port);
  t.after(() => hostile.socket.destroy());
  return { under, hostile };
}

/** Asserts that the server still serves another client. */
async function assertServes(under: UnderTest): Promise<void> {
  const channel = await under.connect();
  assert.equal(words(await channel.unary('/test.Calls/Echo', text('others'))), 'others');
}

/** Resolves when the server has handled all frames that the client has sent. */
async function exchangeSettings(client: RawClient): Promise<void> {
  const answers = (): number => client.of(FRAME.settings).filter(({ flags }) => flags === FLAG.ack).length;
  const before = answers();
  client.write(encodeFrame(FRAME.settings, 0, 0));
  await until(() => answers() > before);
}

async function assertExpelled(under: UnderTest, hostile: RawClient): Promise<void> {
  await until(() => hostile.isClosed);
  await until(() => under.server.stats.streams === 0);
  await assertServes(under);
}

test('disconnects a client that pings too often with too_many_pings', async (t) => {
  const { under, hostile } = await setUp(t);
  hostile.greet().write(...Array.from({ length: 4 }, () => PING));
  await assertExpelled(under, hostile);
  assert.deepEqual(hostile.goaway, { code: constants.NGHTTP2_ENHANCE_YOUR_CALM, text: 'too_many_pings' });
  assert.equal(under.server.stats.refused.pings, 1);
});

test('allows three pings, and any ping that follows a reply', async (t) => {
  const { under, hostile } = await setUp(t);
  hostile.greet().write(PING, PING, PING);
  await until(() => hostile.of(FRAME.ping).length === 3);
  for (const stream of [1, 3, 5, 7, 9]) {
    const data = encodeFrame(FRAME.data, FLAG.endStream, stream, Buffer.from([0, 0, 0, 0, 0]));
    hostile.write(callFrame(stream, '/test.Calls/Echo'), data);
    await until(() => hostile.of(FRAME.data).length === (stream + 1) / 2);
    hostile.write(PING);
    await until(() => hostile.of(FRAME.ping).length === 3 + (stream + 1) / 2);
  }
  assert.equal(hostile.goaway, undefined);
  assert.equal(under.server.stats.refused.pings, 0);
});

test('allows pings at the permitted interval during a call', async (t) => {
  const pass = freezeTime(t);
  const { under, hostile } = await setUp(t, { pingIntervalMinMs: 20 });
  hostile.greet().write(callFrame(1, '/test.Streams/Wait'));
  await until(() => under.seen.calls.length === 1);
  for (let ping = 1; ping <= 6; ping++) {
    hostile.write(PING);
    await until(() => hostile.of(FRAME.ping).length === ping || hostile.isClosed);
    await pass(20);
  }
  assert.equal(hostile.of(FRAME.ping).length, 6);
  assert.equal(hostile.isClosed, false);
});

test('disconnects a client that rapidly resets calls (CVE-2023-39325)', async (t) => {
  const { under, hostile } = await setUp(t);
  hostile.greet();
  for (let stream = 1; stream < 20_000; stream += 2)
    hostile.write(callFrame(stream, '/test.Calls/Wait'), resetFrame(stream));
  await assertExpelled(under, hostile);
  const { stats } = under.server;
  // nghttp2 stops responding after this many resets.
  assert.ok(stats.resets <= 1001, `${stats.resets} resets`);
  assert.ok(hostile.goaway, 'it receives GOAWAY');
});

test('detects rapid resets while another call is open', async (t) => {
  const { under, hostile } = await setUp(t, { keepAliveTimeoutMs: 200 });
  hostile.greet().write(callFrame(1, '/test.Streams/Wait'));
  await until(() => under.seen.calls.length === 1);
  for (let stream = 3; stream < 10_000; stream += 2)
    hostile.write(callFrame(stream, '/test.Calls/Wait'), resetFrame(stream));
  await assertExpelled(under, hostile);
  const { refused } = under.server.stats;
  assert.equal(refused.resets + refused.silence, 1);
});

test('drains a connection after many cancellations and lets its open calls continue', async (t) => {
  freezeTime(t);
  const { under } = await setUp(t, { resetsSoftMax: 5 });
  const channel = await under.connect();
  const kept = channel.stream('/test.Streams/Echo');
  kept.send(text('before'));
  assert.equal(words(await kept.receive()), 'before');
  const streams = Array.from({ length: 25 }, () => channel.stream('/test.Streams/Wait'));
  await until(() => under.seen.calls.length >= streams.length);
  for (const stream of streams) stream.cancel();
  await until(() => channel.isClosed);
  kept.send(text('after'));
  assert.equal(words(await kept.receive()), 'after');
  kept.end();
  assert.equal(await kept.receive(), undefined);
  await assertServes(under);
});

test('limits the number of open calls per connection', async (t) => {
  const { under, hostile } = await setUp(t, { streamsPerConnectionMax: 100 });
  hostile.greet();
  for (let stream = 1; stream < 10_000; stream += 2) hostile.write(callFrame(stream, '/test.Streams/Wait'));
  await until(() => hostile.of(FRAME.resetStream).length + hostile.of(FRAME.goaway).length > 0);
  assert.ok(under.server.stats.streams <= 100);
  await assertServes(under);
  hostile.socket.destroy();
  await until(() => under.server.stats.streams === 0);
});

for (const [what, flood] of [
  ['SETTINGS', encodeFrame(FRAME.settings, 0, 0)],
  ['PING', PING],
  ['empty DATA', encodeFrame(FRAME.data, 0, 1)],
] as const) {
  test(`closes the connection on a flood of ${what} frames`, async (t) => {
    const { under, hostile } = await setUp(t);
    hostile.greet().write(callFrame(1, '/test.Streams/Wait'));
    await until(() => under.seen.calls.length === 1);
    // Stop reading, so that the responses accumulate.
    hostile.socket.pause();
    hostile.write(...Array.from({ length: 20_000 }, () => flood));
    await until(() => under.server.stats.connections === 0);
    await assertServes(under);
  });
}

test('refuses an endless header block', async (t) => {
  const { under, hostile } = await setUp(t);
  const block = encodeHeaders({ ':method': 'POST', ':scheme': 'http', ':path': '/test.Calls/Echo' });
  hostile.greet().write(encodeFrame(FRAME.headers, 0, 1, block));
  const more = encodeHeaders({ 'x-filler': 'x'.repeat(100) });
  for (let frame = 0; frame < 5000; frame++) hostile.write(encodeFrame(FRAME.continuation, 0, 1, more));
  await until(() => hostile.isClosed || hostile.goaway !== undefined);
  await assertServes(under);
  assert.equal(under.server.stats.streams, 0);
});

test('disconnects a client that never sends its settings', async (t) => {
  const pass = freezeTime(t);
  const { under, hostile } = await setUp(t, { handshakeTimeoutMs: 50 });
  hostile.write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'));
  await until(() => under.server.stats.connections === 1);
  await pass();
  await assertExpelled(under, hostile);
  assert.equal(under.server.stats.refused.silence, 1);
});

test('disconnects a client that does not answer pings', async (t) => {
  const pass = freezeTime(t);
  const { under, hostile } = await setUp(t, { keepAliveIntervalMs: 100, keepAliveTimeoutMs: 100 });
  await exchangeSettings(hostile.write(PREFACE));
  await pass();
  await until(() => hostile.of(FRAME.ping).length > 0);
  await pass();
  await assertExpelled(under, hostile);
  assert.equal(under.server.stats.refused.silence, 1);
});

test('keeps an idle client that answers pings', async (t) => {
  const pass = freezeTime(t);
  const { under, hostile: client } = await setUp(t, { keepAliveIntervalMs: 100, keepAliveTimeoutMs: 100 });
  await exchangeSettings(client.write(PREFACE));
  for (let count = 0; count < 5; count++) {
    await pass();
    await until(() => client.of(FRAME.ping).length > count || client.isClosed);
    assert.equal(client.isClosed, false);
    const { payload } = client.of(FRAME.ping)[count]!;
    await exchangeSettings(client.write(encodeFrame(FRAME.ping, FLAG.ack, 0, payload)));
  }
  assert.equal(under.server.stats.refused.silence, 0);
});

for (const isGone of [true, false]) {
  const who = isGone ? 'is gone' : 'stays';
  test(`closes a connection that nghttp2 silently abandoned when the client ${who}`, async (t) => {
    const { under, hostile } = await setUp(t, { muteProbeMs: 100 });
    hostile.greet().write(callFrame(1, '/test.Streams/Wait'));
    await until(() => under.seen.calls.length === 1);
    // After a ping of the wrong size, nghttp2 sends GOAWAY without notifying Node 20.
    hostile.write(encodeFrame(FRAME.ping, 0, 0, Buffer.from([1, 2])));
    await until(() => hostile.goaway !== undefined);
    if (isGone) hostile.socket.destroy();
    await until(() => under.server.stats.connections === 0);
    assert.equal(under.seen.aborted.length, 1);
    // Node 24 closes this connection itself.
    assert.ok(under.server.stats.refused.silence <= 1);
  });
}

test('delivers all data to a client that pauses reading', async (t) => {
  const pass = freezeTime(t);
  let sent = 0;
  const total = 8 * 1024 * 1024;
  const pour = async (stream: Stream): Promise<void> => {
    for (; sent < total; sent += 32 * 1024)
      if (!stream.send(new Uint8Array(32 * 1024))) await stream.drained();
  };
  const under = await serverUnderTest({
    limits: { muteProbeMs: 100 },
    methods: [{ stream: { '/test.Flow/Pour': pour } }],
  });
  t.after(() => under.end());
  const client = new RawClient(under.port);
  t.after(() => client.socket.destroy());
  const window = Buffer.from([0x7f, 0xff, 0, 0]);
  const settings = encodeFrame(FRAME.settings, 0, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff]));
  client.write(Buffer.from(PREFACE), settings, encodeFrame(FRAME.windowUpdate, 0, 0, window));
  client.socket.pause();
  client.write(callFrame(1, '/test.Flow/Pour', FLAG.endHeaders | FLAG.endStream));
  await until(() => sent > 0);
  await untilSteady(() => sent);
  for (let second = 0; second < 5; second++) await pass();
  assert.equal(under.server.stats.refused.silence, 0);
  assert.equal(under.server.stats.connections, 1);
  client.socket.resume();
  const received = (): number => client.of(FRAME.data).reduce((sum, { payload }) => sum + payload.length, 0);
  await until(() => received() === total + (total / (32 * 1024)) * 5);
});

test('closes the connection on a protocol error, even if the client keeps it open', async (t) => {
  const { under, hostile } = await setUp(t);
  hostile.greet();
  await until(() => under.server.stats.connections === 1);
  hostile.write(encodeFrame(FRAME.windowUpdate, 0, 0, Buffer.alloc(4)));
  hostile.socket.pause();
  await until(() => under.server.stats.connections === 0);
  await assertServes(under);
});
