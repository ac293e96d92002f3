/** Tests the gateway with stub methods: call metadata, streaming and termination. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { request as requestTls } from 'node:https';
import { test, type TestContext } from 'node:test';
import { rangeResponse } from '../../../src/format/proto/kvpb.ts';
import { rangeRequest } from '../../../src/format/proto/rpcpb.ts';
import { watchRequest, watchResponse } from '../../../src/format/proto/watchpb.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { Gateway, type GatewayOptions } from '../../../src/server/gateway/gateway.ts';
import type { Call, Methods, Stream } from '../../../src/server/transport/handler-types.ts';
import { methodTable } from '../../../src/server/transport/methods.ts';
import { untilSteady } from '../../support/fake-time.ts';
import { keptLog } from '../monitor/healthy-view.ts';
import { ask } from '../monitor/http-client.ts';
import { selfSigned } from '../../support/authority.ts';
import { FREE_PORT, nodeTls, serveHttp, startTestServer } from '../transport/server-under-test.ts';

const RANGE = '/etcdserverpb.KV/Range';
const WATCH = '/etcdserverpb.Watch/Watch';
const SIZE_MAX = 1000;
const IDENTITY = await selfSigned();

interface Started {
  url: string;
  gateway: Gateway;
  log: ReturnType<typeof keptLog>;
}

async function start(
  t: TestContext,
  methods: Methods,
  change: Partial<GatewayOptions> = {},
): Promise<Started> {
  const log = keptLog();
  const table = methodTable([methods], [WATCH]);
  const gateway = new Gateway({
    methods: () => table,
    emulated: () => '3.6',
    messageSizeMax: SIZE_MAX,
    log,
    ...change,
  });
  const url = await serveHttp(t, (asked, response) => {
    if (gateway.refuse(asked, response)) return;
    if (!gateway.answer(asked, response)) response.writeHead(418).end();
  });
  return { url, gateway, log };
}

const post = (url: string, path: string, body = '{}', headers = {}) =>
  ask(`${url}${path}`, { method: 'POST', headers }, body);

/** Opens a watch stream and returns its request and response. */
async function openWatch(
  url: string,
  body: string,
): Promise<{ sent: ClientRequest; response: IncomingMessage }> {
  const sent = request(`${url}/v3/watch`, { method: 'POST', agent: false });
  sent.on('error', () => {});
  sent.write(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  response.on('error', () => {}).setEncoding('utf8');
  return { sent, response };
}

/** Resolves with the reason when a call ends. */
const over = (signal: AbortSignal): Promise<RpcError> =>
  new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(signal.reason as RpcError));
  });

const note = (watchId: bigint): Uint8Array => watchResponse.encode({ watchId });

test('passes headers and the peer address, but no certificate name', async (t) => {
  let seen: Call | undefined;
  const range = (bytes: Uint8Array, call: Call): Uint8Array => {
    seen = call;
    return rangeResponse.encode({ count: Number(rangeRequest.decode(bytes).limit) });
  };
  const { url } = await start(t, { unary: { [RANGE]: range } });
  const answer = await post(url, '/v3/kv/range', '{"limit":7}', { authorization: 'Bearer x' });
  assert.equal(answer.body, '{"count":"7"}');
  assert.equal(answer.headers['content-length'], '13');
  assert.equal(seen?.path, RANGE);
  assert.equal(seen.metadata.get('authorization'), 'Bearer x');
  assert.match(seen.peer, /^127\.0\.0\.1:\d+$/);
  assert.equal(seen.commonName, undefined);
});

test('answers 501 for an unimplemented method and ignores other paths', async (t) => {
  const { url } = await start(t, { unary: { [RANGE]: () => new Uint8Array() } });
  const answer = await post(url, '/v3/auth/status');
  assert.equal(answer.code, 501);
  assert.equal(answer.body, '{"code":12,"message":"unknown method /etcdserverpb.Auth/AuthStatus"}');
  for (const path of ['/health', '/v3x/kv/range', '/v3/../health', '/v3/%zz'])
    assert.equal((await post(url, path)).code, 418, path);
});

test('logs an unexpected error and returns it as INTERNAL', async (t) => {
  const range = (): never => {
    throw new TypeError('broken');
  };
  const { url, log } = await start(t, { unary: { [RANGE]: range } });
  assert.equal((await post(url, '/v3/kv/range')).body, '{"code":13,"message":"broken"}');
  assert.equal(log.lines.length, 1);
});

test('answers 401 with WWW-Authenticate for an invalid token', async (t) => {
  const range = (): never => {
    throw new RpcError(STATUS.unauthenticated, 'etcdserver: invalid auth token');
  };
  const { url } = await start(t, { unary: { [RANGE]: range } });
  const answer = await post(url, '/v3/kv/range');
  assert.equal(answer.code, 401);
  assert.equal(answer.headers['www-authenticate'], 'etcdserver: invalid auth token');
});

test('rejects oversized messages and bodies', async (t) => {
  const { url } = await start(t, { unary: { [RANGE]: () => new Uint8Array() } });
  const message = await post(url, '/v3/kv/range', JSON.stringify({ key: 'A'.repeat(1400) }));
  assert.equal(message.code, 429);
  assert.match(message.body, /received message larger than max \(1053 vs\. 1000\)/);
  const body = await post(url, '/v3/kv/range', JSON.stringify({ key: 'A'.repeat(3_000_000) }));
  assert.equal(body.code, 429);
  // Data after the message is discarded.
  assert.equal((await post(url, '/v3/kv/range', `{}${' x'.repeat(1_000_000)}`)).code, 200);
});

test('cancels the call when the client disconnects', async (t) => {
  let ended: Promise<RpcError> | undefined;
  let began = (): void => {};
  const begun = new Promise<void>((resolve) => {
    began = resolve;
  });
  const range = (_: Uint8Array, { signal }: Call): Promise<Uint8Array> => {
    ended = over(signal);
    began();
    return new Promise(() => {});
  };
  const { url } = await start(t, { unary: { [RANGE]: range } });
  const sent = request(`${url}/v3/kv/range`, { method: 'POST', agent: false }).on('error', () => {});
  sent.end('{}');
  await begun;
  sent.destroy();
  assert.equal((await ended)?.status, STATUS.cancelled);
});

test('enforces the deadline even if the method ignores it', async (t) => {
  const { url } = await start(t, { unary: { [RANGE]: () => new Promise(() => {}) } });
  const answer = await post(url, '/v3/kv/range', '{}', { 'grpc-timeout': '30m' });
  assert.equal(answer.code, 504);
  assert.equal(answer.body, '{"code":4,"message":"context deadline exceeded"}');
});

test('streams messages in both directions', async (t) => {
  const watch = async (stream: Stream): Promise<void> => {
    for (;;) {
      const bytes = await stream.receive();
      if (bytes === undefined) return;
      stream.send(note(watchRequest.decode(bytes).cancelRequest!.watchId));
    }
  };
  const { url } = await start(t, { stream: { [WATCH]: watch } });
  const { sent, response } = await openWatch(url, '{"cancel_request":{"watch_id":1}}{"cancel_re');
  assert.deepEqual(await once(response, 'data'), ['{"result":{"watch_id":"1"}}\n']);
  sent.write('quest":{"watchId":"2"}}');
  assert.deepEqual(await once(response, 'data'), ['{"result":{"watch_id":"2"}}\n']);
  sent.end();
  await once(response, 'end');
});

test('applies backpressure in both directions to a client that does not read', async (t) => {
  let sentCount = 0;
  let receivedCount = 0;
  let queuedMax = 0;
  const watch = async (stream: Stream): Promise<void> => {
    const big = watchResponse.encode({ cancelReason: 'x'.repeat(10_000) });
    for (; sentCount < 5000; sentCount++) {
      queuedMax = Math.max(queuedMax, stream.queuedBytes);
      if (!stream.send(big)) await stream.drained();
    }
    while ((await stream.receive()) !== undefined) receivedCount++;
  };
  const { url } = await start(t, { stream: { [WATCH]: watch } });
  const { sent, response } = await openWatch(url, '{}'.repeat(500));
  response.pause();
  let written = 0;
  for (; written < 5000 && sent.write('{"unknown":"and long"}'.repeat(1000)); written++)
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  await untilSteady(() => sentCount);
  assert.ok(sentCount < 5000, `${sentCount} of 5000 were sent`);
  assert.ok(queuedMax < 200_000, `${queuedMax} bytes were queued`);
  assert.ok(written < 5000);
  sent.end();
  response.resume();
  await once(response, 'end');
  assert.equal(sentCount, 5000);
  assert.equal(receivedCount, 500 + (written + 1) * 1000);
});

test('reports a stream error as a status before the first line, and as a line after it', async (t) => {
  const watch = async (stream: Stream): Promise<void> => {
    if (watchRequest.decode((await stream.receive())!).progressRequest) stream.send(note(1n));
    throw new RpcError(STATUS.permissionDenied, 'no');
  };
  const { url } = await start(t, { stream: { [WATCH]: watch } });
  const line = '{"error":{"code":7,"message":"no"}}\n';
  const early = await post(url, '/v3/watch');
  assert.deepEqual([early.code, early.type, early.body], [403, 'application/json', line]);
  const late = await post(url, '/v3/watch', '{"progress_request":{}}');
  assert.deepEqual([late.code, late.body], [200, `{"result":{"watch_id":"1"}}\n${line}`]);
});

test('ends blocking calls when the server closes', async (t) => {
  const reasons: Promise<RpcError>[] = [];
  const watch = async (stream: Stream): Promise<void> => {
    reasons.push(over(stream.signal));
    stream.send(note(1n));
    await stream.receive();
    await stream.receive();
  };
  const { url, gateway } = await start(t, { stream: { [WATCH]: watch } });
  const { response } = await openWatch(url, '{}');
  assert.equal(String(await once(response, 'data')), '{"result":{"watch_id":"1"}}\n');
  gateway.leave();
  const last = String(await once(response, 'data'));
  assert.equal(last, '{"error":{"code":14,"message":"etcdserver: server stopped"}}\n');
  assert.equal((await reasons[0])?.message, 'etcdserver: server stopped');
  assert.equal((await post(url, '/v3/watch')).code, 503);
});

test('accepts plain HTTP when certificate names are rejected', async (t) => {
  const methods = { unary: { [RANGE]: () => new Uint8Array() } };
  const { url } = await start(t, methods, { refusesNames: () => true });
  // A connection without TLS has no certificate name.
  assert.equal((await post(url, '/v3/kv/range')).code, 200);
});

test('serves HTTP/1.1 with TLS and rejects a certificate name that would be ignored', async (t) => {
  const { gateway } = await start(
    t,
    { unary: { [RANGE]: () => new Uint8Array() } },
    { refusesNames: () => true },
  );
  const secure = nodeTls({ ...IDENTITY, ca: IDENTITY.cert, requestCert: true, rejectUnauthorized: false });
  const server = await startTestServer({
    listen: { ...FREE_PORT, secure },
    http: (asked, response) => gateway.refuse(asked, response) || gateway.answer(asked, response),
  });
  t.after(() => server.close(0));
  const [port] = server.ports;
  const options = {
    method: 'POST',
    port,
    host: '127.0.0.1',
    path: '/v3/kv/range',
    rejectUnauthorized: false,
  };
  const codeOf = async (identity: object): Promise<unknown> => {
    const sent = requestTls({ ...options, ...identity, agent: false }).end('{}');
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    response.resume();
    return response.statusCode;
  };
  assert.equal(await codeOf({}), 200);
  assert.equal(await codeOf(IDENTITY), 400);
});
