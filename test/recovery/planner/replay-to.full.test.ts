/** Compares `--until` with the hashes that etcd 3.6 reported after each entry of a WAL with every kind of request. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { readState } from '../../../src/state/state.ts';
import type { Until } from '../../../src/recovery/evidence/until.ts';
import { grant } from '../../store/apply/state-machine.ts';
import { readFixture, unpacked } from '../../support/fixtures.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

interface EtcdState {
  index: number;
  request: string;
  revision: number;
  compactRevision: number;
  hash: number;
}

const DATA_DIR = unpacked('until/all-requests-3.6.tar.gz', 'data');
const WAL_DIR = join(DATA_DIR, 'member', 'wal');
const STATES = readFixture('until/all-requests-3.6.hashkv.jsonl')
  .toString()
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as EtcdState);
const LAST = STATES.at(-1)!;

/** Syncs are skipped, because they would take most of the time. */
const context = plainContext({
  disk: { ...realDisk(), sync() {}, startSync: () => Promise.resolve(), syncDirectory() {} },
});

/** Asserts that a recovery is complete and has the hash of `state`. Returns the path of the backup. */
async function assertRecovers(
  t: TestContext,
  inputs: string[],
  until: Until,
  state: EtcdState,
): Promise<string> {
  const output = join(scratch(t), 'rescued.db');
  const { verdict, revision } = await recoverGraded(inputs, { until, output }, context);
  const { hash, compactRevision } = await hashkv(output, {}, context);
  assert.deepEqual(
    { ...state, verdict, revision, compactRevision, hash },
    { ...state, verdict: 'CONSISTENT' },
  );
  return output;
}

const firstAt = (revision: number): EtcdState => STATES.find((state) => state.revision === revision)!;

test("recovers etcd's hash after every entry", async (t) => {
  for (const state of STATES) await assertRecovers(t, [DATA_DIR], { index: state.index }, state);
});

test('continues a backup with the WAL up to an entry', async (t) => {
  let inputs = [DATA_DIR];
  for (const state of STATES.filter(({ index }) => index % 9 === 0))
    inputs = [DATA_DIR, await assertRecovers(t, inputs, { index: state.index }, state)];
});

test('stops at the entry that creates a revision', async (t) => {
  for (const revision of [1, 2, 17, LAST.compactRevision, LAST.compactRevision + 1, LAST.revision])
    await assertRecovers(t, [DATA_DIR], { revision }, firstAt(revision));
});

test('stops before the last deletion of a key, even if it was compacted', async (t) => {
  const deletions = { c: 12, 'dir/2': 13, 't/2': 16, u: 19, 'l/1': 27, 'l/expiring': 29 };
  for (const [deletedKey, revision] of Object.entries(deletions))
    await assertRecovers(t, [DATA_DIR], { deletedKey }, firstAt(revision - 1));
});

test("reads a directory at etcd's revision of an entry, or points to recover", async () => {
  let readCount = 0;
  for (const { index, revision } of STATES.filter((state) => state.index % 3 === 0)) {
    const options = { until: { index }, report: () => assert.fail('the directory is undamaged') };
    try {
      assert.equal(
        await readState(DATA_DIR, options, context, (state) => Promise.resolve(state.revision)),
        revision,
      );
      readCount++;
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      assert.match(error.hint ?? '', /etcdkit recover/, `entry ${index}`);
    }
  }
  assert.ok(readCount >= 5, `${readCount} entries were read`);
});

test('reports transactions with a failing read if no database shows their outcome', async () => {
  const { verdict, losses, revision } = await recoverGraded([WAL_DIR], {}, context);
  assert.deepEqual([verdict, revision], ['PARTIAL', LAST.revision]);
  assert.match(losses[0]!.message, /applied or rejected 2 requests; the first is entry 26/);
});

test('rejects an entry after the last one', async () => {
  await assert.rejects(recoverGraded([DATA_DIR], { until: { index: LAST.index + 1 } }, context), {
    code: 'mvcc.future',
    message: `entry ${LAST.index + 1} is in the future: the inputs end at entry ${LAST.index}`,
  });
});

test('rejects a time if the keys are not Kubernetes objects', async () => {
  await assert.rejects(recoverGraded([DATA_DIR], { until: { timeMs: 0 } }, context), {
    code: 'recover.until',
    message: /no Kubernetes object holds a time$/,
  });
});

test('goes back to the compacted revision, but not below it', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), compact(8));
  // Entry N + 1 creates revision N. The WAL is purged, so the database is the only base.
  const inputs = [await member.directory({ firstIndex: 5 })];
  for (const until of [{ revision: 8 }, { index: 9 }]) {
    const { revision, verdict } = await recoverGraded(inputs, { until }, context);
    assert.deepEqual({ revision, verdict }, { revision: 8, verdict: 'CONSISTENT' });
  }
  for (const until of [{ revision: 7 }, { index: 8 }])
    await assert.rejects(recoverGraded(inputs, { until }, context), { code: 'mvcc.compacted' });
});

test('has a limit at a revision whose leases and roles were all deleted since', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(1n), { authRoleAdd: { name: 'r' } }, ...puts(3));
  member.apply({ leaseRevoke: { id: 1n } }, { authRoleDelete: { role: 'r' } }, ...puts(1));
  const inputs = [await member.directory({ firstIndex: member.lastIndex })];
  const { limits } = await recoverGraded(inputs, { until: { revision: 2 } }, context);
  assert.deepEqual(limits, [
    'the leases are those of revision 5',
    'the users and roles are those of revision 5',
  ]);
});
