import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askedCluster } from '../../src/ui/connection-flags.ts';
import { flagValues } from '../../src/ui/flags.ts';
import { CONNECTION_FLAGS } from '../../src/ui/shared-flags.ts';

test('refuses a login whose bytes Node has replaced', () => {
  const loginOf = (user: string): unknown =>
    askedCluster(flagValues(CONNECTION_FLAGS, []), { ETCDCTL_ENDPOINTS: 'a:1', ETCDCTL_USER: user })?.user;
  assert.deepEqual(loginOf('root:é'), { name: 'root', password: 'é' });
  for (const user of ['root:\ufffd', '\ufffd:secret']) assert.throws(() => loginOf(user), /must be UTF-8/);
});
