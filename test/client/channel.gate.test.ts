import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { after, before, describe, test, type TestContext } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { TlsOptions } from 'node:tls';
import { UnsentError } from '../../src/client/call.ts';
import type { Channel } from '../../src/client/channel.ts';
import { RpcError, STATUS, type Status } from '../../src/rpc/status.ts';
import type { Listen } from '../../src/server/transport/port.ts';
import type { SecureLayer } from '../../src/server/transport/secure.ts';
import {
  FREE_PORT,
  nodeTls,
  serverUnderTest,
  text,
  type UnderTest,
  words,
} from '../server/transport/server-under-test.ts';
import { Authority, selfSigned, permittedDomain } from '../support/authority.ts';
import { scratch } from '../support/scratch.ts';
import { openChannel } from '../support/channel.ts';
import { until } from '../support/wait.ts';
import { listenFor } from './fake-members.ts';

const hasStatus =
  (status: Status, message?: string | RegExp) =>
  (error: unknown): boolean => {
    assert.ok(error instanceof RpcError, String(error));
    assert.equal(error.status, status, error.message);
    if (typeof message === 'string') assert.equal(error.message, message);
    else if (message) assert.match(error.message, message);
    return true;
  };

describe('a channel', () => {
  let under: UnderTest;
  let channel: Channel;
  before(async () => {
    under = await serverUnderTest();
    channel = await under.connect({ metadata: { token: 'of-the-channel' } });
  });
  after(() => under.end());

  test('returns the reply to a unary call', async () => {
    assert.equal(words(await channel.unary('/test.Calls/Echo', text('hello'))), 'hello');
    assert.equal(words(await channel.unary('/test.Calls/Later', text('later'))), 'later');
    assert.equal((await channel.unary('/test.Calls/Echo', new Uint8Array())).length, 0);
  });

  test('connects to the address in connectTo, and is refused for an empty one', async () => {
    const endpoint = under.endpoint.replace('127.0.0.1', 'member.invalid');
    (await openChannel(endpoint, { connectTo: new Map([['member.invalid', '127.0.0.1']]) })).close();
    await assert.rejects(
      openChannel(under.endpoint, { connectTo: new Map([['127.0.0.1', '']]) }),
      /ECONNREFUSED/,
    );
  });

  test('sends channel and call metadata in lower case, without pseudo-headers', async () => {
    const reply = await channel.unary('/test.Calls/Metadata', text(''), {
      metadata: { Extra: 'of the call' },
    });
    const metadata = new Map(JSON.parse(words(reply)) as [string, string][]);
    assert.equal(metadata.get('token'), 'of-the-channel');
    assert.equal(metadata.get('extra'), 'of the call');
    assert.deepEqual(
      [...metadata.keys()].filter((name) => name.startsWith(':')),
      [],
    );
  });

  test('throws the status and message of a failed call', async () => {
    const failed = channel.unary('/test.Calls/Fail', text('ключ % gone\n'));
    await assert.rejects(failed, hasStatus(STATUS.notFound, 'etcdserver: ключ % gone\n'));
  });

  test('sends and receives large messages', async () => {
    const reply = await channel.unary('/test.Calls/Zeros', text('20000000'));
    assert.equal(reply.length, 20_000_000);
    assert.equal(words(await channel.unary('/test.Calls/Size', new Uint8Array(2_000_000))), '2000000');
  });

  test('ends a call at its deadline and notifies the server', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const begun = under.seen.calls.length;
    const call = channel.unary('/test.Calls/Wait', text(''), { timeoutMs: 50 });
    while (under.seen.calls.length === begun) await nextTurn();
    t.mock.timers.tick(50);
    t.mock.timers.reset();
    await assert.rejects(call, hasStatus(STATUS.deadlineExceeded, 'context deadline exceeded'));
    await until(() => under.seen.aborted.length > 0);
  });

  test('cancels a call on abort, even if the signal is already aborted', async () => {
    const controller = new AbortController();
    const call = channel.unary('/test.Calls/Wait', text(''), { signal: controller.signal });
    setTimeout(() => controller.abort(), 20);
    await assert.rejects(call, hasStatus(STATUS.cancelled));
    const late = channel.unary('/test.Calls/Wait', text(''), { signal: AbortSignal.abort() });
    await assert.rejects(late, hasStatus(STATUS.cancelled));
  });

  test('streams messages both ways, in order', async () => {
    const stream = channel.stream('/test.Streams/Echo');
    const sent = Array.from({ length: 500 }, (_, index) => `message ${index}`);
    for (const message of sent) stream.send(text(message));
    stream.end();
    const got: string[] = [];
    for await (const message of stream) got.push(words(message));
    assert.deepEqual(got, sent);
  });

  test('delivers the messages of a failed stream before its status', async () => {
    const stream = channel.stream('/test.Streams/Fail');
    stream.send(text(`${100 + STATUS.dataLoss}`));
    assert.equal(words(await stream.receive()), 'before it');
    await assert.rejects(stream.receive(), hasStatus(STATUS.dataLoss, 'of no use: 100 % – gone'));
    await assert.rejects(stream.receive(), hasStatus(STATUS.dataLoss));
  });

  test('cancels a stream when iteration stops early', async () => {
    const stream = channel.stream('/test.Streams/Count');
    stream.send(text('1000000'));
    for await (const message of stream) {
      assert.equal(words(message), '0');
      break;
    }
    await assert.rejects(stream.receive(), hasStatus(STATUS.cancelled));
  });

  test('fails calls with UNAVAILABLE after it is closed', async () => {
    const other = await under.connect();
    const stream = other.stream('/test.Streams/Wait');
    other.close();
    await assert.rejects(stream.receive(), hasStatus(STATUS.unavailable));
    await assert.rejects(other.unary('/test.Calls/Echo', text('')), hasStatus(STATUS.unavailable));
    assert.equal(other.isClosed, true);
  });
});

test('closes the connection if a ping is not answered during a call', async (t) => {
  // The server sends its settings, then reads everything without responding.
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.write(Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]));
    socket.resume();
  });
  t.after(() => server.close());
  server.listen(0, '127.0.0.1');
  await new Promise((resolve) => {
    server.once('listening', resolve);
  });
  const { port } = server.address() as { port: number };
  const keepAlive = { intervalMs: 20, timeoutMs: 50 };
  const channel = await openChannel(`http://127.0.0.1:${port}`, { keepAlive });
  t.after(() => channel.close());
  await sleep(150);
  assert.equal(channel.isClosed, false, 'no ping is sent without an open call');
  const call = channel.unary('/test.Calls/Echo', text(''));
  await assert.rejects(call, hasStatus(STATUS.unavailable, /^lost the connection to http:/));
});

test('never opens a second connection, and reports a call that would need one as unsent', async (t) => {
  let connectionCount = 0;
  const server = createHttp2Server().on('session', (session) => {
    connectionCount++;
    session.on('stream', (stream) => stream.on('error', () => {}).session!.destroy());
  });
  const channel = await openChannel(await listenFor(t, server));
  t.after(() => channel.close());
  await assert.rejects(channel.unary('/a/b', text('')), (error) => !(error instanceof UnsentError));
  await until(() => channel.isClosed);
  // The connection can also end between this check and the start of the call.
  t.mock.getter(channel, 'isClosed', () => false);
  await assert.rejects(channel.unary('/a/b', text('')), UnsentError);
  assert.equal(connectionCount, 1);
});

/** Starts the test server behind TLS. */
async function serveTls(t: TestContext, options: TlsOptions, address: Listen = FREE_PORT): Promise<string> {
  const under = await serverUnderTest({ listen: { ...address, secure: nodeTls(options) } });
  t.after(() => under.end());
  return `https://127.0.0.1:${under.port}`;
}

describe('connecting', () => {
  test('fails with UNAVAILABLE if the connection is refused', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => {
      server.once('listening', resolve);
    });
    const { port } = server.address() as { port: number };
    await new Promise((resolve) => {
      server.close(resolve);
    });
    await assert.rejects(
      openChannel(`127.0.0.1:${port}`),
      hasStatus(STATUS.unavailable, new RegExp(`cannot connect to 127.0.0.1:${port}: .*ECONNREFUSED`)),
    );
  });

  test('times out if the server is silent', async (t) => {
    const server = createServer().listen(0, '127.0.0.1');
    t.after(() => server.close());
    await new Promise((resolve) => {
      server.once('listening', resolve);
    });
    const { port } = server.address() as { port: number };
    await assert.rejects(
      openChannel(`http://127.0.0.1:${port}`, { timeoutMs: 50 }),
      hasStatus(STATUS.unavailable, /no answer within 50 ms/),
    );
  });

  test('fails if the server does not speak HTTP/2', async (t) => {
    const server = createServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    t.after(() => server.close());
    server.listen(0, '127.0.0.1');
    await new Promise((resolve) => {
      server.once('listening', resolve);
    });
    const { port } = server.address() as { port: number };
    await assert.rejects(openChannel(`http://127.0.0.1:${port}`), hasStatus(STATUS.unavailable));
  });

  test('requires a trusted CA and the requested client certificate with TLS', async (t) => {
    const { cert, key } = await selfSigned();
    const endpoint = await serveTls(t, { cert, key, ca: cert, requestCert: true });
    await assert.rejects(openChannel(endpoint), hasStatus(STATUS.unavailable, /self-signed certificate/));
    const bare = openChannel(endpoint, { tls: { ca: cert } });
    await assert.rejects(bare, hasStatus(STATUS.unavailable, /alert certificate required$/));
    const channel = await openChannel(endpoint, { tls: { ca: cert, cert, key } });
    t.after(() => channel.close());
    assert.equal(words(await channel.unary('/test.Calls/Echo', text('secret'))), 'secret');
  });

  test('trusts an intermediate CA, and the certificate of the server itself', async (t) => {
    const authority = await (await Authority.create()).intermediate('intermediate');
    const identity = await authority.issue({ names: ['etcd.sock'] });
    const path = join(scratch(t), 'etcd.sock');
    await serveTls(t, identity, { path });
    for (const ca of [authority.cert, identity.cert])
      (await openChannel(`unixs://${path}`, { tls: { ca } })).close();
  });

  test('trusts a certificate with the subject of its CA, but only from that CA', async (t) => {
    const [authority, other] = [await Authority.create('etcd'), await Authority.create('etcd')];
    const path = join(scratch(t), 'etcd.sock');
    await serveTls(t, await authority.issue({ commonName: 'etcd', names: ['etcd.sock'] }), { path });
    (await openChannel(`unixs://${path}`, { tls: { ca: authority.cert } })).close();
    await assert.rejects(openChannel(`unixs://${path}`, { tls: { ca: other.cert } }), /self-signed/);
    symlinkSync(path, `${path}2`);
    await assert.rejects(openChannel(`unixs://${path}2`, { tls: { ca: authority.cert } }));
  });

  test('checks the certificate on the connection that carries the calls', async (t) => {
    const [authority, other] = [await Authority.create('etcd'), await Authority.create('etcd')];
    // Only Go's rules accept this subject, so the client connects twice.
    const wanted = { commonName: 'etcd', names: ['127.0.0.1'] };
    const [trusted, forged] = [nodeTls(await authority.issue(wanted)), nodeTls(await other.issue(wanted))];
    let layers = [trusted, forged];
    const secure: SecureLayer = { open: (raw, deliver) => (layers.shift() ?? forged).open(raw, deliver) };
    const under = await serverUnderTest({ listen: { ...FREE_PORT, secure } });
    t.after(() => under.end());
    const open = (): Promise<Channel> =>
      openChannel(`https://127.0.0.1:${under.port}`, { tls: { ca: authority.cert } });
    await assert.rejects(open(), /self-signed/);
    assert.deepEqual(layers, []);

    const sockets: Socket[] = [];
    layers = [
      trusted,
      { open: (raw, deliver) => trusted.open(raw, (socket) => (sockets.push(socket), deliver(socket))) },
    ];
    const channel = await open();
    t.after(() => channel.close());
    await channel.unary('/test.Calls/Later', text(''));
    sockets[0]!.destroy();
    await until(() => channel.isClosed);
    await assert.rejects(channel.unary('/test.Calls/Later', text('')), UnsentError);
    assert.equal(under.seen.calls.length, 1);
  });

  test('applies a name constraint to the alternative names, and not to the common name', async (t) => {
    const root = await Authority.create();
    const authority = await root.intermediate('limited', { extensions: [permittedDomain('internal')] });
    const connect = async (names: string[]): Promise<void> => {
      const { cert, key } = await authority.issue({ commonName: 'etcd.example', names });
      const endpoint = await serveTls(t, { cert: cert + authority.cert, key });
      (await openChannel(endpoint, { tls: { ca: root.cert } })).close();
    };
    await connect(['127.0.0.1']);
    await assert.rejects(connect(['127.0.0.1', 'etcd.example']), /permitted subtree/);
  });

  test('checks the certificate for the host, and not for its replacement in connectTo', async (t) => {
    const authority = await Authority.create();
    const endpoint = await serveTls(t, await authority.issue({ names: ['member.invalid'] }));
    const open = (host: string): Promise<Channel> =>
      openChannel(endpoint.replace('127.0.0.1', host), {
        tls: { ca: authority.cert },
        connectTo: new Map([[host, '127.0.0.1']]),
      });
    (await open('member.invalid')).close();
    await assert.rejects(open('other.invalid'), /is not in the cert's altnames/);
  });

  test('rejects an invalid endpoint', async () => {
    await assert.rejects(openChannel('ftp://example:21'), /"ftp:\/\/example:21" is not a valid endpoint/);
    await assert.rejects(openChannel('http://'), /is not a valid endpoint/);
  });
});
