import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHostConnection } from '../../src/host/options.ts';
import { pod } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';

test('takes no endpoint from the files of another machine', async (t) => {
  const read = (files: Record<string, string>): ReturnType<typeof readHostConnection> =>
    readHostConnection({ root: hostTree(t, files) }, {}, { needsEndpoint: false });
  assert.match((await read(pod())).endpoint, /:2379$/);
  await assert.rejects(read({ ...pod(), 'etc/machine-id': 'another' }), { code: 'usage' });
});

test('takes no endpoint from an etcd whose process it cannot find', async (t) => {
  await assert.rejects(readHostConnection({ root: hostTree(t, pod()) }, {}), { code: 'host.unresolved' });
});
