/** Writes the edits, and reads the settings again. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { editSettings, type SettingChanges } from '../../src/host/edit.ts';
import { findHost } from '../../src/host/find.ts';
import { writeFiles } from '../../src/commands/member/host-files.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';

const OLD = 'a=https://[::1]:2380';
const NEW = `${OLD},b=https://10.0.0.2:2380`;
const CHANGES: SettingChanges = new Map([
  ['initial-cluster', NEW],
  ['initial-cluster-state', 'existing'],
]);
const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';
const FLAGS = ['--name=a', `--initial-cluster=${OLD}`, '--initial-cluster-token=t'];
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
    `Environment=ETCD_NAME=a ETCD_INITIAL_CLUSTER=${OLD} ETCD_INITIAL_CLUSTER_TOKEN=t\nExecStart=/bin/etcd`,
  ),
  'the unit of a package': {
    'etc/systemd/system/.keep': '',
    'lib/systemd/system/etcd.service': `[Service]\nExecStart=/bin/etcd --name=a --initial-cluster-token=t\n`,
  },
  'variables in an environment file': {
    ...unit('EnvironmentFile=/e\nExecStart=/bin/etcd'),
    e: `ETCD_NAME=a\nETCD_INITIAL_CLUSTER="${OLD}"\nETCD_INITIAL_CLUSTER_TOKEN=t`,
  },
  'flags in an environment file': {
    ...unit('EnvironmentFile=/e\nExecStart=/bin/etcd $ARGS'),
    e: `ARGS="${FLAGS.join(' ')}"`,
  },
  'a configuration file beside flags that etcd ignores': {
    ...unit('ExecStart=/bin/etcd --config-file=/c --initial-cluster-state=new'),
    c: `name: a\ninitial-cluster: '${OLD}'\ninitial-cluster-token: t`,
  },
  'a configuration file': {
    ...unit('ExecStart=/bin/etcd --config-file=/c'),
    c: `name: a\ninitial-cluster: '${OLD}'\ninitial-cluster-token: t`,
  },
};

for (const [title, files] of Object.entries(TREES))
  test(`changes and adds settings in ${title}`, (t) => {
    const root = hostTree(t, files);
    const texts = editSettings(findHost({ root }), CHANGES)!;
    assert.ok([...texts.keys()].every((path) => !path.includes('/lib/systemd/')));
    writeFiles(realDisk(), texts);
    assert.equal(editSettings(findHost({ root }), CHANGES)?.size, 0);
    const { values, errors } = findHost({ root }).settings;
    assert.deepEqual(errors, []);
    assert.deepEqual(Object.fromEntries([...values].map(([name, { text }]) => [name, text])), {
      name: 'a',
      'initial-cluster': NEW,
      'initial-cluster-token': 't',
      'initial-cluster-state': 'existing',
    });
  });

test('has no edit for a value that the file does not hold literally', (t) => {
  const root = hostTree(
    t,
    unit(`Environment=MEMBERS=${OLD}\nExecStart=/bin/etcd --initial-cluster=\${MEMBERS}`),
  );
  assert.equal(editSettings(findHost({ root }), CHANGES), undefined);
});

test('keeps the mode and the other lines of a file', (t) => {
  const root = hostTree(t, {
    ...unit('EnvironmentFile=/e\nExecStart=/bin/etcd'),
    e: '# note\nETCD_INITIAL_CLUSTER=x\nA=1\n',
  });
  chmodSync(join(root, 'e'), 0o640);
  writeFiles(realDisk(), editSettings(findHost({ root }), CHANGES)!);
  assert.equal(statSync(join(root, 'e')).mode & 0o777, 0o640);
  assert.equal(
    readFileSync(join(root, 'e'), 'utf8'),
    `# note\nA=1\nETCD_INITIAL_CLUSTER=${NEW}\nETCD_INITIAL_CLUSTER_STATE=existing\n`,
  );
});

test('has no edit for a setting that is given twice', (t) => {
  const trees = [
    { [MANIFEST]: podManifest({ args: [...FLAGS, `--initial-cluster=${OLD}`] }) },
    unit(`Environment=ETCD_INITIAL_CLUSTER=${OLD}\nExecStart=/bin/etcd ${FLAGS.join(' ')}`),
    { ...unit('ExecStart=/bin/etcd --config-file=/c'), c: 'initial-cluster: a\n"initial-cluster": a' },
  ];
  for (const files of trees)
    assert.equal(editSettings(findHost({ root: hostTree(t, files) }), CHANGES), undefined);
});

test('has no edit for a configuration file whose keys are indented', (t) => {
  const root = hostTree(t, { ...unit('ExecStart=/bin/etcd --config-file=/c'), c: '# etcd\n  name: a\n' });
  assert.equal(editSettings(findHost({ root }), CHANGES), undefined);
});
