import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { readUnits } from '../../../src/host/readers/unit.ts';
import { Root } from '../../../src/host/root.ts';
import { hostTree } from '../../support/host-trees.ts';

const UNITS = 'etc/systemd/system';
const ID = '0123456789abcdef0123456789abcdef';

/** Returns the name, the data directory, the errors and the doubt of the unit with these lines. */
function read(t: TestContext, lines: string, files: Record<string, string> = {}) {
  const unit = { [`${UNITS}/etcd-main.service`]: `[Service]\n${lines}\n`, 'etc/machine-id': `${ID}\n` };
  const { settings, unresolved } = readUnits(new Root(hostTree(t, { ...unit, ...files })))[0]!;
  const [name, dataDir] = (['name', 'data-dir'] as const).map((flag) => settings.values.get(flag)?.text);
  return { name, dataDir, errors: settings.errors, unresolved };
}

const PLAIN = { name: 'a', dataDir: '/srv/etcd', errors: [], unresolved: undefined };
const FLAGS = '--name=a --data-dir=/srv/etcd';

for (const [form, lines] of Object.entries({
  'a blank line and a comment after a backslash': `ExecStart=/bin/etcd ${FLAGS} \\\n\n# on a crash\nRestart=always`,
  'a comment inside a continued line':
    'ExecStart=/bin/etcd --name=a \\\n# --name=b \\\n --data-dir=/srv/etcd',
  'a comment that ends with a backslash': `# old \\\nExecStart=/bin/etcd ${FLAGS}`,
  'an escaped backslash at the end of a line': `Environment=A=b\\\\\nExecStart=/bin/etcd ${FLAGS}`,
  'Windows line ends': 'ExecStart=/bin/etcd --name=a \\\r\n --data-dir=/srv/etcd\r\nRestart=always\r',
  'a name for the process': `ExecStart=@/bin/etcd store ${FLAGS}`,
  'unknown syntax that no setting has': `ExecStartPost=/bin/echo %b\\n\nExecStart=/bin/etcd ${FLAGS}`,
  'a directive in another section': `ExecStart=/bin/etcd ${FLAGS}\n[Install]\nExecStart=/bin/etcd --name=b`,
}))
  test(`reads a unit with ${form}`, (t) => assert.deepEqual(read(t, lines), PLAIN));

test('reads a unit with a byte-order mark', (t) => {
  const text = `\ufeff[Service]\nExecStart=/bin/etcd ${FLAGS}\n`;
  assert.deepEqual(read(t, '', { [`${UNITS}/etcd-main.service`]: text }), PLAIN);
});

test('expands specifiers', (t) => {
  const expected = { ...PLAIN, name: 'main%b', dataDir: `/run/${ID}` };
  assert.deepEqual(read(t, 'ExecStart=/bin/etcd --name=%j%%b --data-dir=%t/%m'), expected);
});

test('leaves the settings unresolved if their syntax is not modelled', (t) => {
  assert.match(read(t, 'ExecStart=/bin/etcd --data-dir=/srv/%b').unresolved!, /uses %b/);
  assert.match(read(t, 'Environment=ETCD_NAME=a\\x2db\nExecStart=/bin/etcd').unresolved!, /uses \\x/);
  assert.match(read(t, 'PassEnvironment=ETCD_NAME\nExecStart=/bin/etcd').unresolved!, /passes settings/);
  const fresh = read(t, 'ExecStart=/bin/etcd --name=%m', { 'etc/machine-id': 'uninitialized\n' });
  assert.match(fresh.unresolved!, /uses %m/);
});

test('applies the drop-ins of a prefix, unless the unit has one of that name', (t) => {
  const dropIn = (variable: string): string => `[Service]\nEnvironment=${variable}\n`;
  const files = {
    [`${UNITS}/etcd-.service.d/data.conf`]: dropIn('ETCD_DATA_DIR=/srv/etcd'),
    [`${UNITS}/etcd-.service.d/name.conf`]: dropIn('ETCD_NAME=b'),
    [`${UNITS}/etcd-main.service.d/name.conf`]: dropIn('ETCD_NAME=a'),
  };
  assert.deepEqual(read(t, 'ExecStart=/bin/etcd', files), PLAIN);
});

test('reads an environment file as systemd does', (t) => {
  const readWith = (text: string) =>
    read(t, 'EnvironmentFile=/etc/etcd.env\nExecStart=/bin/etcd', { 'etc/etcd.env': text });
  for (const end of ['\r', '\r\n'])
    assert.deepEqual(readWith(`ETCD_NAME=a${end}ETCD_DATA_DIR="/srv/etcd"${end}`), PLAIN);
  assert.equal(readWith('\ufeffETCD_NAME=b\nETCD_DATA_DIR=/srv/etcd\n').name, undefined);
});
