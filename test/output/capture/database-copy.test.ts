import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { plainContext } from '../../../src/context.ts';
import { BoltEditor } from '../../../src/format/bolt/tx.ts';
import { copyDatabase } from '../../../src/output/capture/database-copy.ts';
import { openDatabase } from '../../../src/store/database.ts';
import { encodeMark } from '../../../src/store/mvcc/marks.ts';
import { readBack } from '../../../src/store/rewrite.ts';
import { buildDatabase, compactedAt, put, sealed, text } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';

const RECORDS = Array.from({ length: 2000 }, (_, i) => put(i + 2, `k${i}`, { value: 'v'.repeat(1000) }));
const CHUNK_SIZE_MIN = 100_000;

type Tx = ReturnType<BoltEditor['begin']>;
type Change = (tx: Tx, count: number) => void;

const append: Change = (tx, count) => {
  const [key, value] = put(10_000 + count, 'late', { value: 'w'.repeat(count * 100) });
  tx.ensureBucket(text('key')).put(key, value);
  tx.ensureBucket(text('lease')).put(text(`lease ${count % 5}`), Buffer.alloc(1500, count));
};

async function readContent(path: string): Promise<unknown> {
  using database = openDatabase(path);
  return await readBack(database.source, new Pacer());
}

/**
 * Commits four times after each chunk of the first attempt, which reuses pages. Returns the number of attempts, after it has
 * compared the copy with the state at the start of the last one.
 */
async function countAttempts(t: TestContext, change: Change, marks = {}): Promise<number> {
  const [path, target, expected] = ['db', 'copy', 'expected'].map((name) => join(scratch(t), name));
  writeFileSync(path!, buildDatabase({ records: RECORDS, buckets: { meta: compactedAt(marks) } }));
  const disk = realDisk();
  const editor = await BoltEditor.open({ ...disk, sync() {} }, path!);
  t.after(() => editor.close());
  let [attemptCount, commitCount] = [0, 0];
  const commit = (edit: Change): void => {
    const tx = editor.begin();
    edit(tx, commitCount++);
    tx.commit();
  };
  for (let i = 0; i < 5; i++) commit(append);
  const create: typeof disk.create = (name, mode) => {
    attemptCount++;
    copyFileSync(path!, expected!);
    return disk.create(name, mode);
  };
  const write: typeof disk.write = (fd, bytes, offset) => {
    disk.write(fd, bytes, offset);
    for (let i = 0; attemptCount === 1 && bytes.length > CHUNK_SIZE_MIN && i < 4; i++) commit(change);
  };
  assert.ok(await copyDatabase(path!, target!, plainContext({ disk: { ...disk, create, write } })));
  assert.deepEqual(await readContent(target!), await readContent(expected!));
  return attemptCount;
}

test('copies the state at its start, across any number of commits that append', async (t) => {
  assert.equal(await countAttempts(t, append, { scheduled: 2, finished: 2 }), 1);
});

test('starts again after a compaction', async (t) => {
  const compact: Change = (tx) => {
    for (const mark of ['scheduledCompactRev', 'finishedCompactRev'])
      tx.ensureBucket(text('meta')).put(text(mark), encodeMark(3));
  };
  assert.equal(await countAttempts(t, compact), 2);
});

test('starts again after any commit while a compaction is unfinished', async (t) => {
  assert.equal(await countAttempts(t, append, { scheduled: 3, finished: 2 }), 2);
});

test('starts again if a writer has changed an old record', async (t) => {
  const rewrite: Change = (tx, count) =>
    tx.ensureBucket(text('key')).put(RECORDS[(count * 50) % RECORDS.length]![0], text('changed'));
  assert.equal(await countAttempts(t, rewrite), 2);
});

test('keeps the SHA-256 of a backup with preallocated space', async (t) => {
  const [path, target] = [join(scratch(t), 'db'), join(scratch(t), 'copy')];
  writeFileSync(path, sealed(Buffer.concat([buildDatabase(), Buffer.alloc(1 << 16)])));
  assert.ok(await copyDatabase(path, target, plainContext()));
  assert.ok(readFileSync(target).equals(readFileSync(path)));
});
