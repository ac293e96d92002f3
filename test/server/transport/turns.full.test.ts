/** Tests large reads beside other clients, with the KV service on real connections. Counts work instead of time. */
import assert from 'node:assert/strict';
import { request as httpRequest } from 'node:http';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { rangeResponse } from '../../../src/format/proto/kvpb.ts';
import { rangeRequest, txnRequest } from '../../../src/format/proto/rpcpb.ts';
import { jsonOf } from '../../../src/format/proto/to-json.ts';
import { frames } from '../../../src/rpc/framing.ts';
import { STATUS } from '../../../src/rpc/status.ts';
import { Gateway } from '../../../src/server/gateway/gateway.ts';
import { RequestStats } from '../../../src/server/monitor/stats.ts';
import { kvService } from '../../../src/server/services/kv.ts';
import { rangeStreamService } from '../../../src/server/services/range-stream.ts';
import { deferred } from '../../../src/server/transport/deferred.ts';
import type { Limits } from '../../../src/server/transport/limits.ts';
import { MethodTable } from '../../../src/server/transport/methods.ts';
import { SLICE_COST } from '../../../src/server/transport/turns.ts';
import { put } from '../../store/apply/state-machine.ts';
import { until } from '../../support/wait.ts';
import { MemoryCore } from '../memory-core.ts';
import { OPEN_ACCESS } from '../open-access.ts';
import { callFrame, encodeFrame, FLAG, FRAME, RawClient, resetFrame } from './raw-client.ts';
import { serverUnderTest, text } from './server-under-test.ts';

const [RANGE, TXN, STREAM] = ['Range', 'Txn', 'RangeStream'].map((name) => `/etcdserverpb.KV/${name}`) as [
  string,
  string,
  string,
];
const MB = 1 << 20;
const VALUE_BYTES = 128 * 1024;
/** Number of records in the large range, which has 4 MB, and in one slice. */
const RECORDS = 32;
const SLICE_RECORDS = SLICE_COST / VALUE_BYTES;
const ALL = { key: text('k'), rangeEnd: text('l') };
const LARGE = rangeRequest.encode(ALL);
const SMALL = rangeRequest.encode({ key: text('small') });
const LARGE_CALLS = [
  [RANGE, LARGE],
  [TXN, txnRequest.encode({ success: [{ requestRange: ALL }] })],
  [STREAM, LARGE],
] as const;

async function start(t: TestContext, limits: Partial<Limits> = {}) {
  const core = new MemoryCore();
  for (let i = 0; i < RECORDS; i++) await core.propose(put(`k${i}`, 'v'.repeat(VALUE_BYTES)));
  const services = [
    kvService(core, {
      access: OPEN_ACCESS,
      stats: new RequestStats(),
      txnOperationsMax: 128,
      admit: () => undefined,
    }),
    rangeStreamService(core, { access: OPEN_ACCESS, stats: new RequestStats(), emulated: '3.7' }),
  ];
  const methods = [deferred({ unary: [RANGE, TXN], stream: [STREAM] }, Promise.resolve(services))];
  const table = new MethodTable(methods);
  const gateway = new Gateway({
    methods: () => table,
    emulated: () => '3.6',
    messageSizeMax: MB,
    log: core.log,
  });
  const served = await serverUnderTest({
    methods,
    limits,
    http1: (request, response) => void gateway.answer(request, response),
  });
  const { stats } = served.server;

  // `iteration` counts the records read in the current iteration of the event loop.
  const seen = { records: 0, iteration: 0, iterationMax: 0, heldMax: 0 };
  const walk = core.keys.walk.bind(core.keys);
  core.keys.walk = (range, options, take) =>
    walk(range, options, (record) => {
      seen.records++;
      seen.iterationMax = Math.max(seen.iterationMax, ++seen.iteration);
      return take(record);
    });
  const tick = (): void => {
    seen.iteration = 0;
    seen.heldMax = Math.max(seen.heldMax, stats.heldBytes);
    ticker = setImmediate(tick);
  };
  let ticker = setImmediate(tick);
  t.after(() => {
    clearImmediate(ticker);
    return served.end();
  });
  /** Connects a client that never opens its window, so that replies stay in the server's memory. */
  const dial = (): RawClient => {
    const client = new RawClient(served.port).greet();
    t.after(() => client.socket.destroy());
    return client;
  };
  return { ...served, core, stats, seen, dial };
}

const idsOf = (count: number): number[] => Array.from({ length: count }, (_, i) => 2 * i + 1);

function call(id: number, path = RANGE, message = LARGE): Buffer {
  return Buffer.concat([
    callFrame(id, path),
    encodeFrame(FRAME.data, FLAG.endStream, id, Buffer.concat(frames([message]))),
  ]);
}

for (const [path, message] of LARGE_CALLS) {
  test(`${path}: 400 calls and their resets in one write cost less than one read`, async (t) => {
    const { stats, seen, dial } = await start(t);
    dial().write(...idsOf(400).flatMap((id) => [call(id, path, message), resetFrame(id)]));
    await until(() => stats.resets === 400 && stats.postponed === 0);
    assert.ok(seen.records < RECORDS, `${seen.records} records`);
    assert.equal(stats.turns.heldBytes, 0);
  });

  test(`${path}: a connection reads at most three slices per iteration of the event loop`, async (t) => {
    const { seen, dial } = await start(t);
    dial().write(...idsOf(8).map((id) => call(id, path, message)));
    await until(() => seen.records >= 2 * RECORDS);
    assert.ok(seen.iterationMax <= 3 * SLICE_RECORDS, `${seen.iterationMax} records`);
  });
}

test('reads of one large value take turns too', async (t) => {
  const { stats, seen, dial } = await start(t);
  dial().write(...idsOf(100).map((id) => call(id, RANGE, rangeRequest.encode({ key: text('k1') }))));
  await until(() => stats.replyBytes > 100 * VALUE_BYTES);
  assert.ok(seen.iterationMax <= 2 * SLICE_RECORDS, `${seen.iterationMax} records`);
});

test('answers another client beside 100 large reads, and drops them when they are cancelled', async (t) => {
  const served = await start(t);
  const { stats, seen } = served;
  const other = await served.connect();
  await other.unary(RANGE, SMALL);
  const reader = served.dial().write(...idsOf(100).map((id) => call(id)));
  while (seen.records === 0) await nextTurn();
  await other.unary(RANGE, SMALL);
  assert.ok(seen.records < 4 * RECORDS, `${seen.records} records before the small read`);
  reader.write(...idsOf(100).map(resetFrame));
  while (stats.resets < 100) await nextTurn();
  const { records } = seen;
  await until(() => stats.postponed === 0);
  await other.unary(RANGE, SMALL);
  assert.deepEqual([seen.records, stats.replyBytes, stats.turns.heldBytes], [records, 0, 0]);
});

test('a small read overtakes the large reads of its own connection', async (t) => {
  const served = await start(t);
  const channel = await served.connect();
  let largeCount = 0;
  const large = idsOf(4).map(() => channel.unary(RANGE, LARGE).then(() => largeCount++));
  await channel.unary(RANGE, SMALL);
  assert.equal(largeCount, 0);
  await Promise.all(large);
});

test('connections get equal turns, however many reads they have queued', async (t) => {
  const { stats, seen, dial } = await start(t);
  const [greedy, modest] = [dial(), dial()];
  await until(() => stats.connections === 2);
  greedy.write(...idsOf(20).map((id) => call(id)));
  modest.write(call(1));
  while (modest.of(FRAME.headers).length === 0) await nextTurn();
  assert.ok(greedy.of(FRAME.headers).length <= 2, `after ${seen.records} records`);
});

test('30 clients whose deadline passes leave no work behind', async (t) => {
  const served = await start(t, { heldBytesMax: 2 * MB });
  const { stats, seen } = served;
  // An unread reply fills the memory, so that the other reads wait until their deadline.
  const deaf = served.dial().write(call(1));
  await until(() => stats.replyBytes > 0);
  const channels = await Promise.all(idsOf(30).map(() => served.connect()));
  const expected = { status: STATUS.deadlineExceeded };
  await Promise.all(
    channels.map((one) => assert.rejects(one.unary(RANGE, LARGE, { timeoutMs: 100 }), expected)),
  );
  await until(() => stats.streams === 1);
  await channels[0]!.unary(RANGE, SMALL);
  const { records } = seen;
  assert.ok(records <= RECORDS + 30 * SLICE_RECORDS, `${records} records`);
  deaf.socket.destroy();
  await until(() => stats.replyBytes === 0);
  await channels[0]!.unary(RANGE, LARGE);
  assert.equal(seen.records, records + RECORDS);
});

test('does no work for a client that leaves 100 large reads behind', async (t) => {
  const served = await start(t, { heldBytesMax: 32 * MB });
  const { stats, seen } = served;
  const reader = served.dial().write(...idsOf(100).map((id) => call(id)));
  await until(() => stats.replyBytes > 8 * MB);
  const { records } = seen;
  reader.socket.destroy();
  await until(() => stats.connections === 0 && stats.streams === 0);
  await (await served.connect()).unary(RANGE, SMALL);
  assert.deepEqual(
    [seen.records, stats.postponed, stats.replyBytes, stats.turns.heldBytes],
    [records, 0, 0, 0],
  );
  assert.ok(seen.heldMax < 16 * MB, `${seen.heldMax} bytes`);
});

test('large reads of many connections wait for memory, and all finish', async (t) => {
  const served = await start(t, { heldBytesMax: 24 * MB });
  const channels = await Promise.all(idsOf(16).map(() => served.connect()));
  const replies = await Promise.all(channels.map((channel) => channel.unary(RANGE, LARGE)));
  assert.ok(replies.every((reply) => rangeResponse.decode(reply).kvs.length === RECORDS));
  // The oldest read may exceed the limit by its own 8 MB. Without waiting, the reads need 128 MB.
  assert.ok(served.seen.heldMax < 33 * MB, `${served.seen.heldMax} bytes`);
});

test('counts the request of a read that waits for memory', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const served = await start(t, { heldBytesMax: 2 * MB });
  served.dial().write(call(1));
  await until(() => served.stats.replyBytes > 0);
  const { records } = served.seen;
  const request = rangeRequest.encode({ ...ALL, rangeEnd: text('l'.repeat(15_000)) });
  served.dial().write(call(1, RANGE, request));
  await until(() => served.seen.records > records);
  t.mock.timers.tick(1000);
  assert.ok(served.stats.requestBytes > request.length, `${served.stats.requestBytes} bytes`);
});

test('the gateway reads and converts a large range in turns', async (t) => {
  const served = await start(t);
  const body = await new Promise((resolve, reject) => {
    const options = { method: 'POST', agent: false };
    httpRequest(`${served.endpoint}/v3/kv/range`, options, (response) => resolve(json(response)))
      .on('error', reject)
      .end(jsonOf(rangeRequest, LARGE));
  });
  // Reading, encoding and converting each handle all bytes.
  assert.ok(
    served.stats.turns.count >= (3 * RECORDS) / SLICE_RECORDS - 1,
    `${served.stats.turns.count} turns`,
  );
  assert.ok(served.seen.iterationMax <= 2 * SLICE_RECORDS);
  assert.deepEqual(
    body,
    JSON.parse(jsonOf(rangeResponse, await (await served.connect()).unary(RANGE, LARGE))),
  );
});
