import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { readUpgradeSubject } from '../../src/host/upgrade-subject.ts';
import { hostTree, podManifest, UNIT_TEXT } from '../support/host-trees.ts';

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

test('names the file of a variable, and its replacement as a variable', (t) => {
  const root = hostTree(t, {
    'lib/systemd/system/etcd.service': UNIT_TEXT,
    'etc/default/etcd':
      'ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\nETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m\n',
  });
  const { findings } = readUpgradeSubject({
    root,
    path: undefined,
    configFile: undefined,
    to: '3.7',
  }).config!;
  assert.deepEqual(findings.map(({ hint }) => hint!).toSorted(), [
    'write ETCD_CORRUPT_CHECK_TIME instead',
    'write ETCD_FEATURE_GATES=InitialCorruptCheck=true instead',
  ]);
  for (const { where } of findings) assert.equal(where.file, join(root, 'etc/default/etcd'));
});

for (const file of [MANIFEST, 'etc/kubernetes/etcd.yaml'])
  test(`refuses the data of a manifest that does not parse, at ${file}`, (t) => {
    const text = `${podManifest({ args: ['--data-dir=/var/lib/etcd'] })}\n{{`;
    const root = hostTree(t, { [file]: text, 'var/lib/etcd/x': '', 'copy/x': '' });
    const ask = (path: string) =>
      readUpgradeSubject({ root, path: join(root, path), configFile: undefined, to: '3.7' });
    assert.throws(() => ask('var/lib/etcd'), /cannot read the settings/);
    assert.equal(ask('copy').config, undefined);
  });

test('refuses settings that may not be those of the next start', (t) => {
  const manifest = podManifest({ args: ['--data-dir=/var/lib/etcd'] });
  const root = hostTree(t, {
    [MANIFEST]: manifest,
    [`${MANIFEST}.bak`]: manifest,
    'shell.yaml': manifest.replace('    - etcd\n', '    - sh\n    - -c\n'),
    'k3s.yaml': 'etcd-arg: [experimental-initial-corrupt-check=true]',
    'broken.yaml': 'initial-cluster-token: secret: b',
  });
  const ask = (name?: string) => () =>
    readUpgradeSubject({ root, path: name && 'b.db', configFile: name && join(root, name), to: '3.7' });
  assert.throws(ask(), /the kubelet also loads .*etcd\.yaml\.bak/);
  assert.throws(ask('shell.yaml'), /starts etcd through sh/);
  assert.throws(ask('k3s.yaml'), /has no setting of etcd/);
  assert.throws(ask('broken.yaml'), /line 1 is not valid YAML$/);
});

test('reads a pod whose arguments begin with the program', (t) => {
  const manifest = podManifest({ args: ['--quota-backend-bytes=8'] }).replace('command:', 'args:');
  const root = hostTree(t, { [MANIFEST]: manifest });
  const { config } = readUpgradeSubject({ root, path: undefined, configFile: undefined, to: '3.7' });
  assert.deepEqual([config!.findings, config!.quotaBytes], [[], 8]);
});
