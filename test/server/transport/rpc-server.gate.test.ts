import assert from 'node:assert/strict';
import { Agent, request, type ServerResponse } from 'node:http';
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { methodTable } from '../../../src/server/transport/methods.ts';
import { RpcServer } from '../../../src/server/transport/rpc-server.ts';
import { openChannel } from '../../support/channel.ts';
import { NEVER_MS, untilSteady } from '../../support/fake-time.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
import { callFrame, encodeFrame, FRAME, framed, PREFACE, RawClient, resetFrame } from './raw-client.ts';
import { serverUnderTest, text, type UnderTest, words } from './server-under-test.ts';

interface RawReply {
  headers: IncomingHttpHeaders;
  trailers: IncomingHttpHeaders | undefined;
  body: Buffer;
}

/** Makes one call with raw headers and a raw body. */
async function rawCall(
  under: UnderTest,
  headers: Record<string, string | string[] | undefined>,
  { body = Buffer.alloc(0), isOpen = false }: { body?: Buffer; isOpen?: boolean } = {},
): Promise<RawReply> {
  const session = connectHttp2(under.endpoint);
  const stream = session.request({
    ':method': 'POST',
    ':path': '/test.Calls/Echo',
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  const reply: RawReply = { headers: {}, trailers: undefined, body: Buffer.alloc(0) };
  stream.on('response', (fields) => {
    reply.headers = fields;
    stream.end();
  });
  stream.on('trailers', (fields) => {
    reply.trailers = fields;
  });
  stream.on('data', (chunk: Buffer) => {
    reply.body = Buffer.concat([reply.body, chunk]);
  });
  if (isOpen) stream.write(body);
  else stream.end(body);
  await new Promise((resolve, reject) => {
    stream.on('error', reject);
    stream.on('close', resolve);
  });
  session.destroy();
  return reply;
}

describe('a call on the wire', () => {
  let under: UnderTest;
  before(async () => {
    under = await serverUnderTest({ limits: { messageSizeMax: 1000 } });
  });
  after(() => under.end());

  const refused = async (
    headers: Record<string, string | undefined>,
    options?: { body?: Buffer; isOpen?: boolean },
  ): Promise<[unknown, unknown, unknown]> => {
    const { headers: fields } = await rawCall(under, headers, options);
    return [fields[':status'], fields['grpc-status'], fields['grpc-message']];
  };

  test('returns an error status in a headers-only response', async () => {
    const reply = await rawCall(under, { ':path': '/test.Calls/Fail' }, { body: framed(text('ключ')) });
    assert.equal(reply.headers['grpc-status'], String(STATUS.notFound));
    assert.equal(reply.headers['grpc-message'], 'etcdserver:%20%D0%BA%D0%BB%D1%8E%D1%87');
    assert.equal(reply.trailers, undefined);
  });

  test('fails with RESOURCE_EXHAUSTED before an oversized message has arrived', async () => {
    const message = encodeURI('Received message larger than max (1001 vs 1000)');
    const body = framed(new Uint8Array(1001)).subarray(0, 10);
    assert.deepEqual(await refused({}, { body, isOpen: true }), [200, '8', message]);
    const whole = await rawCall(under, {}, { body: framed(new Uint8Array(1000)) });
    assert.equal(whole.trailers?.['grpc-status'], '0');
  });

  test('accepts gzip and limits the decompressed size', async () => {
    const zipped = framed(gzipSync('from gzip'), 1);
    const reply = await rawCall(under, { 'grpc-encoding': 'gzip' }, { body: zipped });
    assert.deepEqual(reply.body, framed(text('from gzip')));
    const bomb = framed(gzipSync(new Uint8Array(5000)), 1);
    const [, status] = await refused({ 'grpc-encoding': 'gzip' }, { body: bomb });
    assert.equal(status, String(STATUS.resourceExhausted));
  });

  test('fails with its status if the text is not valid Unicode', async () => {
    const channel = await under.connect();
    await assert.rejects(channel.unary('/test.Calls/Surrogate', text('')), { status: STATUS.notFound });
  });

  test('fails with INTERNAL and is logged if the handler throws unexpectedly', async (t) => {
    const logged: Record<string, unknown>[] = [];
    const log = { warn: (fields: Record<string, unknown>) => logged.push(fields) };
    const other = await serverUnderTest({ log });
    t.after(() => other.end());
    const channel = await other.connect();
    await assert.rejects(channel.unary('/test.Calls/Break', text('')), /a slip/);
    assert.deepEqual([logged[0]?.['method'], logged[0]?.['error']], ['/test.Calls/Break', 'a slip']);
  });

  test('does not expire early if its deadline is weeks away', async () => {
    for (const timeout of ['720H', '43200M', '2592000S']) {
      const headers = { ':path': '/test.Calls/Later', 'grpc-timeout': timeout };
      const { trailers } = await rawCall(under, headers, { body: framed(text('')) });
      assert.equal(trailers?.['grpc-status'], '0', timeout);
    }
  });

  test('is aborted by the server at its deadline', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
    for (const path of ['/test.Calls/Wait', '/test.Streams/Wait']) {
      const begun = under.seen.calls.length;
      const waiting = rawCall(under, { ':path': path, 'grpc-timeout': '40m' }, { body: framed(text('')) });
      while (under.seen.calls.length === begun) await nextTurn();
      t.mock.timers.tick(39);
      await nextTurn();
      assert.equal(under.seen.calls[begun]!.signal.aborted, false);
      t.mock.timers.tick(1);
      assert.equal((await waiting).headers['grpc-status'], String(STATUS.deadlineExceeded));
      assert.equal((under.seen.aborted.at(-1) as RpcError).status, STATUS.deadlineExceeded);
    }
  });
});

describe('the end of a call', () => {
  test('aborts the handler when the client cancels or disconnects', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const channel = await under.connect();
    for (const path of ['/test.Streams/Wait', '/test.Calls/Wait']) {
      const stream = channel.stream(path);
      const begun = under.seen.calls.length;
      stream.send(text(''));
      stream.end();
      await until(() => under.seen.calls.length > begun);
      const ended = under.seen.aborted.length;
      stream.cancel();
      await until(() => under.seen.aborted.length > ended);
      assert.equal((under.seen.aborted.at(-1) as RpcError).status, STATUS.cancelled);
    }
    const begun = under.seen.calls.length;
    const lost = channel.stream('/test.Streams/Wait');
    await until(() => under.seen.calls.length > begun);
    channel.close();
    await assert.rejects(lost.receive(), RpcError);
    await until(() => under.seen.aborted.length === 3);
    await until(() => under.server.connectionCount === 0);
  });
});

describe('a port', () => {
  test('serves both HTTP/1.1 and gRPC', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const body = await new Promise<string>((resolve, reject) => {
      const call = request(`${under.endpoint}/version`, (response) => {
        response.setEncoding('utf8').on('data', resolve);
      });
      call.on('error', reject).end();
    });
    assert.equal(body, 'http/1.1 /version');
    const channel = await under.connect();
    assert.equal(words(await channel.unary('/test.Calls/Echo', text('both'))), 'both');
  });

  test('accepts a fragmented HTTP/2 preface', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const socket = connect(under.port, '127.0.0.1');
    t.after(() => socket.destroy());
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
    for (const piece of [preface.slice(0, 2), preface.slice(2, 20), preface.slice(20)]) {
      socket.write(piece, 'latin1');
      await sleep(10);
    }
    socket.write(Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]));
    const first = await new Promise<Buffer>((resolve) => {
      socket.once('data', resolve);
    });
    assert.equal(first[3], 4, 'the first frame of a server is its settings');
  });

  test('can be a Unix socket alongside a TCP port', async (t) => {
    const path = join(scratch(t), 'rpc.sock');
    const server = await RpcServer.start({
      listen: [{ path }, { host: '127.0.0.1', port: 0 }],
      methods: methodTable([{ unary: { '/test.Calls/Peer': (_, call) => text(call.peer) } }]),
      http: (_, response) => response.end(),
    });
    t.after(() => server.close(0));
    assert.equal(server.ports[0], 0);
    for (const [endpoint, peer] of [
      [`unix:${path}`, /^local$/],
      [`unix:///${path}`, /^local$/],
      [`127.0.0.1:${server.ports[1]}`, /^127\.0\.0\.1:\d+$/],
    ] as const) {
      const channel = await openChannel(endpoint);
      t.after(() => channel.close());
      assert.match(words(await channel.unary('/test.Calls/Peer', text(''))), peer);
    }
  });

  test('fails the server start if it is already in use', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const taken = { host: '127.0.0.1', port: under.port };
    const failing = RpcServer.start({
      listen: [{ host: '127.0.0.1', port: 0 }, taken],
      methods: new Map(),
      http: (_, response) => response.end(),
    });
    await assert.rejects(failing, { code: 'server.listen', message: /cannot listen on .*EADDRINUSE/ });
  });
});

describe('a connection', () => {
  test('has a limited number of open calls', async (t) => {
    const under = await serverUnderTest({ limits: { streamsMax: 2 } });
    t.after(() => under.end());
    const channel = await under.connect();
    const [first] = ['Echo', 'Wait', 'Wait'].map((name) => channel.stream(`/test.Streams/${name}`));
    await until(() => under.seen.calls.length === 1);
    await untilSteady(() => under.seen.calls.length);
    assert.equal(under.seen.calls.length, 1);
    // After a cancellation, Node.js would still count the call when the next one arrives in the same packet.
    first!.end();
    await until(() => under.seen.calls.length === 2);
  });

  test('is closed if its client does not answer a ping', async (t) => {
    const under = await serverUnderTest({ limits: { keepAlive: { intervalMs: 20, timeoutMs: 20 } } });
    t.after(() => under.end());
    const client = new RawClient(under.port).greet().write(callFrame(1, '/test.Streams/Wait'));
    t.after(() => client.socket.destroy());
    await until(() => client.isClosed);
    assert.equal(under.seen.aborted.length, under.seen.calls.length);
  });

  test('survives calls that are reset in the packet that opens them', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const paths = ['/no.Service/No', '/test.Calls/Echo', '/test.Streams/Echo'];
    const calls = paths.flatMap((path, i) => [callFrame(2 * i + 1, path), resetFrame(2 * i + 1)]);
    const ping = encodeFrame(FRAME.ping, 0, 0, Buffer.alloc(8));
    const client = new RawClient(under.port).write(
      PREFACE,
      encodeFrame(FRAME.settings, 0, 0),
      ...calls,
      ping,
    );
    t.after(() => client.socket.destroy());
    await until(() => client.of(FRAME.ping).length > 0);
    assert.equal(words(await (await under.connect()).unary('/test.Calls/Echo', text('up'))), 'up');
  });
});

describe('closing', () => {
  test('ends waiting calls at once, and lets the others finish', async (t) => {
    const under = await serverUnderTest({ waiting: ['/test.Streams/Wait', '/test.Calls/Wait'] });
    t.after(() => under.end());
    const channel = await under.connect();
    const waiting = [
      channel.unary('/test.Calls/Wait', text('')),
      channel.stream('/test.Streams/Wait').receive(),
    ];
    const stopped = { status: STATUS.unavailable, message: 'etcdserver: server stopped' };
    const failures = waiting.map((call) => assert.rejects(call, stopped));
    const working = channel.unary('/test.Calls/Later', text('done'));
    await until(() => under.seen.calls.length === 3);
    await under.server.close(NEVER_MS);
    await Promise.all(failures);
    assert.equal(words(await working), 'done');
  });

  test('lets open calls finish and refuses new ones', async (t) => {
    const under = await serverUnderTest();
    t.after(() => under.end());
    const channel = await under.connect();
    const stream = channel.stream('/test.Streams/Echo');
    stream.send(text('one'));
    assert.equal(words(await stream.receive()), 'one');
    const closed = under.server.close(NEVER_MS);
    await until(() => channel.isClosed);
    await assert.rejects(channel.unary('/test.Calls/Echo', text('')), RpcError);
    await assert.rejects(under.connect(), RpcError);
    stream.send(text('two'));
    assert.equal(words(await stream.receive()), 'two');
    stream.end();
    assert.equal(await stream.receive(), undefined);
    await closed;
    assert.equal(under.server.connectionCount, 0);
  });

  test('aborts remaining calls after the grace period, which a second close can shorten', async (t) => {
    for (const isHurried of [false, true]) {
      const under = await serverUnderTest();
      t.after(() => under.end());
      const channel = await under.connect();
      const stream = channel.stream('/test.Streams/Wait');
      await until(() => under.seen.calls.length === 1);
      const began = performance.now();
      const closed = under.server.close(isHurried ? NEVER_MS : 100);
      if (isHurried) void under.server.close(0);
      await closed;
      const tookMs = performance.now() - began;
      assert.ok(isHurried || tookMs >= 99, `${tookMs} ms`);
      await assert.rejects(stream.receive(), RpcError);
      await until(() => under.seen.aborted.length === 1);
    }
  });

  test('waits for an HTTP/1.1 request, but not for an idle keep-alive connection', async (t) => {
    const open: ServerResponse[] = [];
    const under = await serverUnderTest({ http: (_, response) => void open.push(response) });
    t.after(() => under.end());
    const answered = new Promise<string>((resolve, reject) => {
      request({ port: under.port, host: '127.0.0.1', agent: new Agent({ keepAlive: true }) }, (response) => {
        response.setEncoding('utf8').on('data', resolve);
      })
        .on('error', reject)
        .end();
    });
    await until(() => open.length === 1);
    const closed = under.server.close(NEVER_MS);
    await sleep(100);
    open[0]!.end('done');
    assert.equal(await answered, 'done');
    await closed;
  });
});
