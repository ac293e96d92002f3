/** Each kind of small text file gives the same result in the forms in which editors, Windows and ssh leave it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { compareSync } from 'bcryptjs';
import { readKeyring } from '../../src/check/keyring-file.ts';
import { readClientFile } from '../../src/format/tls/files.ts';
import { replayFacts } from '../../src/host/doctor/examine.ts';
import { readLaunch } from '../../src/host/settings/launch.ts';
import { readIdentities } from '../../src/input/identities.ts';
import { BIN } from '../cli/program.ts';
import { runCommand } from '../support/command.ts';
import { readDatabaseRows } from '../support/database-rows.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const withCrLf = (text: string): string => text.replaceAll('\n', '\r\n');
const asUtf16 = (text: string): Buffer => Buffer.from(`\ufeff${withCrLf(text)}`, 'utf16le');

const FORMS: Record<string, (text: string) => string | Buffer> = {
  'no final line break': (text) => text.trimEnd(),
  'CR LF': withCrLf,
  CR: (text) => text.replaceAll('\n', '\r'),
  'a mark of UTF-8': (text) => `\ufeff${text}`,
  'UTF-16LE': asUtf16,
  'UTF-16BE': (text) => asUtf16(text).swap16(),
};

const KEYRING = `resources:
- resources: [secrets]
  providers:
  - aescbc: {keys: [{name: key1, secret: ${Buffer.alloc(32).toString('base64')}}]}
  - identity: {}
`;
const FACTS = readFixture('stored/0.2.0/facts-nospace.json').toString();

const hasKey = (path: string): boolean => readKeyring(path).has('aescbc', 'key1');
const causeIn = (path: string): unknown => replayFacts(path).cause?.id;
const settingsIn = (path: string) =>
  readLaunch({ args: [`--config-file=${path}`], environment: {} }, (file) => file);

/** The clean text, its reader, and the right value. */
const KINDS: Record<string, [string, (path: string) => unknown, unknown]> = {
  'an EncryptionConfiguration': [KEYRING, hasKey, true],
  "etcd's configuration": [
    'name: größe\ndata-dir: /d\n',
    (path) => settingsIn(path).values.get('name')?.text,
    'größe',
  ],
  'a key of age': ['# created\nAGE-SECRET-KEY-1A\n', readIdentities, ['AGE-SECRET-KEY-1A']],
  'a certificate': [
    '-----BEGIN\nAA\n',
    (path) => readClientFile(path).toString().split(/\s+/, 2),
    ['-----BEGIN', 'AA'],
  ],
  facts: [FACTS, causeIn, 'nospace'],
};

function fileWith(t: TestContext, content: string | Buffer): string {
  const path = join(scratch(t), 'file');
  writeFileSync(path, content);
  return path;
}

for (const [kind, [text, read, expected]] of Object.entries(KINDS))
  test(`reads ${kind} in every form`, (t) => {
    for (const [form, save] of Object.entries(FORMS))
      assert.deepEqual(read(fileWith(t, save(text))), expected, form);
  });

test('reads an EncryptionConfiguration as the API server does, and names a broken line', (t) => {
  for (const text of [`${KEYRING}---\n`, `---\n${KEYRING}`, KEYRING.replace('identity: {}', '$&# last')])
    assert.ok(hasKey(fileWith(t, text)), text);
  assert.ok(readKeyring(fileWith(t, KEYRING.replace('key1', '2026'))).has('aescbc', '2026'));
  assert.throws(
    () => hasKey(fileWith(t, KEYRING.replace('  providers', '\tproviders'))),
    /line 3 is not valid YAML/,
  );
});

test('finds facts between the lines of ssh and sudo', (t) => {
  const text = withCrLf(`[sudo] password for ops: \n${FACTS}\nConnection to h1 closed.\n`);
  assert.equal(causeIn(fileWith(t, text)), 'nospace');
});

test('reads a pipe as often as a file', () => {
  const reader = new URL('../../src/base/fs/small-file.js', import.meta.url).href;
  const program = `const { readTextFile } = await import(${JSON.stringify(reader)});
    console.log(readTextFile('/dev/stdin'), readTextFile('/dev/stdin'));`;
  const script = 'printf key | "$0" --input-type=module -e "$1"';
  const { stdout, stderr } = spawnSync('sh', ['-c', script, process.execPath, program], { encoding: 'utf8' });
  assert.equal(stdout, 'key key\n', stderr);
});

test('calls an anchor that contains itself a fault of the file', (t) => {
  assert.match(settingsIn(fileWith(t, 'name: &a [*a]\n')).fileFault!, /not valid YAML/);
});

test('refuses a backup in the place of a small file, and an endless one', async (t) => {
  const large = fileWith(t, '');
  truncateSync(large, 600e6);
  const backup = fixture('snap/snap-3.6.db');
  for (const path of [large, '/dev/zero'])
    for (const words of [
      ['verify', backup, '--encryption-config'],
      ['verify', fileWith(t, 'age-encryption.org/v1\n-> X25519 a\nb\n--- c\n'), '--identity'],
      ['doctor', '--facts'],
      ['serve', '--config-file'],
    ]) {
      const { stdout, stderr, exitCode } = await runCommand([...words, path]);
      assert.notEqual(exitCode, 0);
      assert.match((stdout + stderr).replaceAll(/\s+/g, ' '), /is larger than 16 MiB/, words.join(' '));
    }
});

test('a password file sets the password that it shows, or is refused', (t) => {
  const edit = (input: string | Buffer) => {
    const output = join(scratch(t), 'edited.db');
    const args = [BIN, 'edit', fixture('snap/snap-3.6.db'), '-o', output, '--password', 'root'];
    return { ...spawnSync(process.execPath, args, { input, encoding: 'utf8' }), output };
  };
  for (const form of ['CR LF', 'a mark of UTF-8', 'UTF-16LE']) {
    const { output, status, stderr } = edit(FORMS[form]!('größe\n'));
    assert.equal(status, 0, stderr);
    const [, row] = [...readDatabaseRows(output)].find(
      ([name, value]) => name.startsWith('authUsers') && value.includes('root'),
    )!;
    assert.ok(compareSync('größe', /\$2.{58}/.exec(row)![0]), form);
  }
  for (const input of ['new \n', Buffer.from('größe\n', 'latin1')]) {
    const { output, status, stderr } = edit(input);
    assert.deepEqual([status, existsSync(output)], [2, false]);
    assert.match(stderr, /the password in line 1 of standard input/);
  }
});

test('sizes take a unit, and versions a v and a patch', async (t) => {
  const backup = fixture('snap/snap-3.6.db');
  const check = ['upgrade', 'check', backup, '--to', '3.7', '--json', '--quota-backend-bytes'];
  assert.equal(JSON.parse((await runCommand([...check, '8GB'])).stdout).quotaBytes, 8e9);
  assert.match((await runCommand([...check, '8 apples'])).stderr, /is not a size/);
  const restore = ['restore', backup, '--data-dir', join(scratch(t), 'out'), '--json'];
  const { stdout } = await runCommand([...restore, '--target-version', 'v3.6.5']);
  assert.equal(JSON.parse(stdout).to, '3.6');
  const migrate = ['migrate', restore[3]!, '--dry-run', '--target-version', 'v3.6.5'];
  assert.equal((await runCommand(migrate)).exitCode, 0);
  assert.match((await runCommand([...migrate, '--compat', '3.6'])).stderr, /wrong target version format/);
});
