import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../../../src/host/doctor/diagnosis.ts';
import { findHost } from '../../../../src/host/find.ts';
import {
  commandsOf,
  dataWith,
  examine,
  factsOf,
  HEALTH,
  idsOf,
  MANIFEST,
  MEMBERS,
  METRICS,
  pod,
} from '../../../support/doctor-facts.ts';
import { hostTree, podManifest } from '../../../support/host-trees.ts';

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

test('names the data of each manifest, and moves none if that differs', async (t) => {
  const copy = podManifest({ args: ['--data-dir=/var/lib/etcd'], dataPath: '/var/lib/restored' });
  const { causes } = await examine(t, { ...pod(), [`${MANIFEST}.bak`]: copy });
  assert.deepEqual(idsOf(causes), ['manifest-doubled']);
  assert.match(causes[0]!.proof[0]!, /etcd\.yaml defines .*\/var\/lib\/etcd$/);
  assert.match(causes[0]!.proof[1]!, /etcd\.yaml\.bak defines .*\/var\/lib\/restored$/);
  assert.equal(commandsOf(causes[0]), '');
});

test('saves a backup of a forced member before its restart, and keeps the files of its former peers', async (t) => {
  const host = findHost({ root: hostTree(t, pod('--force-new-cluster')) });
  const members = MEMBERS.slice(0, 1);
  const own = { peer: { url: 'http://a:2380', clusterId: 7n, members }, metrics: METRICS, health: HEALTH };
  const { warnings } = diagnose(await factsOf(t, { host, own, data: dataWith(members, [2n, 3n]) }));
  const forced = warnings.find(({ id }) => id === 'force-new-cluster');
  assert.match(forced!.steps[0]!.text, /Keep the files of the members that it has removed/);
  assert.match(commandsOf(forced).split('\n')[0]!, /snapshot save/);
});
