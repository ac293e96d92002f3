import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { Certificates } from '../../../src/server/tls/certificates.ts';
import { NO_TLS } from '../../../src/server/tls/tls-info.ts';
import { TlsLayer } from '../../../src/server/tls/tls-layer.ts';
import { HandshakeStats } from '../../../src/server/transport/secure.ts';
import { Authority, type Identity, type IssueOptions } from '../../support/authority.ts';
import { openChannel } from '../../support/channel.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { rememberingLog } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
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
      const { completed, refused } = stats;
      assert.equal(completed, reason === undefined ? 1 : 0);
      assert.equal(
        Object.values(refused).reduce((sum, count) => sum + count, 0),
        reason === undefined ? 0 : 1,
      );
      if (reason !== undefined) assert.equal(refused[reason], 1);
    }
  });
}

test('passes the common name of a verified certificate to calls', async (t) => {
  const { endpoint } = await secured(t);
  for (const [client, expected] of [
    [good, 'root'],
    [await issued({}), ''],
  ] as const) {
    const channel = await openChannel(endpoint, { tls: channelTls(client) });
    assert.equal(words(await channel.unary('/test.Calls/CommonName', text(''))), expected);
    channel.close();
  }
  const plain = await serverUnderTest();
  t.after(() => plain.end());
  assert.equal(words(await (await plain.connect()).unary('/test.Calls/CommonName', text(''))), 'none');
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
  channel.close();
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
  await until(() => halves.every((half) => half.closed) && under.server.connectionCount === 0);
  assert.equal(stats.refused.timeout, 2);
});

test('counts an incomplete handshake towards the connection limit', async (t) => {
  const { under, halves } = await withPartialHandshakes(t, NEVER_MS);
  await until(() => under.server.connectionCount === 2);
  assert.equal(await knock(under.port, good), 'refused');
  for (const half of halves) half.destroy();
  await until(() => under.server.connectionCount === 0);
  assert.equal(await knock(under.port, good), 'http/1.1 /knock');
});

test('closes plain HTTP on a TLS port and TLS on a plain port cleanly', async (t) => {
  const { under, stats } = await secured(t);
  const plain = request({ port: under.port, host: '127.0.0.1' }).end();
  await assert.rejects(once(plain, 'response'), /socket hang up|ECONNRESET/);
  assert.equal(stats.refused.handshake, 1);
  const clear = await serverUnderTest();
  t.after(() => clear.end());
  assert.equal(await knock(clear.port, good), 'refused');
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

test('rejects an unsupported ALPN protocol and accepts HTTP/1.1', async (t) => {
  const { under } = await secured(t);
  assert.equal(await knock(under.port, good, { ALPNProtocols: ['spdy/3'] }), 'refused');
  assert.equal(await knock(under.port, good, { ALPNProtocols: ['http/1.1'] }), 'http/1.1 /knock');
});

test('answers HTTP/1.1 to a client that also offers HTTP/2, as curl and Go do', async (t) => {
  const { under } = await secured(t);
  const { cert, key } = good;
  const ALPNProtocols = ['h2', 'http/1.1'];
  const socket = connectTls({
    port: under.port,
    host: '127.0.0.1',
    ca: authority.cert,
    cert,
    key,
    ALPNProtocols,
  });
  t.after(() => socket.destroy());
  await once(socket, 'secureConnect');
  assert.equal(socket.alpnProtocol, 'http/1.1');
});
