import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { loadZlibSync } from '../../../src/format/archive/inflate-sync.ts';
import { partsOf, zipOf } from '../../support/archives.ts';
import { Random } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';

const zlib = await loadZlibSync();
const FILES = {
  empty: Buffer.alloc(0),
  noise: Buffer.from(new Random(1).bytes(200_000)),
  // These fill the output buffer of zlib-sync exactly, and just exceed it.
  full: Buffer.alloc(256 << 10),
  over: Buffer.alloc((256 << 10) + 1),
  repeated: Buffer.alloc(3 << 20, 'abc'),
};

function read(t: TestContext, zip: Buffer): ReturnType<typeof partsOf> {
  const path = join(scratch(t), 'a.zip');
  writeFileSync(path, zip);
  return partsOf(path);
}

test('inflates zip entries of any size', async (t) => {
  assert.deepEqual(await read(t, zipOf(FILES)), { parts: FILES, findings: [], error: undefined });
});

test('rejects an entry whose compressed data ends before or after its stated size', async (t) => {
  for (const difference of [-1, 1]) {
    const zip = zipOf({ noise: FILES.noise });
    for (const at of [18, zip.lastIndexOf('PK\u0001\u0002') + 20])
      zip.writeUInt32LE(zip.readUInt32LE(at) + difference, at);
    assert.match((await read(t, zip)).error!.message, /does not end where it should/);
  }
});

test('uses zlib-sync for a large entry', { skip: !zlib && 'needs zlib-sync' }, async (t) => {
  const { mock } = t.mock.method(zlib!.Inflate.prototype, 'push');
  await read(t, zipOf({ noise: FILES.noise }));
  assert.ok(mock.callCount() > 2);
});
