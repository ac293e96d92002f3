import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { put } from '../../store/database-builder.ts';
import { type BackupSource, startBackupSource } from '../../support/backup-source.ts';
import { runCommand } from '../../support/command.ts';
import { aescbc, encryptedWith, encryptionConfig, secretNamed } from '../../support/encryption.ts';
import { fixture } from '../../support/fixtures.ts';
import { RECIPIENT, writeFiles } from '../../support/layouts.ts';
import { scratch } from '../../support/scratch.ts';

const STALE = 'a deleted password';

async function given(t: TestContext, source: Partial<BackupSource>, files: Record<string, string> = {}) {
  const contents = Object.entries(files).map(([name, text]) => [name, Buffer.from(text)] as const);
  const directory = writeFiles(scratch(t), Object.fromEntries(contents));
  const { endpoint } = await startBackupSource(t, source);
  const run = (...argv: string[]) => runCommand(argv, { directory });
  const backUp = (...flags: string[]) =>
    run('backup', 'backups', '--endpoints', endpoint, '--dial-timeout', '10m', ...flags);
  return { directory, run, backUp };
}

for (const [what, source, flags, isZeroed] of [
  ['zeroes the free pages of a good backup', {}, [], true],
  ['keeps them with --compat', {}, ['--compat', '3.6'], false],
  ['keeps them in a damaged backup', { isDamaged: true }, [], false],
] as const)
  test(what, async (t) => {
    const { directory, backUp } = await given(t, { ...source, stale: STALE });
    const { exitCode } = await backUp(...flags);
    assert.equal(exitCode, 'isDamaged' in source ? 3 : 0);
    const [name] = readdirSync(join(directory, 'backups'));
    assert.equal(gunzipSync(readFileSync(join(directory, 'backups', name!))).includes(STALE), !isZeroed);
  });

const RIGHT = encryptionConfig({ secrets: [aescbc('new')] });
const OLD = encryptionConfig({ secrets: [aescbc('old')] });
const IDENTITY = ['--identity', fixture('wrappers/test-key.txt')];
const records = [put(6, '/registry/secrets/a/db', { value: encryptedWith('new') })];

const INCLUDED: Array<[what: string, files: Record<string, string>, problem?: RegExp]> = [
  ['the right key', { 'keys/any-name': RIGHT }],
  ['the right key beside an old one', { 'keys/a': OLD, 'keys/b': RIGHT }],
  ['an old key', { 'keys/a': OLD }, /the included \S+keys\/a lacks the aescbc key new for 1 object/],
  [
    'another secret',
    { 'keys/a': encryptionConfig({ secrets: [aescbc('new', secretNamed('old'))] }) },
    /the aescbc key new in the included \S+ does not decrypt 1 object/,
  ],
  ['a configuration that is cut off', { 'keys/a': RIGHT.slice(0, -9) }, /lacks the aescbc key new/],
];

for (const [what, files, problem] of INCLUDED)
  test(`backup, verify and k8s get agree on a bundle with ${what}`, async (t) => {
    const { directory, run, backUp } = await given(t, { records }, { ...files, right: RIGHT });
    const stored = await backUp('--include', 'keys', '--encrypt-to', RECIPIENT);
    const path = join('backups', readdirSync(join(directory, 'backups'))[0]!);
    assert.equal(path.includes('incomplete'), problem !== undefined);
    for (const { exitCode, stdout, stderr } of [stored, await run('verify', path, ...IDENTITY)]) {
      assert.equal(exitCode, problem ? 1 : 0, stderr);
      assert.match((stdout + stderr).replaceAll(/\s+/g, ' '), problem ?? /for 1 object \(decrypted\)/);
    }
    const get = (...flags: string[]) =>
      run('k8s', 'get', path, 'secrets', '-o', 'yaml', ...IDENTITY, ...flags);
    assert.equal((await get()).stdout.includes('kind: Secret'), problem === undefined);

    const flags = ['--encryption-config', 'right'];
    assert.match((await get(...flags)).stdout, /kind: Secret/);
    assert.equal((await run('verify', path, ...IDENTITY, ...flags)).exitCode, 0);
  });

test('k8s diff decrypts both sides with the keys that one of them includes', async (t) => {
  const { directory, run, backUp } = await given(t, { records }, { keys: RIGHT });
  await backUp('--include', 'keys', '--encrypt-to', RECIPIENT);
  await backUp();
  const paths = readdirSync(join(directory, 'backups')).map((name) => join('backups', name));
  for (const sides of [paths, paths.toReversed()]) {
    const { exitCode, stdout } = await run('k8s', 'diff', ...sides, ...IDENTITY, '--json');
    assert.deepEqual([exitCode, JSON.parse(stdout).items], [0, []]);
  }
});

test('drill fails if the included key does not decrypt the objects', async (t) => {
  const { directory, run, backUp } = await given(t, { records }, { keys: OLD });
  await backUp('--include', 'keys', '--encrypt-to', RECIPIENT);
  const path = join('backups', readdirSync(join(directory, 'backups'))[0]!);
  const { exitCode, stdout } = await run('drill', path, ...IDENTITY, '--json');
  assert.deepEqual([exitCode, stdout.includes('"code":"kube.encrypted"')], [1, true]);
});
