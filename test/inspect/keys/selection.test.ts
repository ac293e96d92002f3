/** Tests the selection of keys that `du` and `diff` share. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { DiffResult } from '../../../src/commands/diff/result.ts';
import { du } from '../../../src/commands/du/command.ts';
import { buildDatabase, put } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';

const directory = scratch({ after });
const POD = '{"kind":"Pod","apiVersion":"v1","metadata":{"name":"a"}}';

/** Writes a database with one key at each revision from 2 on. */
function write(name: string, keys: readonly string[]): string {
  const records = keys.map((key, i) => put(i + 2, key, { value: POD }));
  writeFileSync(join(directory, name), buildDatabase({ records }));
  return join(directory, name);
}

const KEYS = [
  'namespaces/shop',
  'namespaces/shop2',
  'pods/shop2/a',
  'pods/shop/a',
  'minions/shop',
  'pods/shop/b',
  'pods/web/b',
].map((key) => `/own/${key}`);
const own = write('own.db', KEYS);
const early = write('early.db', KEYS.slice(0, 4));

async function diff(...words: string[]): Promise<DiffResult> {
  return JSON.parse((await runCommand(['diff', ...words, '--json'])).stdout) as DiffResult;
}

test('du counts only the selected keys, but accounts for the whole file', async () => {
  const [whole, shop] = [await du(own), await du(own, { namespace: 'shop', by: 'kind' })];
  assert.deepEqual(
    shop.rows.map(({ name, keyCount }) => `${name} ${keyCount}`),
    ['Pod 2', 'Namespace 1'],
  );
  assert.equal(shop.total.keyCount, 3);
  assert.deepEqual([whole.selection, shop.selection], [null, { under: null, namespace: 'shop' }]);
  assert.deepEqual([shop.parts, shop.defrag], [whole.parts, whole.defrag]);
  for (const topBy of ['size', 'churn'] as const) {
    const { rows } = await du(own, { namespace: 'shop', under: '/own/pods/', top: 9, topBy });
    assert.deepEqual(rows.map(({ name }) => name).sort(), ['/own/pods/shop/a', '/own/pods/shop/b']);
  }
});

test('diff counts only the selected keys, in one file and in two', async () => {
  for (const before of [`${own}@5`, early]) {
    const { items, sameCount, after } = await diff(before, own, '-n', 'shop');
    assert.deepEqual([items!.map(({ key }) => key), sameCount, after.keyCount], [['/own/pods/shop/b'], 2, 3]);
    const { groups } = await diff(before, own, '--by', 'kind');
    assert.deepEqual(
      groups!.map(({ name }) => name),
      ['Pod', 'Node'],
    );
  }
});

test('a namespace includes the objects under both prefixes of OpenShift', async () => {
  const path = write('openshift.db', ['/kubernetes.io/pods/shop/a', '/openshift.io/routes/shop/a']);
  assert.equal((await du(path, { namespace: 'shop' })).total.keyCount, 2);
  assert.equal((await diff(path, path, '-n', 'shop')).sameCount, 2);
});

test('several API servers need a choice', async () => {
  const path = write('two.db', ['/a/pods/shop/a', '/b/pods/shop/a', '/b/pods/shop/b']);
  await assert.rejects(du(path, { by: 'kind' }), { code: 'usage' });
  assert.match((await runCommand(['diff', path, path, '-n', 'shop'])).stderr, /several API servers/);
  assert.equal((await du(path, { namespace: 'shop', registryPrefix: '/b' })).total.keyCount, 2);
  assert.equal((await diff(path, path, '-n', 'shop', '--registry-prefix', '/b', '--all')).sameCount, 2);
});

test('rejects a namespace where there are no Kubernetes objects', async () => {
  const plain = write('plain.db', ['key']);
  await assert.rejects(du(plain, { namespace: 'shop' }), { code: 'kube.registry' });
  await assert.rejects(du(own, { namespace: 'shop', registryPrefix: '/ow' }), { code: 'kube.registry' });
  const { exitCode, stderr } = await runCommand(['diff', own, plain, '-n', 'shop']);
  assert.equal(exitCode, 2);
  assert.match(stderr, /plain\.db has no Kubernetes objects/);
});
