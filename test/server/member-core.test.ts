/** Tests durability, shutdown and failure handling of a member in a real directory. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import type { RangeResponse } from '../../src/format/proto/kvpb.ts';
import { rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { STATUS } from '../../src/rpc/status.ts';
import { MemberCore, type MemberCoreOptions } from '../../src/server/member-core.ts';
import { Stats } from '../../src/server/monitor/stats.ts';
import { answerRange } from '../../src/store/apply/range.ts';
import { put } from '../store/apply/state-machine.ts';
import { NEVER_MS } from '../support/fake-time.ts';
import { beginAll, openAt, rememberingLog } from '../support/opened-member.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { failingDisk, readWal } from './raft-log/log-fixture.ts';

type OpenOptions = Parameters<typeof openAt>[1];

interface Begun {
  core: MemberCore;
  failures: unknown[];
  said: ReturnType<typeof rememberingLog>['said'];
  stats: Stats;
}

async function begin(
  t: TestContext,
  dataDir: string,
  { open = {}, core: over = {} }: { open?: OpenOptions; core?: Partial<MemberCoreOptions> } = {},
): Promise<Begun> {
  const { log, said } = rememberingLog();
  const failures: unknown[] = [];
  const stats = new Stats();
  const core = new MemberCore(await openAt(dataDir, open), {
    log,
    snapshotCount: 10_000,
    commitIntervalMs: 20,
    commitChangesMax: 10_000,
    requestSizeMax: 1000,
    requestTimeoutMs: NEVER_MS,
    warningApplyMs: NEVER_MS,
    onFailure: (error) => failures.push(error),
    stats,
    ...over,
  });
  t.after(() => core.stop().catch(() => {}));
  return { core, failures, said, stats };
}

const walOf = (dataDir: string): string => join(dataDir, 'member', 'wal');
const has = (core: MemberCore, key: string): boolean => core.keys.has(Buffer.from(key));

function valuesOf(core: MemberCore): RangeResponse['kvs'] {
  const request = rangeRequest.encode({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  return answerRange(core.keys, rangeRequest.decode(request)).kvs as RangeResponse['kvs'];
}

async function assertGood(dataDir: string): Promise<void> {
  const { verdict, findings } = await verify(dataDir);
  assert.equal(verdict, 'GOOD', findings.map(({ message }) => message).join('\n'));
}

test('keeps proposed writes across a restart and starts a new term', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const { core } = await begin(t, dataDir);
  const { revision } = await core.propose(put('a', '1'));
  assert.equal(revision, 2);
  const answers = await Promise.all(['b', 'c', 'd'].map((key) => core.propose(put(key, '2'))));
  assert.deepEqual(
    answers.map((one) => one.revision),
    [3, 4, 5],
  );
  assert.deepEqual(
    [core.header().revision, core.header(3).revision, core.header().raftTerm],
    [5, 3, core.term],
  );
  assert.equal(core.committedIndex, core.appliedIndex);
  const [before, index] = [valuesOf(core), core.appliedIndex];
  await core.stop();
  const again = await begin(t, dataDir);
  assert.deepEqual(valuesOf(again.core), before);
  assert.equal(again.core.term, core.term + 1);
  assert.ok(again.core.appliedIndex > index);
  assert.equal(again.stats.writes.leaderChanges, 1);
});

test('leaves a fully committed WAL and a valid directory after stop', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const { core } = await begin(t, dataDir);
  const answered = Promise.all(Array.from({ length: 20 }, (_, i) => core.propose(put(`k${i}`))));
  await new Promise((resolve) => setImmediate(resolve));
  await core.stop();
  await answered;
  const { state, lastIndex } = readWal(walOf(dataDir));
  assert.deepEqual([state?.commit, lastIndex], [core.appliedIndex, core.appliedIndex]);
  await assertGood(dataDir);
  await assert.rejects(core.propose(put('late')), { status: STATUS.unavailable });
});

test("returns etcd's error for a rejected request, which still uses an entry", async (t) => {
  const { core } = await begin(t, join(scratch(t), 'data'));
  const index = core.appliedIndex;
  await assert.rejects(core.propose(put('a', 'v', 99n)), {
    status: STATUS.notFound,
    message: 'etcdserver: requested lease not found',
  });
  assert.equal(core.appliedIndex, index + 1);
  await assert.rejects(core.propose(put('a', 'x'.repeat(2000))), {
    status: STATUS.invalidArgument,
    message: 'etcdserver: request is too large',
  });
  assert.equal(core.appliedIndex, index + 1);
});

test('saves snapshots periodically and restarts from them', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const open = { segmentBytes: 4096, walsMax: 1, snapshotsMax: 1 };
  const { core, said } = await begin(t, dataDir, { open, core: { snapshotCount: 50 } });
  for (let i = 0; i < 250; i++) await core.propose(put(`k${i}`, 'v'.repeat(50)));
  await core.stop();
  const saved = said.filter(({ message }) => message === 'saved snapshot to disk').length;
  assert.ok(saved >= 3 && saved <= 6, `${saved} snapshots`);
  const again = await begin(t, dataDir, { open });
  assert.ok(has(again.core, 'k249') && has(again.core, 'k0'));
  await again.core.stop();
  const snapshots = readdirSync(join(dataDir, 'member', 'snap')).filter((name) => name.endsWith('.snap'));
  assert.ok(snapshots.length >= 1);
  await assertGood(dataDir);
});

test('resumes an unfinished compaction and removes old records', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const first = await openAt(dataDir);
  for (let i = 0; i < 30; i++) await beginAll(first, [put('a', `${i}`)])();
  // Schedule the compaction without running any step.
  await beginAll(first, [{ compaction: { revision: 25n } }])();
  await first.backend.commit();
  assert.ok(first.applier.keys.pending);
  await first.release();
  const { core, said } = await begin(t, dataDir);
  await until(() => said.some(({ message }) => message === 'finished scheduled compaction'));
  assert.equal([...core.backend.scan('key')].length, 7, 'revisions 25 to 31');
  const { compacted } = await core.propose({ compaction: { revision: 31n } });
  await compacted;
  assert.equal([...core.backend.scan('key')].length, 1);
  await core.stop();
  await assertGood(dataDir);
});

test('reports a failed sync once, stops writing and keeps acknowledged writes', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const { disk, failNext } = failingDisk();
  const { core, failures } = await begin(t, dataDir, {
    open: { disk },
    core: { commitIntervalMs: NEVER_MS },
  });
  await core.propose(put('kept'));
  failNext('data sync', new ToolError('io.failed', 'fsync: input/output error'));
  const lost = await Promise.allSettled([core.propose(put('lost')), core.propose(put('lost too'))]);
  assert.deepEqual(
    lost.map((one) => one.status === 'rejected' && one.reason.message),
    ['etcdserver: server stopped', 'etcdserver: server stopped'],
  );
  await assert.rejects(core.propose(put('later')), { status: STATUS.unavailable });
  assert.equal(failures.length, 1);
  assert.equal(has(core, 'lost'), false);
  await core.stop().catch(() => {});
  const again = await begin(t, dataDir);
  assert.ok(has(again.core, 'kept'));
  await again.core.stop();
  await assertGood(dataDir);
});

test('releases the directory even if the disk is full at shutdown', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const { disk, failNext } = failingDisk();
  const { core } = await begin(t, dataDir, { open: { disk }, core: { commitIntervalMs: NEVER_MS } });
  await core.propose(put('kept'));
  failNext('write', new ToolError('io.no-space', 'write: no space left on device'));
  await core.stop().catch(() => {});
  const again = await begin(t, dataDir);
  assert.ok(has(again.core, 'kept'));
  await again.core.stop();
  await assertGood(dataDir);
});

test('commits the database automatically and counts slow applies', async (t) => {
  const { core, stats } = await begin(t, join(scratch(t), 'data'), { core: { warningApplyMs: -1 } });
  await core.propose(put('a'));
  await until(() => stats.disk.backendCommit.count > 0);
  assert.equal(core.backend.pendingCount, 0);
  assert.equal(stats.writes.slowApplies, 1);
  assert.ok(stats.disk.walFsync.count > 0);
});
