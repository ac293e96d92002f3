import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'node:test';
import { groupMemberFiles } from '../../src/datadir/file-sizes.ts';
import { scratch } from '../support/scratch.ts';

const NAME = '0000000000000000-0000000000000000';
const SIZES = {
  'data/member/snap/db': 1,
  [`data/member/snap/${NAME}.snap`]: 2,
  'data/member/snap/0000000000000009.snap.db': 4,
  'data/member/snap/db.tmp.7': 8,
  'data/member/snap/db.tmp.8': 3,
  [`data/member/wal/${NAME}.wal`]: 16,
  'data/member/wal/0.tmp': 32,
  [`data/member/wal/${NAME}.wal.broken`]: 64,
  'data/member.old/snap/db': 128,
  [`data/member.old/wal/${NAME}.wal`]: 256,
  [`log/${NAME}.wal`]: 512,
};

function rowsOf(folder: string, walDir?: string): unknown[] {
  for (const [name, sizeBytes] of Object.entries(SIZES)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), Buffer.alloc(sizeBytes));
  }
  return groupMemberFiles(join(folder, 'data'), walDir).map(({ name, use, sizeBytes }) => [
    name,
    use,
    sizeBytes,
  ]);
}

test('counts every file once, and names those that etcd does not use', (t) => {
  assert.deepEqual(rowsOf(scratch(t)), [
    ['member.old', 'unused', 384],
    ['member/wal/*.wal.broken', 'unused', 64],
    ['WAL', 'wal', 48],
    ['member/snap/db.tmp*', 'unused', 11],
    ['databases from the leader (*.snap.db)', 'received', 4],
    ['raft snapshots', 'snapshots', 2],
    ['database', 'database', 1],
  ]);
});

test('counts a separate WAL directory, and takes the one in the member directory for unused', (t) => {
  const folder = scratch(t);
  assert.deepEqual(rowsOf(folder, join(folder, 'log')).slice(0, 3), [
    ['WAL', 'wal', 512],
    ['member.old', 'unused', 384],
    ['member/wal', 'unused', 112],
  ]);
});

test('does not take the target of a link for unused', (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'data/disk/real'), { recursive: true });
  symlinkSync('disk/real', join(folder, 'data/member'));
  assert.deepEqual(rowsOf(folder), rowsOf(scratch(t)));
});
