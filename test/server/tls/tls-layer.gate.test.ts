import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { Certificates } from '../../../src/server/tls/certificates.ts';
import { NO_TLS } from '../../../src/server/tls/tls-info.ts';
import { TlsLayer } from '../../../src/server/tls/tls-layer.ts';
import type { Stream } from '../../../src/server/transport/handler-types.ts';
import { HandshakeStats } from '../../../src/server/transport/secure.ts';
import { Authority, type Identity, type IssueOptions } from '../../support/authority.ts';
import { openChannel } from '../../support/channel.ts';
import { freezeTime, NEVER_MS, untilSteady } from '../../support/fake-time.ts';
import { rememberingLog } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
import { callFrame, encodeFrame, FLAG, FRAME, PREFACE, RawClient } from '../transport/raw-client.ts';
import { serverUnderTest, text, words } from '../transport/server-under-test.ts';
import { authority, channelTls, knock, secured } from './secure-server.ts';

const stranger = await Authority.create('a stranger');
const middle = await authority.intermediate('middle');
const lower = await middle.issue({ commonName: 'lower' });

const serialOf = (pem: string): string => new X509Certificate(pem).serialNumber;

interface Case {
  client: Identity | undefined;
  reason?: keyof HandshakeStats['refused'];
  hosts?: string[];
  revoked?: string[];
}

const issued = (options: IssueOptions): Promise<Identity & { serialNumber: string }> =>
  authority.issue(options);
const good = await issued({ commonName: 'root', names: ['client.example', '10.1.2.3'] });

const CASES: Record<string, Case> = {
  'a client of the authority': { client: good },
  'a client of an intermediate CA': { client: { ...lower, cert: lower.cert + middle.cert } },
  'a client without a certificate': { client: undefined, reason: 'certificate' },
  'a client of another authority': { client: await stranger.issue({}), reason: 'certificate' },
  'an expired certificate': { client: await issued({ from: -2, until: -1 }), reason: 'certificate' },
  'a certificate that is not yet valid': {
    client: await issued({ from: 1, until: 2 }),
    reason: 'certificate',
  },
  'a certificate for servers': { client: await issued({ usages: ['serverAuth'] }), reason: 'certificate' },
  'an allowed host name': { client: good, hosts: ['other.example', 'client.example'] },
  'an allowed address': { client: good, hosts: ['10.1.2.3'] },
  'an allowed name by a wildcard': { client: await issued({ names: ['*.example'] }), hosts: ['a.example'] },
  'a client without an allowed host name': {
    client: good,
    hosts: ['example', '.example'],
    reason: 'hostname',
  },
  'a host name that appears only as the common name': {
    client: await issued({ commonName: 'a.example' }),
    hosts: ['a.example'],
    reason: 'hostname',
  },
  'a revoked certificate': { client: good, revoked: ['1234', good.serialNumber], reason: 'revoked' },
  'a client of a revoked intermediate CA': {
    client: { ...lower, cert: lower.cert + middle.cert },
    revoked: [serialOf(middle.cert)],
    reason: 'revoked',
  },
  // An extra certificate in the chain must not hide the revoked one.
  'a revoked intermediate CA behind a self-signed certificate': {
    client: { ...lower, cert: lower.cert + stranger.cert + middle.cert },
    revoked: [serialOf(middle.cert)],
    reason: 'revoked',
  },
  'an overlong certificate chain': {
    client: { ...good, cert: good.cert + stranger.cert.repeat(20) },
    revoked: ['1234'],
    reason: 'certificate',
  },
  'a client that is not on the revocation list': { client: good, revoked: ['1234'] },
};

for (const [name, { client, reason, hosts = [], revoked }] of Object.entries(CASES)) {
  test(`${reason === undefined ? 'accepts' : 'rejects'} ${name}`, async (t) => {
    const crlFile = revoked ? join(scratch(t), 'list.crl') : '';
    if (revoked) writeFileSync(crlFile, await authority.revoke(revoked));
    for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
      const { under, stats } = await secured(t, { allowedHostnames: hosts, crlFile });
      const options = { minVersion: version, maxVersion: version };
      const answer = await knock(under.port, client, options);
      assert.equal(answer, reason === undefined ? 'http/1.1 /knock' : 'refused', version);
      const { completed, refused } = stats.handshakes;
      assert.equal(completed, reason === undefined ? 1 : 0);
      assert.equal(
        Object.values(refused).reduce((sum, count) => sum + count, 0),
        reason === undefined ? 0 : 1,
      );
      if (reason !== undefined) assert.equal(refused[reason], 1);
    }
  });
}

test('passes the common name to calls only with client certificate auth', async (t) => {
  for (const [isClientCertAuth, client, expected] of [
    [true, good, 'root'],
    [false, good, undefined],
    [true, await issued({}), ''],
  ] as const) {
    const { under, endpoint } = await secured(t, { isClientCertAuth });
    const channel = await openChannel(endpoint, { tls: channelTls(client) });
    assert.equal(words(await channel.unary('/test.Calls/Later', text('x'))), 'x');
    assert.equal(under.seen.calls[0]?.commonName, expected);
    await channel.close();
  }
});

test('trusts an intermediate CA in the CA file', async (t) => {
  const { under, files } = await secured(t);
  writeFileSync(files.trustedCaFile, middle.cert);
  assert.equal(await knock(under.port, lower), 'http/1.1 /knock');
  assert.equal(await knock(under.port, good), 'refused');
});

test('uses a renewed certificate for new connections and keeps open ones', async (t) => {
  const { under, endpoint, files } = await secured(t);
  const channel = await openChannel(endpoint, { tls: channelTls(good) });
  const renewed = await authority.issue({ commonName: 'renewed', names: ['127.0.0.1'] });
  const shown = async (): Promise<string> => {
    const { port } = under;
    const { cert, key } = good;
    const socket = connectTls({ port, host: '127.0.0.1', ca: authority.cert, cert, key });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return String(CN);
  };
  assert.equal(await shown(), 'server');
  writeFileSync(files.certFile, renewed.cert);
  assert.equal(await shown(), 'server');
  writeFileSync(files.keyFile, renewed.key);
  assert.equal(await shown(), 'renewed');
  assert.equal(words(await channel.unary('/test.Calls/Echo', text('still'))), 'still');
  await channel.close();
});

test('does not resume TLS sessions', async (t) => {
  const { under } = await secured(t);
  for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
    const options = { minVersion: version, maxVersion: version };
    const { cert, key } = good;
    const first = connectTls({
      port: under.port,
      host: '127.0.0.1',
      ca: authority.cert,
      cert,
      key,
      ...options,
    });
    let session: Buffer | undefined;
    first.on('session', (bytes: Buffer) => (session = bytes));
    await once(first, 'secureConnect');
    first.write('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
    await once(first, 'data');
    session ??= first.getSession();
    first.destroy();
    const again = connectTls({
      port: under.port,
      host: '127.0.0.1',
      ca: authority.cert,
      cert,
      key,
      ...(session ? { session } : {}),
      ...options,
    });
    await once(again, 'secureConnect');
    assert.equal(again.isSessionReused(), false, version);
    again.destroy();
  }
});

/** Starts a server that accepts two connections, and opens two that stop within the handshake. */
async function withPartialHandshakes(t: TestContext, timeoutMs: number) {
  const stats = new HandshakeStats();
  const { files } = await secured(t);
  const { log } = rememberingLog();
  const info = { ...NO_TLS, ...files };
  const secure = new TlsLayer({
    info,
    certificates: new Certificates(info, log),
    revocations: undefined,
    stats,
    log,
    timeoutMs,
  });
  const under = await serverUnderTest({
    listen: { host: '127.0.0.1', port: 0, secure },
    limits: { connectionsMax: 2 },
  });
  t.after(() => under.end());
  const halves = [connect(under.port, '127.0.0.1'), connect(under.port, '127.0.0.1')];
  for (const half of halves) half.on('error', () => {}).write(Buffer.from([0x16, 3, 1]));
  return { under, stats, halves };
}

test('times out and counts an incomplete handshake', async (t) => {
  const { under, stats, halves } = await withPartialHandshakes(t, 50);
  await until(() => halves.every((half) => half.closed) && under.server.stats.clientConnections === 0);
  assert.equal(stats.refused.timeout, 2);
});

test('counts an incomplete handshake towards the connection limit', async (t) => {
  const { under, halves } = await withPartialHandshakes(t, NEVER_MS);
  await until(() => under.server.stats.clientConnections === 2);
  assert.equal(await knock(under.port, good), 'refused');
  assert.equal(under.server.stats.refused.connections, 1);
  for (const half of halves) half.destroy();
  await until(() => under.server.stats.clientConnections === 0);
  assert.equal(await knock(under.port, good), 'http/1.1 /knock');
});

test('applies the handshake timeout to a client that stays silent after TLS', async (t) => {
  const { under } = await secured(t, {}, { limits: { handshakeTimeoutMs: 200 } });
  const { cert, key } = good;
  const socket = connectTls({ port: under.port, host: '127.0.0.1', ca: authority.cert, cert, key });
  socket.on('error', () => {});
  await once(socket, 'close');
  assert.equal(under.server.stats.refused.handshake, 1);
});

test('closes plain HTTP on a TLS port and TLS on a plain port cleanly', async (t) => {
  const { under, stats } = await secured(t);
  const plain = request({ port: under.port, host: '127.0.0.1' }).end();
  await assert.rejects(once(plain, 'response'), /socket hang up|ECONNRESET/);
  assert.equal(stats.handshakes.refused.handshake, 1);
  const clear = await serverUnderTest();
  t.after(() => clear.end());
  assert.equal(await knock(clear.port, good), 'refused');
  assert.equal(clear.server.stats.refused.malformed, 1);
});

test('accepts TLS and plain connections on a mixed port', async (t) => {
  const { tls } = await secured(t);
  const both = await serverUnderTest({
    listen: { host: '127.0.0.1', port: 0, secure: tls.clients, isMixed: true },
  });
  t.after(() => both.end());
  assert.equal(await knock(both.port, good), 'http/1.1 /knock');
  assert.equal(await knock(both.port), 'refused');
  const channel = await both.connect();
  assert.equal(words(await channel.unary('/test.Calls/Echo', text('plain'))), 'plain');
});

test('serves plain requests and gRPC over HTTP/2 with TLS', async (t) => {
  const { endpoint } = await secured(t, {}, { http2: (asked, response) => response.end(`two ${asked.url}`) });
  const { cert, key } = good;
  const session = connectHttp2(endpoint, { ca: authority.cert, cert, key });
  t.after(() => session.destroy());
  const ask = async (headers: Record<string, string>): Promise<[number, string]> => {
    const stream = session.request(headers);
    const [answer] = (await once(stream, 'response')) as [Record<string, number>];
    let body = '';
    for await (const chunk of stream) body += String(chunk);
    return [answer[':status']!, body];
  };
  assert.deepEqual(await ask({ ':path': '/health' }), [200, 'two /health']);
  assert.deepEqual(
    await ask({ ':path': '/x', ':method': 'CONNECT', ':authority': 'y' }).catch(() => 'no'),
    'no',
  );
  assert.equal(
    (await ask({ ':path': '/a/b', ':method': 'POST', 'content-type': 'application/grpc' }))[0],
    200,
  );
});

test('rejects an unsupported ALPN protocol and accepts HTTP/1.1', async (t) => {
  const { under } = await secured(t);
  assert.equal(await knock(under.port, good, { ALPNProtocols: ['spdy/3'] }), 'refused');
  assert.equal(await knock(under.port, good, { ALPNProtocols: ['http/1.1'] }), 'http/1.1 /knock');
});

/** Returns a raw HTTP/2 client over TLS. */
async function byHand(t: TestContext, port: number): Promise<RawClient> {
  const { cert, key } = good;
  const socket = connectTls({
    port,
    host: '127.0.0.1',
    ca: authority.cert,
    cert,
    key,
    ALPNProtocols: ['h2'],
  });
  t.after(() => socket.destroy());
  const client = new RawClient(port, socket);
  await once(socket, 'secureConnect');
  return client;
}

test('closes a TLS connection that nghttp2 silently abandoned, even with an open call', async (t) => {
  const { under } = await secured(t, {}, { limits: { muteProbeMs: 100 } });
  const hostile = await byHand(t, under.port);
  hostile.greet().write(callFrame(1, '/test.Streams/Wait'));
  await until(() => under.seen.calls.length === 1);
  hostile.write(encodeFrame(FRAME.ping, 0, 0, Buffer.from([1, 2])));
  await until(() => hostile.goaway !== undefined);
  await until(() => under.server.stats.connections === 0);
  assert.equal(under.seen.aborted.length, 1);
});

test('keeps the TLS connection of a client that pauses reading', async (t) => {
  const pass = freezeTime(t);
  let sent = 0;
  const total = 8 * 1024 * 1024;
  const pour = async (stream: Stream): Promise<void> => {
    for (; sent < total; sent += 32 * 1024)
      if (!stream.send(new Uint8Array(32 * 1024))) await stream.drained();
  };
  const methods = [{ stream: { '/test.Flow/Pour': pour } }];
  const { under } = await secured(t, {}, { limits: { muteProbeMs: 100 }, methods });
  const client = await byHand(t, under.port);
  const settings = encodeFrame(FRAME.settings, 0, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff]));
  client.write(PREFACE, settings, encodeFrame(FRAME.windowUpdate, 0, 0, Buffer.from([0x7f, 0xff, 0, 0])));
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

test('applies the ping limit to TLS connections', async (t) => {
  const { under } = await secured(t);
  const ping = encodeFrame(FRAME.ping, 0, 0, Buffer.from('12345678'));
  const hostile = await byHand(t, under.port);
  hostile.greet().write(ping, ping, ping, ping);
  await until(() => hostile.isClosed);
  assert.equal(hostile.goaway?.text, 'too_many_pings');

  const client = await byHand(t, under.port);
  client.greet();
  for (const stream of [1, 3, 5, 7, 9]) {
    client.write(ping, callFrame(stream, '/test.Calls/Zeros', FLAG.endHeaders | FLAG.endStream));
    await until(() => client.of(FRAME.headers).some((frame) => frame.stream === stream));
  }
  assert.equal(client.isClosed, false);
});

test('sends GOAWAY to a client that exceeds a limit while a TLS write is in progress', async (t) => {
  const { under } = await secured(t);
  const raw = connect(under.port, '127.0.0.1').on('error', () => {});
  t.after(() => raw.destroy());
  // The server receives the end of the handshake, the preface and the pings in one read. It is still writing its
  // settings when it handles the pings.
  const wire = new Duplex({
    allowHalfOpen: false,
    read() {},
    write(chunk: Buffer, _, done) {
      raw.write(chunk);
      done();
    },
  });
  raw.once('data', () => raw.cork()).on('data', (chunk) => wire.push(chunk));
  raw.on('close', () => wire.push(null));
  const { cert, key } = good;
  const socket = connectTls({ socket: wire, host: '127.0.0.1', ca: authority.cert, cert, key });
  const hostile = new RawClient(under.port, socket);
  await once(socket, 'secureConnect');
  const ping = encodeFrame(FRAME.ping, 0, 0, Buffer.from('12345678'));
  hostile.greet();
  socket.write(Buffer.concat([ping, ping, ping, ping, callFrame(1, '/test.Streams/Wait')]), () =>
    raw.uncork(),
  );
  await until(() => hostile.isClosed);
  assert.equal(hostile.goaway?.text, 'too_many_pings');
  assert.equal(under.server.stats.refused.pings, 1);
  assert.deepEqual(under.seen.calls, [], 'a call after the violation is not dispatched');
});
