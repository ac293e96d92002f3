import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examine, idsOf, MANIFEST, pod } from '../../../support/doctor-facts.ts';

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

test('takes force-new-cluster from the next start of k3s, and not from its last one', async (t) => {
  const causesWith = async (config: string, flags = ''): Promise<string[]> => {
    const { causes } = await examine(t, {
      'var/lib/rancher/k3s/server/db/etcd/config': 'name: a\nforce-new-cluster: true',
      'etc/rancher/k3s/config.yaml': config,
      'etc/systemd/system/k3s.service': `[Service]\nExecStart=/bin/k3s server ${flags}`,
    });
    return idsOf(causes);
  };
  assert.deepEqual(await causesWith('cluster-reset: false\netcd-arg: [force-new-cluster=false]'), []);
  for (const config of [
    'etcd-arg: [force-new-cluster=true]',
    'etcd-arg+: --force-new-cluster',
    'cluster-reset: true',
  ])
    assert.deepEqual(await causesWith(config), ['force-new-cluster'], config);
  for (const flags of ['--etcd-arg force-new-cluster=true', '--cluster-reset'])
    assert.deepEqual(await causesWith('', flags), ['force-new-cluster'], flags);
});
