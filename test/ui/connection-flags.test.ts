import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConnectionOrHost } from '../../src/host/options.ts';
import { readConnection } from '../../src/ui/connection-flags.ts';

test('refuses a login whose bytes Node has replaced', () => {
  const loginOf = (user: string): unknown =>
    readConnection({}, { ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_USER: user })?.user;
  assert.deepEqual(loginOf('root:é'), { name: 'root', password: 'é' });
  for (const user of ['root:\ufffd', '\ufffd:secret']) assert.throws(() => loginOf(user), /must be UTF-8/);
});

test('takes each setting from its option rather than its variable', () => {
  const options = {
    endpoints: ['a:1', 'b:2'],
    cacert: 'ca',
    cert: 'crt',
    key: 'key',
    insecureSkipTlsVerify: true,
    user: 'root',
    password: 'secret',
    dialTimeout: 7,
  };
  const names = ['ENDPOINTS', 'CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD'];
  assert.deepEqual(
    readConnection(options, Object.fromEntries(names.map((name) => [`ETCDCTL_${name}`, 'other']))),
    {
      endpoint: 'a:1',
      fallbacks: ['b:2'],
      dialTimeoutMs: 7,
      caFile: 'ca',
      certFile: 'crt',
      keyFile: 'key',
      user: { name: 'root', password: 'secret' },
      skipsVerify: true,
    },
  );
});

test('does not take empty endpoints for a request to use another cluster', async () => {
  const context = { environment: { ETCDCTL_ENDPOINTS: 'a:1' } };
  await assert.rejects(readConnectionOrHost({ endpoints: [''] }, context), /--endpoints is empty/);
});
