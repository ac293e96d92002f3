/** Data in a member's directory that etcd does not read. */
import assert from 'node:assert/strict';
import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { plainContext } from '../../../src/context.ts';
import { describeLosses } from '../../../src/recovery/recover-summary.ts';
import { filesIn, SEGMENT_0 } from '../../check/directories.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { databasePath, type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

const plan = (...inputs: string[]): Promise<GradedReport> => recoverGraded(inputs, {}, plainContext());

async function assertDoubted(pattern: RegExp, dataDir: string): Promise<void> {
  assert.match(describeLosses(await plan(dataDir)).join(), pattern);
}

/** Returns a directory, and the same member after one more request. */
async function directories(t: TestContext, request: Request): Promise<[string, string]> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(100));
  const dataDir = await member.directory();
  member.apply(request);
  return [dataDir, await member.directory()];
}

test('doubts a member beside a database with a later lease', async (t) => {
  const [dataDir, later] = await directories(t, grant(1n));
  copyFileSync(databasePath(later), join(dataDir, 'snapshot.db'));
  await assertDoubted(/snapshot.db reaches entry 103/, dataDir);
});

test('doubts a member beside a later copy that lacks its root page', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const bytes = readFileSync(databasePath(later));
  const { root, pageSize } = readMetas(new MemorySource(bytes)).live;
  writeFileSync(`${databasePath(dataDir)}.tmp.1`, bytes.fill(0, root * pageSize, (root + 1) * pageSize));
  await assertDoubted(/db.tmp.1 reaches revision 102/, dataDir);
});

test('doubts a member beside a later raft snapshot that etcd has set aside', async (t) => {
  const [dataDir] = await directories(t, put('later'));
  writeFileSync(join(dataDir, 'member', 'snap', '0000000000000002-0000000000000100.snap.broken'), '');
  await assertDoubted(/the cluster has reached entry 256/, dataDir);
});

test('doubts a member beside a renamed segment with a later write', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const [segment] = filesIn(walPath(later)).paths;
  copyFileSync(segment!, join(walPath(dataDir), `${basename(segment!)}.bak`));
  await assertDoubted(/1 committed write, which .*wal.bak still holds/, dataDir);
});

test('has no limit beside another member directory only if that is an input too', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const old = join(dataDir, 'member.old');
  cpSync(join(later, 'member'), old, { recursive: true });
  assert.deepEqual((await plan(dataDir)).limits, [
    `${old} may hold data of etcd, and must be passed on its own`,
  ]);
  assert.equal((await plan(dataDir, old)).verdict, 'CONSISTENT');
});

test('has no limit beside a compressed backup only if that is an input too', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const backup = join(later, 'backup.db.zst');
  writeFileSync(backup, zstdCompressSync(sealed(readFileSync(databasePath(dataDir)))));
  assert.deepEqual((await plan(later)).limits, [
    `${backup} may hold data of etcd, and must be passed on its own`,
  ]);
  assert.deepEqual((await plan(later, backup)).limits, []);
});

test('doubts a member beside a later copy without meta pages', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const bytes = readFileSync(databasePath(later));
  writeFileSync(
    `${databasePath(dataDir)}.bak`,
    bytes.fill(0, 0, 2 * readMetas(new MemorySource(bytes)).pageSize),
  );
  await assertDoubted(/db.bak reaches revision 102/, dataDir);
});

test('has a limit beside a later copy that is cut off anywhere', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  const bytes = readFileSync(databasePath(later));
  for (let size = 4096; size < bytes.length; size += 4096) {
    writeFileSync(join(dataDir, 'snapshot.db'), bytes.subarray(0, size));
    assert.notEqual((await plan(dataDir)).verdict, 'CONSISTENT', `${size} bytes`);
  }
});

test('doubts a member whose preallocated file is a segment', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  copyFileSync(join(walPath(later), SEGMENT_0), join(walPath(dataDir), '1.tmp'));
  assert.equal((await plan(dataDir)).verdict, 'CONSISTENT with limits');
});

test('ignores text in a data directory, but not a file of an unknown format', async (t) => {
  const [dataDir] = await directories(t, put('later'));
  writeFileSync(join(dataDir, 'config'), 'name: m1\n');
  assert.equal((await plan(dataDir)).verdict, 'CONSISTENT');
  writeFileSync(join(dataDir, 'old'), Uint8Array.of(0xaa, 0, 1, 2));
  assert.equal((await plan(dataDir)).verdict, 'CONSISTENT with limits');
});

test('places a database by a branch page that has outlived its last leaves', async (t) => {
  const member = await SimulatedMember.start(t);
  const dataDir = await member.directory();
  member.apply(...puts(300));
  const bytes = await member.commit();
  const { regions, pageSize } = mapDatabase(bytes);
  const branch = regions.find(({ kind }) => kind === 'branch key')!.page;
  bytes.fill(0, 2 * pageSize, branch * pageSize).fill(0, (branch + 1) * pageSize);
  writeFileSync(databasePath(dataDir), bytes);
  await assertDoubted(/db reaches revision/, dataDir);
});

test('has a limit beside a database that is encoded as text', async (t) => {
  const [dataDir, later] = await directories(t, put('later'));
  writeFileSync(join(dataDir, 'later.txt'), readFileSync(databasePath(later)).toString('base64'));
  assert.equal((await plan(dataDir)).verdict, 'CONSISTENT with limits');
});
