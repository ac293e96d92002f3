import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import { connect } from 'node:net';
import os from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { statObject } from '../../../src/input/s3/read.ts';
import { Authority } from '../../support/authority.ts';
import { writeFiles } from '../../support/layouts.ts';
import { listenFor, S3Stub, s3Variables, setVariables } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const sizeOfObject = async (): Promise<number | undefined> =>
  (await statObject('s3://bucket/a', plainContext({ networkTimeoutMs: 0 })))?.sizeBytes;
const NO_KEYS = {
  AWS_ACCESS_KEY_ID: undefined,
  AWS_SECRET_ACCESS_KEY: undefined,
  AWS_SESSION_TOKEN: undefined,
};
const fileOf = (t: TestContext, text: string): string =>
  join(writeFiles(scratch(t), { file: Buffer.from(text) }), 'file');

test('takes the endpoint, the region and the keys from a profile', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('a', Buffer.alloc(3));
  const settings = `region = mars-1\nendpoint_url = ${stub.variables['AWS_ENDPOINT_URL']}`;
  const config = fileOf(
    t,
    `[profile p]\n${settings}\naws_access_key_id = id\naws_secret_access_key = secret`,
  );
  setVariables(t, { ...NO_KEYS, AWS_ENDPOINT_URL: undefined, AWS_PROFILE: 'p', AWS_CONFIG_FILE: config });
  assert.equal(await sizeOfObject(), 3);
  assert.match(stub.requests[0]!.headers.authorization!, /Credential=id\/\d+\/mars-1\//);
});

test('asks for HOME instead of setting it', async (t) => {
  await S3Stub.start(t);
  setVariables(t, { HOME: undefined });
  const { mock } = t.mock.method(os, 'homedir', () => assert.fail('the user is not in /etc/passwd'));
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  await assert.rejects(sizeOfObject(), { code: 's3.failed', hint: /set HOME/ });
  assert.equal(process.env['HOME'], undefined);
});

test('prefers keys in variables to a profile', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('a', Buffer.alloc(3));
  setVariables(t, { AWS_PROFILE: 'p', AWS_CONFIG_FILE: fileOf(t, '[profile p]\nregion = mars-1') });
  assert.equal(await sizeOfObject(), 3);
});

test('uses the proxy for the token service although S3 needs none', async (t) => {
  await S3Stub.start(t);
  const targets: string[] = [];
  const proxy = createServer().on('connect', ({ url }, socket) => {
    targets.push(url!);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  setVariables(t, {
    ...NO_KEYS,
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/r',
    AWS_WEB_IDENTITY_TOKEN_FILE: fileOf(t, 'jwt'),
    AWS_ENDPOINT_URL_STS: 'https://sts.example',
    https_proxy: `http://127.0.0.1:${await listenFor(t, proxy)}`,
    no_proxy: '127.0.0.1',
  });
  await assert.rejects(sizeOfObject);
  assert.equal(targets[0], 'sts.example:443');
});

test('exchanges the token of a service account for keys', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('a', Buffer.alloc(3));
  const keys =
    '<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>';
  const result = `<AssumeRoleWithWebIdentityResult><Credentials>${keys}</Credentials></AssumeRoleWithWebIdentityResult>`;
  stub.intercept = ({ body }, response) =>
    body.includes('WebIdentityToken=jwt') && Boolean(response.end(`<Response>${result}</Response>`));
  setVariables(t, {
    ...NO_KEYS,
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/r',
    AWS_WEB_IDENTITY_TOKEN_FILE: fileOf(t, 'jwt'),
  });
  assert.equal(await sizeOfObject(), 3);
  assert.match(stub.requests.at(-1)!.headers.authorization!, /Credential=role\//);
  await sizeOfObject();
  assert.equal(stub.requests.filter(({ body }) => body.includes('WebIdentityToken')).length, 1);
});

test('trusts a server only with its CA, also through a proxy', async (t) => {
  const authority = await Authority.create();
  const stub = new S3Stub();
  stub.objects.set('a', Buffer.alloc(3));
  const port = await listenFor(
    t,
    createTlsServer(await authority.issue({ names: ['127.0.0.1'] }), stub.listener),
  );
  let tunnelCount = 0;
  const proxy = createServer().on('connect', (_, socket) => {
    tunnelCount++;
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    const server = connect(port, '127.0.0.1').on('error', () => {});
    socket
      .on('error', () => {})
      .pipe(server)
      .pipe(socket);
    t.after(() => [socket, server].forEach((one) => one.destroy()));
  });
  setVariables(t, { ...s3Variables(`https://127.0.0.1:${port}`), AWS_CA_BUNDLE: undefined });
  await assert.rejects(sizeOfObject, { hint: 'set AWS_CA_BUNDLE' });
  setVariables(t, { AWS_CA_BUNDLE: fileOf(t, authority.cert) });
  assert.equal(await sizeOfObject(), 3);
  const https_proxy = `http://user:password@127.0.0.1:${await listenFor(t, proxy)}`;
  setVariables(t, { https_proxy, no_proxy: 'other.example' });
  assert.deepEqual([await sizeOfObject(), tunnelCount], [3, 1]);
  setVariables(t, { no_proxy: 'other.example, 127.0.0.0/8' });
  assert.deepEqual([await sizeOfObject(), tunnelCount], [3, 1]);
});

for (const [status, message] of [
  [203, /has not opened a tunnel/],
  [404, /has not opened a tunnel/],
  [407, /wants a password/],
] as const)
  test(`does not take the status ${status} of a proxy for the answer of the server`, async (t) => {
    const answer = `HTTP/1.1 ${status} X\r\nETag: "1"\r\nContent-Length: 0\r\n\r\n`;
    const proxy = createServer().on('connect', (_, socket) => socket.end(answer));
    const https_proxy = `http://127.0.0.1:${await listenFor(t, proxy)}`;
    setVariables(t, { ...s3Variables('https://s3.example'), https_proxy, no_proxy: 'other.example' });
    await assert.rejects(sizeOfObject, { message });
  });

test('names a missing profile, and a proxy that wants a password', async (t) => {
  const stub = await S3Stub.start(t);
  stub.intercept = (_, response) => Boolean(response.writeHead(407).end());
  await assert.rejects(sizeOfObject, { message: /the proxy wants a password/ });
  setVariables(t, { AWS_PROFILE: 'absent' });
  await assert.rejects(sizeOfObject, { message: 'there is no AWS profile "absent"' });
});

test('closes the connection to a proxy that does not answer, and accepts one without a scheme', async (t) => {
  const proxy = createServer();
  const https_proxy = `127.0.0.1:${await listenFor(t, proxy)}`;
  setVariables(t, { ...s3Variables('https://s3.example'), https_proxy, no_proxy: 'other.example' });
  const controller = new AbortController();
  const request = statObject(
    's3://bucket/a',
    plainContext({ networkTimeoutMs: 0, signal: controller.signal }),
  );
  const [, socket] = await once(proxy, 'connect');
  controller.abort();
  await Promise.all([assert.rejects(request, { code: 'interrupted' }), once(socket.resume(), 'end')]);
  socket.destroy();
});
