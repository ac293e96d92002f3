import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { plainContext } from '../../src/context.ts';
import { findRegistryPrefix } from '../../src/inspect/api-servers.ts';
import { KeyDirectory } from '../../src/store/mvcc/key-directory.ts';
import { deletion, type Pair, put, text } from '../store/database-builder.ts';

const POD = '{"kind":"Pod","apiVersion":"v1","metadata":{"name":"b"}}';
const CALICO_NODE = '{"kind":"Node","apiVersion":"projectcalico.org/v3","metadata":{"name":"a"}}';

/** Finds the prefix among these keys. A key without a value is deleted. */
async function find(values: Record<string, string | undefined>): Promise<string | undefined> {
  const records: Pair[] = Object.entries(values).map(([key, value], i) =>
    value === undefined ? deletion(i + 2, key) : put(i + 2, key, { value }),
  );
  const rows = { scan: () => records.map(([key, value]) => ({ key, value })) };
  const pacer = new Pacer();
  using directory = await KeyDirectory.read(rows, { disk: plainContext().disk, pacer });
  return await findRegistryPrefix(
    { path: 'a.db', readValue: ({ key }) => text(values[key]!) },
    directory,
    pacer,
  );
}

test('finds a custom prefix of several segments', async () => {
  assert.equal(await find({ '/registry/health': 'ok', '/tenants/a/pods/a/b': POD }), '/tenants/a');
});

test('rejects two API servers, and names both', async () => {
  await assert.rejects(find({ '/a/pods/a/b': POD, '/a/pods/a/c': POD, '/registry/pods/a/b': POD }), {
    code: 'usage',
    message: /under \/a and \/registry$/,
  });
});

test('does not take the keys of Calico for an API server', async () => {
  const calico = { '/calico/resources/v3/nodes/a': CALICO_NODE };
  assert.equal(await find(calico), undefined);
  assert.equal(await find({ ...calico, '/registry/pods/a/b': POD }), '/registry');
});

test('counts a prefix of deleted objects only if no other has live ones', async () => {
  assert.equal(await find({ '/old/pods/a/b': undefined }), '/old');
  assert.equal(await find({ '/old/pods/a/b': undefined, '/other/pods/a/b': POD }), '/other');
});

test('counts the two prefixes of OpenShift as one API server', async () => {
  assert.equal(
    await find({ '/kubernetes.io/pods/a/b': POD, '/openshift.io/routes/a/b': '{}' }),
    '/kubernetes.io',
  );
});
