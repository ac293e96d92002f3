import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examine, MANIFEST, pod } from '../../../support/doctor-facts.ts';

test('asks for a missing environment file, and not for an edit of the unit', async (t) => {
  const { causes } = await examine(t, {
    'etc/systemd/system/etcd.service': '[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/bin/etcd\n',
  });
  assert.match(JSON.stringify(causes[0]!.steps), /Put back \S+etcd\.env/);
});

test('accepts a manifest with fields that have no value', async (t) => {
  const text = pod()[MANIFEST]!.replace(/^( +)image:.*/m, '$&\n$1env:\n$1args:');
  assert.match(text, /env:\n +args:/);
  assert.deepEqual((await examine(t, { [MANIFEST]: text })).causes, []);
});
