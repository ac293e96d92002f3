import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { findRegistryPrefixes } from '../../../src/commands/k8s/prefix.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { buildDatabase, deletion, put } from '../../store/database-builder.ts';

const CASES: ReadonlyArray<readonly [prefix: string, ...keys: string[]]> = [
  ['/kubernetes.io', '/openshift.io/routes/a/b', '/kubernetes.io/pods/a/b'],
  ['/tenants/a', '/other/pods/a/b', '/tenants/a/secrets/a/b', '/tenants/a/namespaces/a'],
  ['/other', '/registry/health', '/other/pods/a/b', '/other/pods/a/c'],
  ['/registry', '/other/pods/a/b', '/registry/pods/a/b'],
  ['/other', '/other/pods/a/b', '/registry/health'],
  ['/registry', 'plain'],
];

for (const [prefix, ...keys] of CASES) {
  test(`finds ${prefix} in ${keys.join(', ')}`, async () => {
    const source = new MemorySource(buildDatabase({ records: keys.map((key, i) => put(i + 2, key)) }));
    assert.equal((await findRegistryPrefixes(new BoltView(source), new Pacer()))[0], prefix);
  });
}

test('counts no deleted objects', async () => {
  const records = [
    put(2, '/registry/pods/a/b'),
    put(3, '/other/pods/a/b'),
    deletion(4, '/registry/pods/a/b'),
  ];
  const view = new BoltView(new MemorySource(buildDatabase({ records })));
  assert.deepEqual(await findRegistryPrefixes(view, new Pacer()), ['/other', '/registry']);
});

test('finds a second cluster behind many objects of the first', async () => {
  const keys = [...Array.from({ length: 1100 }, (_, at) => `/a/pods/a/${at}`), '/b/pods/a/b'];
  const view = new BoltView(
    new MemorySource(buildDatabase({ records: keys.map((key, i) => put(i + 2, key)) })),
  );
  assert.deepEqual(await findRegistryPrefixes(view, new Pacer()), ['/a', '/b']);
});
