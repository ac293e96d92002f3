/** The promises of `compare`: its ranking, and what it calls equal. */
import assert from 'node:assert/strict';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, describe, test, type TestContext } from 'node:test';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { compareText } from '../../../src/commands/compare/print.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import type { Context } from '../../../src/context.ts';
import { plainContext } from '../../../src/context.ts';
import { compareMembers } from '../../../src/commands/compare/compare.ts';
import { type CompareReport, toCompareResult } from '../../../src/commands/compare/result.ts';
import { memberOf, unpackSparsely } from '../../check/directories.ts';
import { commit, hurry } from '../../check/writer.ts';
import { buildDatabase, compactedAt, MEMBER, type Pair, put } from '../../store/database-builder.ts';
import { fixture, VERSIONS } from '../../support/fixtures.ts';
import { appendTo } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember } from '../../support/simulated-member.ts';
import { plainText, unwrapped } from '../../support/text.ts';
import { unchanged } from '../../support/unchanged.ts';
import { compact, puts } from '../../support/workloads.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';

const folder = scratch({ after });

const compare = (paths: string[], over: Partial<Context> = {}): Promise<CompareReport> =>
  compareMembers(paths, plainContext(over));

let count = 0;

function databaseOf(records: readonly Pair[], compactRevision?: number): string {
  const marks =
    compactRevision === undefined ? {} : { scheduled: compactRevision, finished: compactRevision };
  const path = join(folder, `${count++}.db`);
  writeFileSync(path, buildDatabase({ records, buckets: { meta: compactedAt(marks) } }));
  return path;
}

const order = ({ ranking }: CompareReport): Array<[rank: number, path: string]> =>
  ranking.map(({ rank, member }) => [rank, member.path]);

for (const version of VERSIONS) {
  test(`ranks a member of etcd ${version} above its own backup`, async () => {
    const directory = dirname(memberOf(version));
    const backup = fixture(`snap/snap-${version}.db`);
    const report = await unchanged(backup, () => compare([backup, directory]));
    assert.equal(report.clusters.length, 1);
    assert.equal(report.agreement?.groups.length, 1);
    assert.equal(report.agreement.isAsServed, true);
    assert.deepEqual(order(report), [
      [1, directory],
      [2, backup],
    ]);
    const { last, commit: committed, name, schemaVersion } = report.ranking[0]!.member;
    const index = version === '3.4' ? 32 : 33;
    assert.deepEqual([last, committed, name], [{ term: 2, index }, index, `m${version}`]);
    assert.equal(schemaVersion, version);
  });
}

test('separates clusters by cluster id and member list', async () => {
  const restored = unpackSparsely('restore/restored-3node-by-3.6.tar.gz');
  const directory = dirname(memberOf('3.6'));
  const backup = fixture('snap/snap-3.6.db');
  const report = await compare([directory, restored, backup]);
  assert.deepEqual(
    report.clusters.map((cluster) => cluster.map(({ path }) => path)),
    [[directory, backup], [restored]],
  );
  assert.deepEqual([report.agreement, report.ranking], [undefined, []]);
});

test('does not hash a member that is behind the compaction of the others', async () => {
  const records = Array.from({ length: 20 }, (_, i) => put(i + 2, `k${i}`));
  const ahead = [databaseOf(records, 15), databaseOf(records, 12)];
  const behind = databaseOf(records.slice(0, 5));
  const report = await compare([behind, ...ahead]);
  const { agreement } = report;
  assert.deepEqual([agreement?.revision, agreement?.compactRevision], [21, 15]);
  assert.deepEqual(
    agreement?.leftOut.map(({ path }) => path),
    [behind],
  );
  assert.deepEqual(order(report)[2], [3, behind]);
  assert.equal((await compare([behind, ahead[0]!])).agreement, undefined);
});

test('ranks a zeroed file last, and rejects a missing or foreign one', async () => {
  const garbage = join(folder, 'garbage.db');
  writeFileSync(garbage, Buffer.alloc(8192));
  const sound = fixture('snap/snap-3.6.db');
  const report = await compare([garbage, sound]);
  assert.deepEqual(order(report), [
    [1, sound],
    [2, garbage],
  ]);
  assert.equal(report.ranking[1]!.member.damage?.code, 'bolt.meta.none');
  await assert.rejects(compare([sound, join(folder, 'absent')]), { code: 'io.not-found' });
  await assert.rejects(compare([sound, folder]), { code: 'kind.unknown' });
  writeFileSync(garbage, 'not a database at all'.repeat(100));
  await assert.rejects(compare([sound, garbage]), { code: 'kind.unknown' });
});

test('ranks a member without a database last', async (t) => {
  const member = await SimulatedMember.start(t);
  const [broken, sound] = [await member.directory(), await member.directory()];
  rmSync(databasePath(broken));
  assert.deepEqual(order(await compare([broken, sound])), [
    [1, sound],
    [2, broken],
  ]);
});

describe('a member with a concurrent writer', () => {
  test('fails with backup.changing', async (t) => {
    hurry(t);
    const path = join(folder, 'moving.db');
    copyFileSync(fixture('snap/snap-3.6.db'), path);
    const progress: Context['progress'] = (label) => () => {
      if (label.endsWith(path)) commit(path);
    };
    await assert.rejects(compare([path, fixture('snap/snap-3.6.db')], { progress }), {
      code: 'backup.changing',
    });
  });
});

describe('members with equal hashes at their common revision', () => {
  const write = { put: { key: Buffer.from('order'), value: Buffer.from('paid') } };

  /** Returns a member that has `count` entries after the first write, and rejected the last `rejectedCount` of them. */
  async function memberWith(t: TestContext, count: number, rejectedCount = 0): Promise<string> {
    const member = await SimulatedMember.start(t);
    for (let i = 0; i <= count; i++)
      member.apply(i > count - rejectedCount ? { put: { ...write.put, lease: 1n } } : write);
    return await member.directory();
  }

  test('differ if their revisions differ at the same entry', async (t) => {
    const paths = [await memberWith(t, 1, 1), await memberWith(t, 1), await memberWith(t, 1)];
    const report = await compare(paths);
    assert.equal(report.agreement?.groups.length, 2);
    assert.deepEqual([report.isForked, report.ranking.map(({ rank }) => rank)], [true, [1, 1, 1]]);
    assert.match(
      unwrapped(plainText(compareText(toCompareResult(report)))),
      /differ +\S+ has revision 2 at entry 4, but \S+ has revision 3 at entry 4/,
    );
  });

  test('are ranked by their revisions only within one history', async (t) => {
    const paths = [await memberWith(t, 3), await memberWith(t, 2), await memberWith(t, 1, 1)];
    assert.deepEqual(order(await compare(paths)), [
      [1, paths[0]],
      [1, paths[2]],
      [2, paths[1]],
    ]);
  });

  test('differ, without a promise about writes, if their WALs hold different entries', async (t) => {
    const forked = await SimulatedMember.start(t);
    forked.apply(write, { leaseGrant: { id: 1n, ttl: 60n } });
    const { conflicts, agreement, completeness } = await compare([
      await forked.directory(),
      await memberWith(t, 3, 3),
    ]);
    assert.deepEqual(
      [conflicts[0]?.kind, agreement?.groups.length, completeness?.isComplete],
      ['entries', 2, false],
    );
  });

  test('differ if the entries between them cannot lead from one revision to the other', async (t) => {
    const groupCount = async (...paths: string[]): Promise<number> =>
      (await compare(paths)).agreement!.groups.length;
    assert.equal(await groupCount(await memberWith(t, 1), await memberWith(t, 3, 3)), 2);
    assert.equal(await groupCount(await memberWith(t, 3), await memberWith(t, 2, 2)), 2);
    assert.equal(await groupCount(await memberWith(t, 3), await memberWith(t, 1)), 1);
  });

  test('differ if the one with more revisions is ahead only by entries that write nothing', async (t) => {
    const [behind, ahead] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
    behind.apply(write, { put: { ...write.put, lease: 1n } }, { leaseGrant: { id: 1n, ttl: 60n } });
    ahead.apply(write, write, { leaseGrant: { id: 1n, ttl: 60n } }, { leaseGrant: { id: 2n, ttl: 60n } });
    const paths = [await behind.directory({ firstIndex: 5 }), await ahead.directory({ firstIndex: 5 })];
    const { conflicts, agreement } = await compare(paths);
    assert.deepEqual([conflicts.map(({ kind }) => kind), agreement?.groups.length], [['revisions'], 2]);
  });

  for (const [what, hidden, kind] of [
    ['a user', { authUserAdd: { name: 'u', options: { noPassword: true } } }, 'access'],
    ['a lease', { leaseGrant: { id: 7n, ttl: 60n } }, 'access'],
    ['a revision', write, 'revisions'],
  ] as const) {
    for (const laterCount of [0, 5]) {
      test(`differ if one has ${what} more, and the other is ahead by ${laterCount} writes`, async (t) => {
        const [behind, ahead] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
        const idle = { leaseRevoke: { id: 9n } };
        behind.apply(hidden, idle);
        ahead.apply(idle, idle, ...Array.from({ length: laterCount }, () => write));
        const purged = { firstIndex: behind.lastIndex };
        const { conflicts, completeness } = await compare([
          await behind.directory(purged),
          await ahead.directory(purged),
        ]);
        assert.deepEqual([conflicts.map((one) => one.kind), completeness?.isComplete], [[kind], false]);
      });
    }
  }

  test('differ, and none is recommended, if a wiped majority has a higher term at a lower index', async (t) => {
    const [wiped, intact] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
    wiped.term = 4;
    wiped.apply({ leaseGrant: { id: 1n, ttl: 60n } });
    for (let i = 0; i < 20; i++) intact.apply(write);
    const paths = [
      await wiped.directory(),
      await wiped.directory(),
      await intact.directory({ firstIndex: 15 }),
    ];
    for (const given of [paths, paths.toReversed()]) {
      const report = await compare(given);
      assert.deepEqual([report.agreement?.groups.length, report.completeness?.isComplete], [2, false]);
      assert.deepEqual(
        order(report),
        given.map((path) => [1, path]),
      );
      const text = plainText(compareText(toCompareResult(report)));
      assert.doesNotMatch(text, /^Keep|majority/m);
      assert.match(unwrapped(text), /it has 1 key at revision 21.*etcdkit diff /s);
    }
  });

  test('differ by an uncommitted entry only if its leader lacked committed ones', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(write);
    const deposed = await member.directory();
    appendTo(deposed, (writer) => {
      writer.entry({ index: 4, term: 3, type: 0, data: new Uint8Array() });
      writer.state({ term: 3, vote: 0n, commit: 3 });
    });
    member.apply(write, write);
    const current = await member.directory();
    assert.equal((await compare([deposed, current])).isForked, true);
    // A leader of term 4 may have committed the entries of term 2.
    appendTo(current, (writer) => writer.state({ term: 4, vote: 0n, commit: 5 }));
    assert.deepEqual((await compare([deposed, current])).conflicts, []);
  });
});

describe('a member that caught up by a raft snapshot', () => {
  const write = { put: { key: Buffer.from('order'), value: Buffer.from('paid') } };

  for (const isPending of [false, true]) {
    for (const tailCount of [0, 10]) {
      test(`is ranked by it, with ${tailCount} dead entries${isPending ? ' and a pending database' : ''}`, async (t) => {
        const member = await SimulatedMember.start(t);
        member.apply(write);
        const caughtUp = await member.directory();
        appendTo(caughtUp, (writer) => {
          for (let i = 0; i < tailCount; i++)
            writer.entry({ index: 4 + i, term: 2, type: 0, data: new Uint8Array() });
        });
        member.term = 3;
        member.apply(write);
        const behind = await member.directory();
        member.apply(write, write);
        await member.sendSnapshot(caughtUp, { isPending });
        const { ranking, conflicts } = await compare([behind, caughtUp]);
        const { path, last } = ranking[0]!.member;
        assert.deepEqual([path, last, conflicts], [caughtUp, { term: 3, index: 6 }, []]);
      });
    }
  }
});

test('promises every write if the WAL continues a member that lags behind a compaction', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3));
  const behind = await member.directory();
  member.apply(...puts(5), compact(8));
  assert.equal((await compare([behind, await member.directory()])).completeness?.isComplete, true);
  assert.equal(
    (await compare([behind, await member.directory({ firstIndex: 9 })])).completeness?.isComplete,
    false,
  );
});

test('tells a recreated member from the backup of its predecessor after a compaction', async (t) => {
  const [lost, recreated] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  lost.apply(...puts(3));
  recreated.apply(...puts(9).reverse(), compact(9));
  const backup = join(scratch(t), 'db');
  writeFileSync(backup, await lost.commit());
  const { isForked, completeness } = await compare([await recreated.directory(), backup]);
  assert.deepEqual([isForked, completeness?.isComplete], [true, false]);
});

test('does not promise every acknowledged write while a member runs', NEEDS_LOCKS, async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  assert.equal((await compare([dataDir])).completeness?.isComplete, true);
  const lock = await lockExclusive(databasePath(dataDir), { timeoutMs: 10_000 });
  t.after(() => lock.release());
  assert.equal((await compare([dataDir])).completeness?.isComplete, false);
});

test('counts a voter whose removal is not known to be committed', async (t) => {
  const member = await SimulatedMember.start(t);
  for (const id of [0xb0n, 0xc0n]) {
    const context = encodeMember({ ...MEMBER, id, name: `m${id}`, peerUrls: [`http://127.0.0.1:${id}`] });
    member.applier.apply(member.append(confChange.encode({ nodeId: id, context }), ENTRY_TYPE.confChange));
  }
  const dataDir = await member.directory();
  const data = confChange.encode({ type: CONF_CHANGE_TYPE.removeNode, nodeId: 0xc0n });
  appendTo(dataDir, (writer) =>
    writer.entry({ index: member.lastIndex + 1, term: member.term, type: ENTRY_TYPE.confChange, data }),
  );
  const { completeness } = await compare([dataDir]);
  assert.deepEqual(completeness, { isComplete: false, reason: 'only 1 of 3 voters were compared' });
});

test('counts the voters of raft, not those that etcdutl leaves in a restored database', async () => {
  const { members, completeness } = await compare([unpackSparsely('restore/restored-3node-by-3.6.tar.gz')]);
  assert.equal(members[0]!.voterIds.length, 3);
  assert.deepEqual(completeness, { isComplete: false, reason: 'only 1 of 3 voters were compared' });
});

test('finds a difference between two members, although a third lags behind it', async (t) => {
  const files: string[] = [];
  for (const value of ['right', 'wrong', undefined]) {
    const member = await SimulatedMember.start(t);
    member.apply(
      ...puts(3),
      ...(value ? [{ put: { key: Buffer.from('later'), value: Buffer.from(value) } }] : []),
    );
    files.push(join(scratch(t), 'db'));
    writeFileSync(files.at(-1)!, await member.commit());
  }
  const { agreement } = await compare(files);
  assert.deepEqual([agreement?.revision, agreement?.groups.length], [5, 2]);
});

describe('members with different data', () => {
  /** Returns a member that has written `value`, and then `count` other keys. */
  async function memberWith(t: TestContext, value: string, count: number): Promise<SimulatedMember> {
    const member = await SimulatedMember.start(t);
    member.apply({ put: { key: Buffer.from('order'), value: Buffer.from(value) } }, ...puts(count));
    return member;
  }

  test('are ranked by the majority only if their WALs share a request', async (t) => {
    const [many, one] = [await memberWith(t, 'open', 20), await memberWith(t, 'paid', 5)];
    const minority = await one.directory({ firstIndex: 5 });
    for (const [firstIndex, recommendedCount] of [
      [5, 2],
      [15, 0],
    ] as const) {
      const majority = [await many.directory({ firstIndex }), await many.directory({ firstIndex })];
      assert.equal((await compare([minority, ...majority])).recommended.length, recommendedCount);
    }
  });

  test('are not recommended for a later entry alone', async (t) => {
    const [ahead, behind] = [await memberWith(t, 'open', 20), await memberWith(t, 'paid', 5)];
    const report = await compare([
      await ahead.directory({ firstIndex: 5 }),
      await behind.directory({ firstIndex: 5 }),
    ]);
    assert.match(
      plainText(compareText(toCompareResult(report))),
      /^Choose the member to keep: their data differs/,
    );
  });
});
