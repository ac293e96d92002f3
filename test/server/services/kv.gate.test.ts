/** Tests large reads beside other clients, with the KV service on real connections. Counts work instead of time. */
import assert from 'node:assert/strict';
import { request as httpRequest } from 'node:http';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SLICE_COST } from '../../../src/base/work/steps.ts';
import { rangeResponse } from '../../../src/format/proto/kvpb.ts';
import { rangeRequest, txnRequest } from '../../../src/format/proto/rpcpb.ts';
import { jsonOf } from '../../../src/format/proto/to-json.ts';
import { Gateway } from '../../../src/server/gateway/gateway.ts';
import { RequestStats } from '../../../src/server/monitor/stats.ts';
import { kvService } from '../../../src/server/services/kv.ts';
import { rangeStreamService } from '../../../src/server/services/range-stream.ts';
import { deferred } from '../../../src/server/transport/deferred.ts';
import { methodTable } from '../../../src/server/transport/methods.ts';
import { put } from '../../store/apply/state-machine.ts';
import { until } from '../../support/wait.ts';
import { MemoryCore } from '../memory-core.ts';
import { OPEN_ACCESS } from '../open-access.ts';
import { callFrame, encodeFrame, FLAG, FRAME, framed, RawClient } from '../transport/raw-client.ts';
import { serverUnderTest, text } from '../transport/server-under-test.ts';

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

async function start(t: TestContext) {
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
  const table = methodTable(methods);
  const gateway = new Gateway({
    methods: () => table,
    emulated: () => '3.6',
    messageSizeMax: MB,
    log: core.log,
  });
  const served = await serverUnderTest({
    methods,
    http: (request, response) => void gateway.answer(request, response),
  });

  // `iteration` counts the records read in the current iteration of the event loop.
  const seen = { records: 0, iteration: 0, iterationMax: 0 };
  const walk = core.keys.walk.bind(core.keys);
  core.keys.walk = (range, options, take) =>
    walk(range, options, (record) => {
      seen.records++;
      seen.iterationMax = Math.max(seen.iterationMax, ++seen.iteration);
      return take(record);
    });
  const tick = (): void => {
    seen.iteration = 0;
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
  return { ...served, core, seen, dial };
}

const idsOf = (count: number): number[] => Array.from({ length: count }, (_, i) => 2 * i + 1);

function call(id: number, path = RANGE, message = LARGE): Buffer {
  return Buffer.concat([callFrame(id, path), encodeFrame(FRAME.data, FLAG.endStream, id, framed(message))]);
}

for (const [path, message] of LARGE_CALLS) {
  test(`${path}: reads one slice per iteration of the event loop, beside the first of each call`, async (t) => {
    const { seen, dial } = await start(t);
    dial().write(...idsOf(8).map((id) => call(id, path, message)));
    await until(() => seen.records >= 2 * RECORDS);
    assert.ok(seen.iterationMax <= 8 + SLICE_RECORDS, `${seen.iterationMax} records`);
  });
}

test('answers a small read beside 100 large ones, and drops those when their client leaves', async (t) => {
  const served = await start(t);
  const { seen } = served;
  const other = await served.connect();
  await other.unary(RANGE, SMALL);
  const reader = served.dial().write(...idsOf(100).map((id) => call(id)));
  while (seen.records === 0) await nextTurn();
  await other.unary(RANGE, SMALL);
  reader.socket.destroy();
  // This read waits for its turns behind all the others.
  await other.unary(RANGE, LARGE);
  assert.ok(seen.records < 20 * RECORDS, `${seen.records} records`);
});

test('a large read returns the keys of its start, even if they change during it', async (t) => {
  const { core, seen, connect } = await start(t);
  const channel = await connect();
  const expected = await channel.unary(RANGE, LARGE);
  const reading = channel.unary(RANGE, LARGE);
  while (seen.records === RECORDS) await nextTurn();
  await core.propose({ deleteRange: ALL });
  assert.ok(seen.records < 2 * RECORDS, 'the read has paused');
  assert.deepEqual(await reading, expected);
});

test('the gateway reads a large range in slices', async (t) => {
  const served = await start(t);
  const body = await new Promise((resolve, reject) => {
    const options = { method: 'POST', agent: false };
    httpRequest(`${served.endpoint}/v3/kv/range`, options, (response) => resolve(json(response)))
      .on('error', reject)
      .end(jsonOf(rangeRequest, LARGE));
  });
  assert.ok(served.seen.iterationMax <= 2 * SLICE_RECORDS);
  const reply = await (await served.connect()).unary(RANGE, LARGE);
  assert.deepEqual(body, JSON.parse(jsonOf(rangeResponse, reply)));
});
