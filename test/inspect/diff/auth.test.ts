import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { role, user } from '../../../src/format/proto/authpb.ts';
import { diff, type DiffAuthChange, type DiffResult } from '../../../src/index.ts';
import { buildDatabase, type Pair, put, sealed, text } from '../../store/database-builder.ts';
import { Folder } from '../../support/promises.ts';

const userRow = (name: string, password: string, roles: string[] = []): Pair => [
  text(name),
  user.encode({ name: text(name), password: text(password), roles }),
];

const roleRow = (name: string, permType: number): Pair => [
  text(name),
  role.encode({ name: text(name), keyPermission: [{ permType, key: text('a'), rangeEnd: text('b') }] }),
];

/** Returns a folder with two backups that have the same keys. */
function prepare(t: TestContext): Folder {
  const folder = new Folder(t);
  const records = [put(2, 'a'), put(3, 'b')];
  const before = {
    authUsers: [userRow('app', 'HASH1'), userRow('guest', 'HASH2'), userRow('same', 'HASH3')],
    authRoles: [roleRow('dev', 0)],
  };
  const after = {
    auth: [[text('authEnabled'), Uint8Array.of(1)] as const],
    authUsers: [userRow('guest', 'HASH4', ['root']), userRow('same', 'HASH3')],
    authRoles: [roleRow('dev', 2), roleRow('new\n', 1)],
  };
  folder.write('a.db', sealed(buildDatabase({ records, buckets: before })));
  folder.write('b.db', sealed(buildDatabase({ records, buckets: after })));
  return folder;
}

test('diff counts changed users and roles as a difference', async (t) => {
  const { raw } = await prepare(t).run('diff a.db b.db', 1);
  assert.deepEqual(raw.stdout.toString().split('\n').slice(2, -1), [
    '2 → 2 keys: 2 the same',
    'Users and roles differ:',
    '~ authentication: enabled',
    '- user app',
    '~ user guest: new password; granted root',
    '~ role dev: granted READWRITE [a, b) (prefix a); revoked READ [a, b) (prefix a)',
    '+ role new\\n: granted WRITE [a, b) (prefix a)',
  ]);
});

test('diff names a changed user in every format, and never its password hash', async (t) => {
  const folder = prepare(t);
  for (const flags of ['--values', '--depth 1', '-w json', '-w jsonl', '-w table']) {
    const { stdout, stderr } = await folder.run(`diff a.db b.db ${flags}`, 1);
    assert.match(stdout + stderr, /guest/, flags);
    assert.doesNotMatch(stdout + stderr, /HASH|SEFTS/, flags);
  }
  const { authChanges } = JSON.parse((await folder.run('diff a.db b.db --json', 1)).stdout) as DiffResult;
  const received: DiffAuthChange[] = [];
  const onAuthChange = (change: DiffAuthChange): void => void received.push(change);
  for await (const { key } of diff(folder.path('a.db'), folder.path('b.db'), { onAuthChange }))
    assert.fail(key);
  assert.equal(received.length, 5);
  assert.deepEqual(received, authChanges);
});

test('diff leaves out users and roles for a part of the keys, and for an earlier revision', async (t) => {
  const folder = prepare(t);
  await folder.run('diff b.db b.db');
  const { authChanges } = JSON.parse(
    (await folder.run('diff a.db b.db --under a --json')).stdout,
  ) as DiffResult;
  assert.equal(authChanges, null);
  assert.match((await folder.run('diff a.db@2 b.db@2')).stderr, /not compared; they differ/);
});

test('report lists changed users, and names them only with --show-keys', async (t) => {
  const folder = prepare(t);
  const { stdout } = await folder.run('report a.db b.db -o -');
  assert.match(stdout, /Users and roles have 5 differences/);
  assert.doesNotMatch(stdout, /guest|HASH/);
  assert.match((await folder.run('report a.db b.db -o - --show-keys')).stdout, />guest</);
});
