import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { buildDatabase, deletion, type Pair, put, sealed } from '../../store/database-builder.ts';
import { Folder } from '../../support/promises.ts';

const KEYS = ['configmaps/shop/a', 'configmaps/shop/b', 'events/shop/a', 'events/shop/b', 'secrets/shop/a ~'];

/** Returns the output for these objects, after revision 10 has deleted those with the given positions. */
async function listDeleted(
  t: TestContext,
  positions: number[],
  words = 'now.db',
  later: Pair[] = [],
): Promise<string> {
  const folder = new Folder(t);
  const created = KEYS.map((key, i) => {
    const object = { apiVersion: 'v1', kind: 'Any', metadata: { name: key.at(-1), namespace: 'shop' } };
    return put(i + 2, `/registry/${key}`, { value: JSON.stringify(object) });
  });
  const deleted = positions.map((position, sub) => deletion(10, `/registry/${KEYS[position]}`, sub));
  folder.write('now.db', sealed(buildDatabase({ records: [...created, ...deleted, ...later] })));
  folder.write('old.db', sealed(buildDatabase({ records: created })));
  return (await folder.run(`k8s deleted ${words}`)).stdout;
}

test('prints kv restore for exactly the range, and the restart', async (t) => {
  const text = await listDeleted(t, [0, 1]);
  assert.match(
    text,
    /^ {2}etcdkit kv restore now\.db \S+maps\/shop\/a \S+maps\/shop\/b\+ --rev 9 --host\nThen restart each kube-apiserver/m,
  );
  assert.doesNotMatch(text, /k8s extract/);
});

test('finds the range in the newer of two backups', async (t) => {
  const text = await listDeleted(t, [0, 1], 'old.db now.db');
  assert.deepEqual(text.match(/etcdkit \w+ \w+ \S+/g), ['etcdkit kv restore now.db']);
});

test('restores the keys of the range that are not listed, with their leases', async (t) => {
  assert.match(
    await listDeleted(t, [1, 2, 3, 4], 'now.db secrets'),
    /deleted 4 keys[^]*maps\/shop\/b '\S+a ~\+' .*--leases recreate/,
  );
});

test('prints both commands if the API server has deleted an object too', async (t) => {
  const later = [deletion(11, `/registry/${KEYS[4]}`)];
  assert.match(await listDeleted(t, [0, 1], 'now.db', later), /kv restore[^]*k8s extract/);
});

for (const [what, positions, words] of [
  ['one object', [0], 'now.db'],
  ['the end of a lease', [2, 3], 'now.db events'],
  ['keys with a live one between them', [0, 4], 'now.db'],
] as const)
  test(`does not print kv restore for ${what}`, async (t) => {
    const text = await listDeleted(t, [...positions], words);
    assert.match(text, /objects? deleted/);
    assert.doesNotMatch(text, /kv restore/);
  });
