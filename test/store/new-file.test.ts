import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Disk, realDisk } from '../../src/base/fs/disk.ts';
import { MemorySource, readAt } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { ToolError } from '../../src/errors.ts';
import {
  editFile,
  fillWithCopy,
  type NewFile,
  outputTo,
  verifyWrittenCopy,
  verifyWritten,
  verifyWrittenEdits,
} from '../../src/store/new-file.ts';
import { type Edits } from '../../src/store/rewrite.ts';
import { readRows } from '../../src/store/schema/rows.ts';
import { latin1, readBolt } from '../support/bolt-spec.ts';
import { readFixture } from '../support/fixtures.ts';
import { rewriteDatabase } from '../support/rewrite-database.ts';
import { scratch } from '../support/scratch.ts';
import { openBytes } from './database-builder.ts';

const pacer = new Pacer();
const DATABASE = Uint8Array.from(readFixture('snap/snap-3.6.db').subarray(0, -32));

function newFile(t: Parameters<typeof scratch>[0], over: Partial<Disk> = {}): NewFile {
  const disk = { ...realDisk(), ...over };
  const path = join(scratch(t), 'db');
  const fd = disk.create(path, 0o600);
  t.after(() => disk.close(fd));
  return { disk, fd, path };
}

/** Returns a disk that corrupts one byte of every write. */
function lying(): Partial<Disk> {
  const { write } = realDisk();
  return { write: (fd, bytes, at) => write(fd, Uint8Array.from(bytes).with(100, 0xee), at) };
}

const copy = (file: NewFile, bytes = DATABASE): ReturnType<typeof fillWithCopy> =>
  fillWithCopy(file, new MemorySource(bytes), bytes.length, pacer);

test('copies a file in many writes and verifies its bytes', async (t) => {
  const bytes = Uint8Array.from({ length: 9_000_001 }, (_, i) => (i * 7) >>> 4);
  const file = newFile(t);
  const copied = await copy(file, bytes);
  assert.equal(copied.sizeBytes, bytes.length);
  assert.equal(Buffer.compare(readFileSync(file.path), bytes), 0);
  await verifyWrittenCopy(file, copied, pacer);

  const wrong = newFile(t, lying());
  await assert.rejects(verifyWrittenCopy(wrong, await copy(wrong, bytes), pacer), { code: 'defrag.failed' });
});

test('verifies a packed file by its hash', async (t) => {
  const file = newFile(t);
  const write = (to: NewFile): ReturnType<typeof rewriteDatabase> =>
    rewriteDatabase(openBytes(DATABASE), outputTo(to), { pacer });
  const written = await write(file);
  await verifyWritten(file, written, pacer);
  await assert.rejects(verifyWritten(file, { ...written, hash: written.hash ^ 1 }, pacer), {
    code: 'defrag.failed',
  });
  const wrong = newFile(t, lying());
  await assert.rejects(verifyWritten(wrong, await write(wrong), pacer), ToolError);
});

test('appends edits after the copied pages and writes one meta page', async (t) => {
  const file = newFile(t);
  await copy(file);
  const bolt = openBytes(DATABASE);
  const members = readRows(bolt, 'members');
  assert.ok(members.length > 0);
  const removals = members.map(({ key }) => [Buffer.from(key).toString('latin1'), undefined] as const);
  const edits: Edits = new Map([
    [
      'members',
      {
        rows: new Map<string, Uint8Array | undefined>([...removals, ['0000000000000abc', Buffer.from('{}')]]),
      },
    ],
    ['meta', { rows: new Map([['term', undefined]]) }],
    ['fresh', { rows: new Map([['k', Buffer.from('v')]]) }],
  ]);
  const meta = await editFile(file, edits, { pacer });
  verifyWrittenEdits(file, edits);

  const bytes = readFileSync(file.path);
  const { pageSize, highWaterMark } = bolt.live;
  const start = 2 * pageSize;
  assert.equal(Buffer.compare(bytes.subarray(start, DATABASE.length), DATABASE.subarray(start)), 0);
  const before = readAt(new MemorySource(DATABASE), (1 - meta.page) * pageSize, pageSize);
  assert.deepEqual(
    bytes.subarray((1 - meta.page) * pageSize, (2 - meta.page) * pageSize),
    Buffer.from(before),
  );
  assert.ok(meta.highWaterMark > highWaterMark && meta.txid > bolt.live.txid);

  const { buckets, findings } = readBolt(new MemorySource(bytes));
  assert.deepEqual(findings, []);
  assert.deepEqual([...buckets.get('members')!.pairs], [['0000000000000abc', '{}']]);
  assert.deepEqual([...buckets.get('fresh')!.pairs], [['k', 'v']]);
  assert.equal(buckets.get('meta')!.pairs.has('term'), false);
  for (const [label, rows] of edits)
    for (const name of rows.rows!.keys()) {
      const other = new Map([
        [label, { rows: new Map([[name, Buffer.from(latin1(Buffer.from('other')))]]) }],
      ]);
      assert.throws(() => verifyWrittenEdits(file, other), { code: 'defrag.failed' }, `${label} ${name}`);
    }
});

test('waits for both the sync and the read-back if either fails', async (t) => {
  const failure = new ToolError('io.failed', 'fsync: input/output error');
  const failing = newFile(t, { startSync: async () => Promise.reject(failure) });
  const copied = await copy(failing);
  await assert.rejects(verifyWrittenCopy(failing, copied, pacer), failure);

  let isSynced = false;
  const slow = newFile(t, {
    startSync: () =>
      new Promise((resolve) => {
        setTimeout(() => {
          isSynced = true;
          resolve();
        }, 40);
      }),
  });
  await copy(slow);
  const source = new MemorySource(DATABASE.with(100, 0xee));
  await assert.rejects(verifyWrittenCopy(slow, { ...copied, source }, pacer), { code: 'defrag.failed' });
  assert.equal(isSynced, true);
});
