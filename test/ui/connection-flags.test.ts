import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConnection } from '../../src/ui/connection-flags.ts';

test('refuses a login whose bytes Node has replaced', () => {
  const loginOf = (user: string): unknown =>
    readConnection({}, { ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_USER: user })?.user;
  assert.deepEqual(loginOf('root:é'), { name: 'root', password: 'é' });
  for (const user of ['root:\ufffd', '\ufffd:secret']) assert.throws(() => loginOf(user), /must be UTF-8/);
});
