import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { PERMISSION_TYPE } from '../../../src/format/proto/authpb.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { formatSnapName } from '../../../src/format/snap/file.ts';
import { plainContext } from '../../../src/context.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { examineWal } from '../../../src/check/later-writes.ts';
import type { ScannedWal } from '../../../src/recovery/audit/scans.ts';
import { isMajority } from '../../../src/recovery/audit/source.ts';
import { snapFile } from '../../check/directories.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed, text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

function change(member: SimulatedMember, fields: Parameters<typeof confChange.encode>[0]): void {
  member.applier.apply(member.append(confChange.encode(fields), ENTRY_TYPE.confChange));
}

test('does not continue a backup of the old cluster with the WAL of a forced member', async (t) => {
  const [old, forced] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  for (const member of [old, forced]) {
    change(member, { nodeId: 7n, context: encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://b:2380'] }) });
    member.apply(...puts(10));
  }
  const [before, after] = [join(scratch(t), 'before.db'), join(scratch(t), 'after.db')];
  writeFileSync(before, sealed(await old.commit()));
  old.apply(grant(5n));
  writeFileSync(after, sealed(await old.commit()));
  change(forced, { type: CONF_CHANGE_TYPE.removeNode, nodeId: 7n });
  forced.apply(put('later'));
  const wal = walPath(await forced.directory({ firstIndex: 5 }));
  assert.equal((await recoverGraded([before, wal], {}, plainContext())).verdict, 'CONSISTENT');
  const { losses } = await recoverGraded([after, wal], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /that --force-new-cluster has removed/);
});

for (const type of ['nospace', 'corrupt'] as const)
  test(`doubts a put that is refused by alarm ${type.toUpperCase()} from before the WAL`, async (t) => {
    const member = await SimulatedMember.start(t);
    const alarm = { memberId: 1n, alarm: ALARM_TYPE[type] };
    member.apply(...puts(3), { alarm: { ...alarm, action: ALARM_ACTION.activate } });
    const raisedAt = member.lastIndex;
    member.apply({ authRoleList: {} }, { authRoleList: {} });
    const database = await member.commit();
    member.apply(put('refused'), { alarm: { ...alarm, action: ALARM_ACTION.deactivate } });
    const verdictFrom = async (firstIndex: number): Promise<string> =>
      (await recoverGraded([await member.directory({ database, firstIndex })], {}, plainContext())).verdict;
    assert.deepEqual(
      [await verdictFrom(raisedAt), await verdictFrom(raisedAt + 1)],
      ['CONSISTENT', 'CONSISTENT with limits'],
    );
  });

describe('beside a deposed leader whose tail outnumbers the entries that have replaced it', () => {
  /** Returns the leader's directory, and a directory and a backup of the next term. */
  async function depose(
    t: TestContext,
    version: string,
    later: Request,
  ): Promise<{ deposed: string; current: string; bytes: Buffer }> {
    const [leader, successor] = [
      await SimulatedMember.start(t, MEMBER, version),
      await SimulatedMember.start(t, MEMBER, version),
    ];
    const commit = (member: SimulatedMember): Promise<Buffer> => {
      if (version === '3.4.0')
        for (const name of ['storageVersion', 'term', 'confState']) member.backend.delete('meta', text(name));
      return member.commit();
    };
    for (const member of [leader, successor]) {
      for (const id of [7n, 8n])
        change(member, {
          nodeId: id,
          context: encodeMember({ ...MEMBER, id, peerUrls: [`http://m${id}:2380`] }),
        });
      member.apply(...puts(10));
    }
    const options = { database: await commit(leader), commit: leader.lastIndex };
    for (let i = 0; i < 5; i++) leader.append(put(`stale${i}`));
    successor.term++;
    successor.applier.apply(successor.append(new Uint8Array()));
    successor.apply(later);
    const bytes = sealed(await commit(successor));
    return {
      deposed: await leader.directory(options),
      current: await successor.directory(),
      bytes: Buffer.from(bytes),
    };
  }

  /** Asserts that the result lacks the tail, or is PARTIAL and names its keys. */
  async function assertTailIsDoubted(...inputs: string[]): Promise<void> {
    const { verdict, revision, affected } = await recoverGraded(inputs, { keepTail: true }, plainContext());
    if (revision === 11) return;
    assert.equal(verdict, 'PARTIAL');
    assert.match(affected.flatMap(({ examples }) => examples.map(({ key }) => latin1(key))).join(), /stale/);
  }

  for (const version of ['3.4.0', '3.6.0']) {
    for (const [title, later] of Object.entries({ lease: grant(5n), role: { authRoleAdd: { name: 'new' } } }))
      test(`does not keep the tail against a backup of etcd ${version} with a new ${title}`, async (t) => {
        const { deposed, bytes } = await depose(t, version, later);
        const backup = join(scratch(t), 'backup.db');
        for (const content of [bytes, Buffer.from(bytes).fill(0, bytes.length - 8)]) {
          writeFileSync(backup, content);
          await assertTailIsDoubted(deposed, backup);
        }
      });

    test(`does not keep the tail against a damaged later database of etcd ${version} beside it`, async (t) => {
      const { deposed, bytes } = await depose(t, version, grant(5n));
      writeFileSync(databasePath(deposed), bytes.subarray(0, -32).fill(0, 0, 4096));
      await assertTailIsDoubted(deposed);
    });

    test(`prefers a backup of etcd ${version} with a later write to the tail`, async (t) => {
      const { deposed, bytes } = await depose(t, version, put('real'));
      const backup = join(scratch(t), 'backup.db');
      writeFileSync(backup, bytes);
      const { base, revision, losses } = await recoverGraded(
        [deposed, backup],
        { keepTail: true },
        plainContext(),
      );
      assert.deepEqual([base.path, revision], [backup, 12]);
      assert.ok(losses.every(({ kind }) => kind !== 'uncommitted'));
    });

    test(`recovers the current member of etcd ${version}`, async (t) => {
      const { deposed, current } = await depose(t, version, put('real'));
      const { losses, revision } = await recoverGraded([deposed, current], {}, plainContext());
      assert.deepEqual({ losses, revision }, { losses: [], revision: 12 });
    });
  }
});

test('does not take a tail for committed because it removes the other voter', async (t) => {
  const member = await SimulatedMember.start(t);
  change(member, { nodeId: 7n, context: encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://b:2380'] }) });
  member.apply(...puts(3));
  const options = { database: await member.commit(), commit: member.lastIndex };
  change(member, { id: 1n, type: CONF_CHANGE_TYPE.removeNode, nodeId: 7n });
  member.apply(put('never'));
  const { verdict, limits } = await recoverGraded(
    [await member.directory(options)],
    { keepTail: true },
    plainContext(),
  );
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /may be uncommitted/);
});

test('does not dismiss a database with later roles because the WAL of an abandoned branch contradicts it', async (t) => {
  const [abandoned, current] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  for (const member of [abandoned, current]) member.apply(...puts(10));
  abandoned.apply(put('old', '1'), put('old', '2'));
  current.apply({ authRoleAdd: { name: 'new' } });
  const database = join(scratch(t), 'db');
  writeFileSync(database, await current.commit());
  const { losses } = await recoverGraded([await abandoned.directory(), database], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /db has later users or roles/);
});

test('reports a later raft snapshot that is passed as a file', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const point = { index: member.lastIndex + 5, term: member.term };
  const snap = join(scratch(t), formatSnapName(point));
  writeFileSync(snap, snapFile(point));
  const { losses, warnings } = await recoverGraded([await member.directory(), snap], {}, plainContext());
  assert.deepEqual(warnings, []);
  assert.match(losses.map(({ message }) => message).join(), /the cluster has reached entry 17/);
});

test('does not dismiss a damaged backup whose keys the complete WAL has never written', async (t) => {
  const [own, other] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  for (const member of [own, other]) member.apply(...puts(10));
  other.apply(put('a'), put('b'), put('c'));
  own.apply(...['1', '2', '3', '4'].map((value) => put('own', value)));
  own.apply(compact(own.revision));
  const [backup, bytes] = [join(scratch(t), 'backup.db'), sealed(await other.commit())];
  writeFileSync(backup, bytes.fill(0, bytes.length - 8));
  const { losses } = await recoverGraded([await own.directory(), backup], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /backup.db are of another history/);
});

/** Returns a member with authentication, and a transaction of its guest that some releases of etcd deny. */
async function withDisputedTxn(t: TestContext): Promise<[SimulatedMember, Request]> {
  const member = await SimulatedMember.start(t);
  for (const name of ['root', 'guest'])
    member.apply(
      { authUserAdd: { name, options: { noPassword: true } } },
      { authRoleAdd: { name } },
      { authUserGrantRole: { user: name, role: name } },
    );
  const perm = { key: text('a'), rangeEnd: text('z'), permType: PERMISSION_TYPE.readWrite };
  member.apply({ authRoleGrantPermission: { name: 'guest', perm } }, { authEnable: {} });
  const header = { id: 1n, username: 'guest', authRevision: member.applier.users.revision };
  const success = [{ requestPut: put('k').put }, { requestRange: { key: text('e'), rangeEnd: text('b') } }];
  return [member, { header, txn: { success } }];
}

test('doubts a transaction of a user with a range that ends before it begins', async (t) => {
  const [member, txn] = await withDisputedTxn(t);
  member.misapply(txn);
  const dataDir = await member.directory();
  assert.deepEqual((await recoverGraded([dataDir], {}, plainContext())).losses, []);
  const { losses } = await recoverGraded([walPath(dataDir)], {}, plainContext());
  assert.match(losses[0]!.message, /a range that ends before it begins/);
});

describe('does not take the revision of a later database for the outcome', () => {
  async function lossesUntil(member: SimulatedMember, revision: number): Promise<string> {
    const { losses } = await recoverGraded(
      [await member.directory()],
      { until: { revision } },
      plainContext(),
    );
    return losses.map(({ message }) => message).join();
  }

  test('of a request that makes no revision', async (t) => {
    const member = await SimulatedMember.start(t, MEMBER, '3.5.0');
    const perm = { key: text('b'), rangeEnd: text('a'), permType: PERMISSION_TYPE.read };
    member.apply({ authRoleAdd: { name: 'role' } }, { authRoleGrantPermission: { name: 'role', perm } });
    member.apply(...puts(5), { authRoleDelete: { role: 'role' } }, compact(6));
    member.backend.delete('meta', text('storageVersion'));
    assert.match(await lossesUntil(member, 4), /may have applied or rejected 1 request/);
  });

  test('of a transaction whose records are compacted', async (t) => {
    const [member, txn] = await withDisputedTxn(t);
    const asRoot = (request: Request): Request => ({
      ...request,
      header: { ...txn.header, username: 'root' },
    });
    member.misapply(txn);
    member.apply(...[swap('k', 'other', 0), ...puts(2), put('k', 'again'), compact(5)].map(asRoot));
    assert.match(await lossesUntil(member, 2), /may have applied or rejected 1 request/);
  });
});

test('a majority is more than half of the voters, without learners, strangers and copies', async (t) => {
  const scans = new Map<number, ScannedWal>();
  for (const id of [1, 2, 3, 4, 9]) {
    const dataDir = await (await SimulatedMember.open(t, BigInt(id))).directory();
    scans.set(id, (await examineWal(walPath(dataDir), new Pacer())) as ScannedWal);
  }
  for (const [voterCount, holders, expected] of [
    [1, [1], true],
    [2, [1], false],
    [3, [1, 2], true],
    [4, [1, 2], false],
    [4, [1, 2, 3], true],
    [3, [1, 1], false],
    [3, [1, 4], false],
    [3, [1, 9], false],
  ] as const) {
    const members = [1n, 2n, 3n, 4n, 5n].map((id) => ({ id, isLearner: id > voterCount }));
    const wals = holders.map((id) => scans.get(id)!);
    assert.equal(isMajority(wals, { members }), expected, `${holders.join()} of ${voterCount}`);
  }
});
