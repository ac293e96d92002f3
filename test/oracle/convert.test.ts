// Converts a large backup to LevelDB and back, restores it with etcdutl, and starts etcd from it.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { convert } from '../../src/commands/convert/convert.ts';
import { scratch } from '../support/scratch.ts';
import { makeBenchDatabase } from './bench-database.ts';
import { freeMemberPorts, hashKv, skipReason } from './etcd.ts';
import { restoreSingle, serve } from './healthy.ts';

const skip = skipReason('3.6');

test('round-trips 100 MB of Kubernetes data', { skip }, async (t) => {
  const folder = scratch(t);
  const [path, level, back] = ['backup.db', 'level', 'back.db'].map((name) => join(folder, name));
  await makeBenchDatabase(path!, { sizeBytes: 100e6 });
  const there = await convert(path!, { output: level!, to: 'level' }, plainContext());
  const here = await convert(level!, { output: back!, to: 'bolt' }, plainContext());
  assert.deepEqual(
    [here.hash, here.hashKv, here.revision, here.compactRevision, here.recordCount],
    [there.hash, there.hashKv, there.revision, there.compactRevision, there.recordCount],
  );
  const times = [there, here].map(({ tookMs }) => `${(tookMs / 1000).toFixed(1)} s`);
  t.diagnostic(`${there.sizeBeforeBytes} bytes, ${there.sizeBytes} in a LevelDB; ${times.join(' and ')}`);
  const [dataDir, ports] = [join(folder, 'data'), await freeMemberPorts()];
  await restoreSingle('3.6', back!, { dataDir, ports });
  const hash = await serve('3.6', { dataDir, ports }, async (server) => (await hashKv(server)).hash);
  assert.equal(hash, here.hashKv);
});
