/** Checks which names and which checks a report shows by default. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SHARING_KEYS_MIN } from '../../../src/commands/report/shared-prefixes.ts';
import { buildDatabase, deletion, put, sealed } from '../../store/database-builder.ts';
import { Folder } from '../../support/promises.ts';

const PRIVATE_KEYS = [
  'SECRET-flat',
  '/app/users/SECRET@example.com',
  '/app/SECRET-tenant/config',
  '/SECRET-top/a',
  ...Array.from({ length: SHARING_KEYS_MIN }, (_, i) => `/app/sessions/SECRET-${i}`),
];

function encodeBackup(keys: readonly string[]): Uint8Array {
  return sealed(buildDatabase({ records: keys.map((key, i) => put(i + 2, key)) }));
}

async function renderReport(folder: Folder, words: string, exitCode = 0): Promise<string> {
  return (await folder.run(`report ${words} -o -`, exitCode)).raw.stdout.toString();
}

test('report shows only the prefixes that many keys share, at any depth and in the differences', async (t) => {
  const folder = new Folder(t);
  folder.write('a.db', encodeBackup(PRIVATE_KEYS));
  folder.write('empty.db', encodeBackup([]));
  for (const words of ['a.db', 'a.db --depth 0', 'a.db empty.db', 'empty.db a.db']) {
    const html = await renderReport(folder, words);
    assert.doesNotMatch(html, /SECRET|\/app\/users/, words);
    assert.match(html, />\/app\/sessions\/</, words);
    assert.match(html, />\/app\/… \(key \d+\)</, words);
    assert.match(await renderReport(folder, `${words} --show-keys`), /SECRET/, words);
    assert.doesNotMatch(await renderReport(folder, `${words} --hide-keys`), /SECRET|\/app\//, words);
  }
  await folder.run('report a.db -o - --show-keys --hide-keys', 2);
});

test('report does not take the revisions of one key for many keys, and hides it in a finding', async (t) => {
  const folder = new Folder(t);
  const records = Array.from({ length: 2 * SHARING_KEYS_MIN }, (_, i) =>
    put(i + 2, '/SECRET/a', { createRevision: 2, version: i + 1 }),
  );
  records.push(deletion(records.length + 2, '/SECRET/b'));
  folder.write('a.db', sealed(buildDatabase({ records })));
  const html = await renderReport(folder, 'a.db', 3);
  assert.match(html, /mvcc\.tombstone/);
  assert.doesNotMatch(html, /SECRET/);
});

test('report names the objects of Kubernetes, but not keys that only look like them', async (t) => {
  const folder = new Folder(t);
  folder.write('k8s.db', encodeBackup(['/registry/namespaces/shop', '/registry/pods/shop/web', '/a/SECRET']));
  const html = await renderReport(folder, 'k8s.db');
  for (const name of ['/registry/pods/shop/web', '/registry/pods/', 'shop'])
    assert.ok(html.includes(`>${name}<`), name);
  assert.doesNotMatch(html, /SECRET/);
  folder.write('other.db', encodeBackup(['/registry/events/SECRET/SECRET', '/registry/SECRET/a']));
  assert.doesNotMatch(await renderReport(folder, 'other.db'), /SECRET/);
});

test('report names only the checks that damage has cut short', async (t) => {
  const folder = new Folder(t);
  for (const input of ['backup.db', 'data', 'data/member/snap/db'])
    assert.doesNotMatch(await renderReport(folder, input), /full check|: ok\b|cannot start/, input);
  const keys = Array.from({ length: 500 }, (_, i) => `key-${i}`);
  folder.write('hole.db', Buffer.from(encodeBackup(keys)).fill(0, 5 * 4096, 6 * 4096));
  assert.match(await renderReport(folder, 'hole.db', 3), /has prevented a full check of the history\./);
});
