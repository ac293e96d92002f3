import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { readUpgradeSubject } from '../../src/host/upgrade-subject.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';

const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';

test('judges the flags of a static pod, from the host or from a file, but not for other data', (t) => {
  const args = [
    '--data-dir=/var/lib/etcd',
    '--experimental-initial-corrupt-check=true',
    '--quota-backend-bytes=8',
  ];
  const root = hostTree(t, { [MANIFEST]: podManifest({ args }), 'var/lib/etcd/x': '', 'copy/x': '' });
  const ask = (path?: string, configFile?: string) =>
    readUpgradeSubject({ root, path, configFile, to: '3.7' }).config;
  for (const config of [ask(), ask(join(root, 'var/lib/etcd')), ask('backup.db', join(root, MANIFEST))]) {
    assert.equal(config!.quotaBytes, 8);
    assert.deepEqual(
      config!.findings.map(({ severity, hint }) => [severity, hint]),
      [['fatal', 'write --feature-gates=InitialCorruptCheck=true instead']],
    );
  }
  assert.equal(ask(join(root, 'copy')), undefined);
});
