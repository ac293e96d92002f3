import assert from 'node:assert/strict';
import fs, { chmodSync, existsSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type Disk, realDisk } from '../../../../src/base/fs/disk.ts';
import { FileSource, MemorySource } from '../../../../src/base/fs/source.ts';
import { isWorthWorker } from '../../../../src/base/work/worker-job.ts';
import { verifySnapshot } from '../../../../src/check/verify-input.ts';
import type { RestoreRequest } from '../../../../src/commands/restore/request.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import type { RestoreResult } from '../../../../src/commands/restore/result.ts';
import { snapshotStatus } from '../../../../src/commands/status/status.ts';
import { plainContext } from '../../../../src/context.ts';
import { ToolError } from '../../../../src/errors.ts';
import { readMetas } from '../../../../src/format/bolt/meta.ts';
import { editBolt } from '../../../../src/format/bolt/tx.ts';
import { ALARM_TYPE, alarmMember } from '../../../../src/format/proto/rpcpb.ts';
import { SEGMENT_SIZE } from '../../../../src/format/wal/layout.ts';
import {
  buildDatabase,
  compactedAt,
  type DatabaseSpec,
  MEMBER,
  put,
  sealed,
  text,
} from '../../../store/database-builder.ts';
import { hastyDisk } from '../../../support/faulty-disk.ts';
import { scratch } from '../../../support/scratch.ts';

const VALUE = 'v'.repeat(10_000);
const SECRET = 'a deleted secret';
const COUNT = 3300;
const RECORDS = Array.from({ length: COUNT }, (_, i) =>
  put(i + 2, `k${i}`, { value: i === 0 ? SECRET + VALUE : VALUE }),
);
const NAMES = ['a', 'b', 'c'];
const CLUSTER = {
  initialCluster: NAMES.map((name) => `${name}=http://${name}:2380`).join(),
  initialClusterToken: 'same',
  bump: 1000,
};

/** Writes a backup of more than 32 MB, whose first records a compaction has left in free pages. */
async function writeBackup(
  t: TestContext,
  deletedCount = 10,
  more: DatabaseSpec['buckets'] = {},
): Promise<string> {
  const path = join(scratch(t), 'backup.db');
  const meta = compactedAt({ scheduled: COUNT, finished: COUNT });
  writeFileSync(path, buildDatabase({ records: RECORDS, buckets: { meta, ...more } }));
  await editBolt(hastyDisk(), path, (tx) => {
    for (const [key] of RECORDS.slice(0, deletedCount)) tx.bucket(text('key'))!.delete(key);
  });
  writeFileSync(path, sealed(readFileSync(path)));
  return path;
}

function restore(
  path: string,
  options: Partial<RestoreRequest> = {},
  disk: Partial<Disk> = {},
): Promise<RestoreResult> {
  const request = { ...CLUSTER, target: { allMembers: `${path}.out` }, ...options };
  return restoreSnapshot(path, request, plainContext({ disk: { ...hastyDisk(), ...disk } }));
}

const databaseOf = (path: string, name: string): string => `${path}.out/${name}.etcd/member/snap/db`;

/** Returns a disk that changes a value in the copy with this number. */
function miswriting(number: number): Partial<Disk> {
  let count = 0;
  const { write } = hastyDisk();
  return {
    async startCopy(from, fd) {
      const bytes = readFileSync(`/dev/fd/${from}`);
      if (count++ === number) bytes.write('w', bytes.lastIndexOf(VALUE));
      write(fd, bytes, 0);
      return true;
    },
  };
}

test('copies a dense backup to all members, with the hash of a packed restore', async (t) => {
  const path = await writeBackup(t);
  chmodSync(path, 0o444);
  const packed = await restore(path, { layout: 'packed', dryRun: true });
  assert.equal((await restore(path, { dryRun: true })).layout, 'preserved');
  const copied = await restore(path);
  assert.deepEqual([copied.layout, copied.hash, copied.digest], ['preserved', packed.hash, 'good']);
  const first = readFileSync(databaseOf(path, 'a'));
  for (const name of NAMES) {
    assert.ok(readFileSync(databaseOf(path, name)).equals(first));
    const { mode, size } = statSync(databaseOf(path, name));
    assert.deepEqual([mode & 0o777, size], [0o600, copied.sizeBytes]);
  }
  assert.equal((await snapshotStatus(databaseOf(path, 'a'), plainContext())).hash, packed.hash);
  assert.equal((await verifySnapshot(`${path}.out/c.etcd`, {}, plainContext())).verdict, 'GOOD');
});

test('leaves neither deleted values nor the old cluster in a copy', async (t) => {
  const path = await writeBackup(t);
  await restore(path);
  const [input, output] = [readFileSync(path), readFileSync(databaseOf(path, 'b'))];
  for (const trace of [SECRET, MEMBER.peerUrls[0]!])
    assert.deepEqual([input.includes(trace), output.includes(trace)], [true, false], trace);
  const [first, second] = readMetas(new MemorySource(output)).slots;
  assert.equal(first.meta!.root, second.meta!.root);
});

test('packs a backup whose copies would not fit on the disk', async (t) => {
  const path = await writeBackup(t, 500);
  const { layout, sizeBytes } = await restore(path, { dryRun: true });
  const freeBytes = NAMES.length * (sizeBytes + SEGMENT_SIZE) - 1;
  const statfs = t.mock.method(fs, 'statfsSync', () => ({ bavail: freeBytes, bsize: 1 }));
  syncBuiltinESMExports();
  t.after(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });
  const layouts = [await restore(path, { dryRun: true }), await restore(path)].map((result) => result.layout);
  assert.deepEqual([layout, ...layouts], ['preserved', 'packed', 'packed']);
});

test('packs a backup with many free pages, or at its quota', async (t) => {
  const full = alarmMember.encode({ memberId: MEMBER.id, alarm: ALARM_TYPE.nospace });
  for (const path of [
    await writeBackup(t, COUNT / 2),
    await writeBackup(t, 10, { alarm: [[full, text('')]] }),
  ])
    assert.equal((await restore(path)).layout, 'packed');
});

test('blames the backup for a wrong SHA-256', async (t) => {
  const path = await writeBackup(t);
  const bytes = readFileSync(path);
  bytes.write('w', bytes.lastIndexOf(VALUE));
  writeFileSync(path, bytes);
  await assert.rejects(restore(path), { code: 'backup.digest' });
  assert.equal(existsSync(`${path}.out`), false);
});

test('blames the disk for a wrong byte in any copy', async (t) => {
  const path = await writeBackup(t);
  const runs = [
    [0, {}],
    [2, {}],
    [0, { skipHashCheck: true }],
    [1, { layout: 'packed' }],
  ] as const;
  for (const [number, options] of runs) {
    await assert.rejects(restore(path, options, miswriting(number)), { code: 'defrag.failed' });
    assert.equal(existsSync(`${path}.out`), false);
  }
});

test('fails instead of waiting for the rest of a short copy', async (t) => {
  await assert.rejects(restore(await writeBackup(t), {}, { startCopy: async () => true }), {
    code: 'defrag.failed',
  });
});

test('ends if the input shrinks during the copy', async (t) => {
  const path = await writeBackup(t);
  const { startCopy } = realDisk();
  const shrinking: Disk['startCopy'] = (...parameters) => {
    const copying = startCopy(...parameters);
    setImmediate(() => truncateSync(path, 8192));
    return copying;
  };
  await assert.rejects(restore(path, {}, { startCopy: shrinking }), ToolError);
  assert.equal(existsSync(`${path}.out`), false);
});

test('blames the disk if a free page keeps its content', async (t) => {
  const path = await writeBackup(t);
  const { write } = hastyDisk();
  const at = readFileSync(path).indexOf(SECRET);
  const forgetful: Disk['write'] = (fd, bytes, position) => {
    if (at < position || at >= position + bytes.length || bytes.some(Boolean)) write(fd, bytes, position);
  };
  await assert.rejects(restore(path, {}, { write: forgetful }), { code: 'defrag.failed' });
});

test('copies by itself if no other thread can', async (t) => {
  const path = await writeBackup(t);
  const { hash } = await restore(path, {}, { startCopy: async () => false });
  assert.equal((await snapshotStatus(databaseOf(path, 'c'), plainContext())).hash, hash);
});

test('walks the input once, and reads it once more for each comparison', async (t) => {
  const path = await writeBackup(t);
  const reads = t.mock.method(FileSource.prototype, 'readInto');
  await restore(path);
  const calls = reads.mock.calls.filter((call) => (call.this as FileSource).name === path);
  const passes = calls.reduce((sum, call) => sum + call.arguments[1].length, 0) / statSync(path).size;
  // Without a second core, the first copy is compared too, and the input is hashed.
  assert.ok(passes < (isWorthWorker(statSync(path).size) ? 3.9 : 5.9), `${passes} passes`);
});
