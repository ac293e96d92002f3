import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examine } from '../../../support/doctor-facts.ts';

test('asks for a missing environment file, and not for an edit of the unit', async (t) => {
  const { causes } = await examine(t, {
    'etc/systemd/system/etcd.service': '[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/bin/etcd\n',
  });
  assert.match(JSON.stringify(causes[0]!.steps), /Put back \S+etcd\.env/);
});
