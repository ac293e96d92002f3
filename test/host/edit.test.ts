/** Runs the commands, and reads the settings again. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { editCommands, type SettingChanges } from '../../src/host/edit.ts';
import { findHost } from '../../src/host/find.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';
import { needsLinux } from '../support/needs.ts';

const OLD = 'a=https://[::1]:2380';
const NEW = `${OLD},b=https://10.0.0.2:2380`;
const CHANGES: SettingChanges = new Map([
  ['initial-cluster', NEW],
  ['initial-cluster-state', 'existing'],
  ['force-new-cluster', undefined],
]);
const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';
const FLAGS = ['--name=a', `--initial-cluster=${OLD}`, '--initial-cluster-token=t', '--force-new-cluster'];
const unit = (lines: string): Record<string, string> => ({
  'etc/systemd/system/etcd.service': `[Service]\n${lines}\n[Install]\n`,
});

const TREES: Record<string, Record<string, string>> = {
  'a manifest': { [MANIFEST]: podManifest({ args: FLAGS }) },
  'a manifest with quotes': { [MANIFEST]: podManifest({ args: FLAGS.map((flag) => `"${flag}"`) }) },
  'a manifest with a sidecar': {
    [MANIFEST]: podManifest({ args: FLAGS }).replace(
      '  hostNetwork',
      '  - name: backup\n    image: b\n    args:\n    - --data-dir=/d\n$&',
    ),
  },
  'flags in a unit': unit(
    `ExecStart=/bin/etcd \\\n  ${FLAGS.map((flag) => flag.replace('=', ' ')).join(' \\\n  ')}`,
  ),
  'variables in a unit': unit(
    `Environment=ETCD_NAME=a ETCD_INITIAL_CLUSTER=${OLD} ETCD_INITIAL_CLUSTER_TOKEN=t ETCD_FORCE_NEW_CLUSTER=1\nExecStart=/bin/etcd`,
  ),
  'flags in an environment file': {
    ...unit('EnvironmentFile=/e\nExecStart=/bin/etcd $ARGS'),
    e: `ARGS="${FLAGS.join(' ')}"`,
  },
  'a configuration file beside flags that etcd ignores': {
    ...unit('ExecStart=/bin/etcd --config-file=/c --force-new-cluster'),
    c: `name: a\ninitial-cluster: '${OLD}'\ninitial-cluster-token: t\nforce-new-cluster: true`,
  },
  'a configuration file': {
    ...unit('ExecStart=/bin/etcd --config-file=/c'),
    c: `name: a\ninitial-cluster: '${OLD}'\ninitial-cluster-token: t\nforce-new-cluster: true`,
  },
};

for (const [title, files] of Object.entries(TREES))
  test(`changes, adds and removes settings in ${title}`, needsLinux('bash', 'sed'), (t) => {
    const root = hostTree(t, files);
    const host = findHost({ root });
    const { stop, start } = host.service!;
    execFileSync('bash', [
      '-ec',
      ['systemctl() { :; }', ...stop, ...editCommands(host, CHANGES)!, ...start].join('\n'),
    ]);
    const { values, errors } = findHost({ root }).settings;
    assert.deepEqual(errors, []);
    assert.deepEqual(Object.fromEntries([...values].map(([name, { text }]) => [name, text])), {
      name: 'a',
      'initial-cluster': NEW,
      'initial-cluster-token': 't',
      'initial-cluster-state': 'existing',
    });
  });

test('has no commands for a value that the file does not hold literally', (t) => {
  const root = hostTree(
    t,
    unit(`Environment=MEMBERS=${OLD}\nExecStart=/bin/etcd --initial-cluster=\${MEMBERS}`),
  );
  assert.equal(editCommands(findHost({ root }), CHANGES), undefined);
});

test('has no commands for a setting that is given twice', (t) => {
  const trees = [
    { [MANIFEST]: podManifest({ args: [...FLAGS, '--force-new-cluster=true'] }) },
    { [MANIFEST]: podManifest({ args: [...FLAGS, '-force-new-cluster'] }) },
    unit(`ExecStart=/bin/etcd ${FLAGS.join(' ')} --force-new-cluster`),
    unit(`Environment=ETCD_FORCE_NEW_CLUSTER=1\nExecStart=/bin/etcd ${FLAGS.join(' ')}`),
    {
      ...unit('ExecStart=/bin/etcd --config-file=/c'),
      c: 'force-new-cluster: true\n"force-new-cluster": true',
    },
  ];
  for (const files of trees)
    assert.equal(editCommands(findHost({ root: hostTree(t, files) }), CHANGES), undefined);
});

test('has no commands for a configuration file whose keys are indented', (t) => {
  const root = hostTree(t, { ...unit('ExecStart=/bin/etcd --config-file=/c'), c: '# etcd\n  name: a\n' });
  assert.equal(editCommands(findHost({ root }), CHANGES), undefined);
});
