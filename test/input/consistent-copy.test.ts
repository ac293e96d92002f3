import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { BoltEditor } from '../../src/format/bolt/tx.ts';
import { openConsistentCopy } from '../../src/input/consistent-copy.ts';
import { type Database, openDatabase } from '../../src/store/database.ts';
import { readBack } from '../../src/store/rewrite.ts';
import { buildDatabase, put } from '../store/database-builder.ts';
import { Random } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';

const RECORDS = Array.from({ length: 5000 }, (_, i) => put(i + 2, `k${i}`, { value: 'v'.repeat(1000) }));
const CHUNK_SIZE_MIN = 100_000;

/** Copies a database, and commits `commitCount` transactions after each chunk. They reuse the pages that they free. */
async function copyWhileWriting(
  t: TestContext,
  commitCount: number,
): Promise<{ path: string; copy: Database | undefined }> {
  const path = join(scratch(t), 'db');
  writeFileSync(path, buildDatabase({ records: RECORDS }));
  const editor = await BoltEditor.open({ ...realDisk(), sync() {} }, path);
  t.after(() => editor.close());
  const random = new Random(SEED);
  const commit = (): void => {
    const tx = editor.begin();
    for (let i = 0; i < 30; i++)
      tx.ensureBucket(Buffer.from('key')).put(
        RECORDS[random.below(RECORDS.length)]![0],
        Buffer.alloc(random.below(6000), i),
      );
    tx.commit();
  };
  commit();
  const disk = realDisk();
  const write: typeof disk.write = (fd, bytes, offset) => {
    disk.write(fd, bytes, offset);
    const isChunk = bytes.length > CHUNK_SIZE_MIN && offset < 4_000_000;
    for (let i = 0; isChunk && i < commitCount; i++) commit();
  };
  return { path, copy: await openConsistentCopy(path, { disk: { ...disk, write } }) };
}

test('copies a database that has a commit after every chunk', async (t) => {
  const { path, copy } = await copyWhileWriting(t, 1);
  using copied = copy!;
  using original = openDatabase(path);
  assert.ok(copied.bolt.live.txid > 13n);
  assert.deepEqual(await readBack(copied.source, new Pacer()), await readBack(original.source, new Pacer()));
});

test('returns no copy if it keeps missing commits', async (t) => {
  assert.equal((await copyWhileWriting(t, 2)).copy, undefined);
});
