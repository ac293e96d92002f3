/** Inputs from two histories with the same ids, and inputs that cannot prove that they share one. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { verify } from '../../../src/check/verify.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE, internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { filesIn } from '../../check/directories.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed, text } from '../../store/database-builder.ts';
import { fixture } from '../../support/fixtures.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { appendTo, copyFixture } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

/** Makes the plan in both orders of the inputs. */
async function plan(...inputs: string[]): Promise<GradedReport> {
  const report = await recoverGraded(inputs, {}, plainContext());
  const reversed = await recoverGraded(inputs.toReversed(), {}, plainContext());
  assert.deepEqual({ ...reversed, paths: inputs, tookMs: report.tookMs }, report);
  return report;
}

async function assertDoubted(pattern: RegExp, ...inputs: string[]): Promise<void> {
  const { verdict, losses } = await plan(...inputs);
  assert.equal(verdict, 'PARTIAL');
  assert.match(losses.map(({ message }) => message).join('\n'), pattern);
}

async function assertProven(...inputs: string[]): Promise<void> {
  const { verdict, losses, warnings } = await plan(...inputs);
  assert.deepEqual({ verdict, losses, warnings }, { verdict: 'CONSISTENT', losses: [], warnings: [] });
}

const writes = (value: string, count: number): Request[] =>
  Array.from({ length: count }, (_, i) => put(`fork${i % 5}`, `${value}${i}`));

/** Returns a member at revision 11 + `count`. Its last `count` writes are its own. */
async function branch(t: TestContext, value: string, count: number): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), ...writes(value, count));
  return member;
}

function fileOf(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, bytes);
  return path;
}

const backupOf = async (t: TestContext, member: SimulatedMember): Promise<string> =>
  fileOf(t, sealed(await member.commit()));

const walOf = async (member: SimulatedMember, firstIndex = 1): Promise<string> =>
  walPath(await member.directory({ firstIndex }));

test('refuses WALs that hold different entries at one index and term', async (t) => {
  const inputs = [await walOf(await branch(t, 'a', 3)), await walOf(await branch(t, 'b', 9))];
  await assert.rejects(plan(...inputs), { code: 'agreement.cluster' });
});

test('accepts WALs that overlap, and segments that are passed one by one', async (t) => {
  const member = await branch(t, 'a', 20);
  await assertProven(walPath(await member.directory({ lastIndex: 20 })), await walOf(member, 15));
  const segments = filesIn(walPath(await member.directory({ cuts: [10, 20] }))).paths;
  const { revision, losses } = await plan(...segments);
  assert.deepEqual([revision, losses.filter(({ kind }) => kind === 'history')], [31, []]);
});

test('applies a WAL to a compacted backup without doubt only if it wrote the last revision', async (t) => {
  const [own, other] = [await branch(t, 'a', 10), await branch(t, 'b', 10)];
  for (const member of [own, other]) member.apply(compact(member.revision));
  const backup = await backupOf(t, own);
  for (const member of [own, other]) member.apply(...puts(3));
  await assertProven(backup, await walOf(own, 15));
  await assertDoubted(/nothing confirms it/, backup, await walOf(other, 15));
});

test('does not take a deletion alone as proof', async (t) => {
  const [own, other] = [await branch(t, 'a', 10), await branch(t, 'b', 10)];
  for (const member of [own, other]) member.apply(remove('k0'), compact(member.revision + 1));
  const backup = await backupOf(t, own);
  for (const member of [own, other]) member.apply(...puts(3));
  await assertProven(backup, await walOf(own, 15));
  await assertDoubted(/nothing confirms it/, backup, await walOf(other, 15));
});

test('does not dismiss a backup of another history as damaged', async (t) => {
  const backup = await backupOf(t, await branch(t, 'a', 5));
  const wal = await walOf(await branch(t, 'b', 20));
  await assertDoubted(/backup.db differs in/, backup, wal);
  assert.match(
    (await plan(backup, wal)).warnings.join(),
    /^[^,]*backup.db matches its SHA-256, but contradicts/,
  );
});

test('does not drop a member in favor of a backup of another history', async (t) => {
  const [own, other] = [await branch(t, 'a', 3), await branch(t, 'b', 20)];
  own.apply(put('fork0', 'last'));
  other.apply(compact(other.revision));
  await assertDoubted(/differs in 1 key/, await own.directory(), await backupOf(t, other));
});

test('does not prefer a recreated member to a damaged backup', async (t) => {
  const [lost, recreated] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  lost.apply(...puts(20));
  recreated.apply(...writes('new', 30));
  const backup = Buffer.from(sealed(await lost.commit()));
  backup[backup.length - 1]! ^= 1;
  await assertDoubted(/another history/, await recreated.directory(), fileOf(t, backup));
});

test('accepts a stale directory beside a later backup', async (t) => {
  const member = await branch(t, 'a', 3);
  const database = await member.commit();
  member.apply(...puts(2));
  const stale = [await member.directory(), await member.directory({ database })];
  member.apply(...puts(5));
  for (const dataDir of stale) {
    const { verdict, limits } = await plan(dataDir, await backupOf(t, member));
    assert.deepEqual([verdict, limits], ['CONSISTENT with limits', ['no WAL reaches its last entry']]);
  }
});

test('accepts an old backup whose history was compacted away', async (t) => {
  const member = await branch(t, 'a', 3);
  const backup = await backupOf(t, member);
  member.apply(...writes('b', 20), compact(30));
  await assertProven(await member.directory(), backup);
  await assertProven(await member.directory({ firstIndex: 25 }), backup);
});

test('compares every backup with the result', async (t) => {
  const member = await branch(t, 'a', 10);
  const backups = [await backupOf(t, member), await backupOf(t, member)];
  const inputs = [await member.directory(), ...backups, await backupOf(t, await branch(t, 'b', 3))];
  await assert.rejects(plan(...inputs), {
    code: 'agreement.cluster',
    hint: /15 keys: etcdkit recover .*\n.* 13 keys: etcdkit recover /,
  });
});

test('refuses an older backup of another cluster if the member was never restored', async (t) => {
  const inputs = [copyFixture(scratch(t), '3.6'), fixture('snap/snap-3.5.db')];
  await assert.rejects(plan(...inputs), { code: 'agreement.cluster' });
});

test('reports a backup of another history that fills a hole', async (t) => {
  const start = async (value: string, count: number): Promise<SimulatedMember> => {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(200), ...writes(value.repeat(500), count));
    return member;
  };
  const database = await (await start('a', 60)).commit();
  const { page } = mapDatabase(database).records.find(({ main }) => main === 202)!;
  const damaged = fileOf(t, database.fill(0, page * 4096, (page + 1) * 4096));
  const { verdict, affected } = await plan(damaged, await backupOf(t, await start('b', 30)));
  assert.deepEqual([verdict, affected.some(({ doubt }) => doubt === 'conflict')], ['PARTIAL', true]);
});

test('does not let old copies of a WAL prove its lost end', async (t) => {
  const member = await branch(t, 'a', 10);
  const cut = await member.directory({ cuts: [20] });
  const segment = filesIn(walPath(cut)).paths.toSorted().at(-1)!;
  truncateSync(segment, readFileSync(segment).indexOf('a9'));
  rmSync(join(cut, 'member', 'snap', 'db'));
  const copies = [await member.directory({ lastIndex: 21 }), await member.directory({ lastIndex: 21 })];
  const { verdict, limits } = await plan(cut, ...copies.map(walPath));
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /is truncated/);
});

test('refuses one separate WAL for several data directories', async (t) => {
  const member = await branch(t, 'a', 1);
  const inputs = [await member.directory(), await member.directory()];
  await assert.rejects(recoverGraded(inputs, { walDir: await walOf(member) }, plainContext()), {
    code: 'usage',
  });
});

describe('a record below the compaction, beside a purged WAL', () => {
  const VALUE = 'a value that no other client writes';

  /** Returns a directory whose WAL begins with `requests`, and whose database has `edit` applied to its text. */
  async function directoryWith(t: TestContext, requests: Request[], edit: [string, string]): Promise<string> {
    const member = await branch(t, 'a', 5);
    const firstIndex = member.lastIndex + 1;
    member.apply(...requests, put('last', 'v'));
    member.apply(compact(member.revision));
    const database = Buffer.from((await member.commit()).toString('latin1').replaceAll(...edit), 'latin1');
    return await member.directory({ firstIndex, database });
  }

  const edits: Record<string, [string, string]> = {
    'a flipped bit in its value': ['no other', 'no othes'],
    'a flipped bit in its key': ['the-key', 'the-kex'],
  };
  for (const [name, edit] of Object.entries(edits)) {
    test(`is uncertain with ${name}`, async (t) => {
      await assertDoubted(/contradicts/, await directoryWith(t, [swap('the-key', VALUE, 0)], edit));
    });
  }

  test('is proven if the entry that resembles it has failed', async (t) => {
    const requests = [
      swap('the-key', VALUE.repeat(2), 0),
      swap('the-key', `${VALUE}${VALUE.slice(0, -1)}r`, 0),
    ];
    await assertProven(await directoryWith(t, requests, ['', '']));
  });

  for (const [name, request] of Object.entries({
    deleted: remove('fork1'),
    'deleted in a range': remove('fork', 'forl'),
    replaced: swap('fork1', 'new', 13),
  })) {
    test(`is damage if an entry has ${name} it`, async (t) => {
      const member = await branch(t, 'a', 5);
      const firstIndex = member.lastIndex;
      member.misapply(request);
      member.apply(put('last', 'v'));
      member.apply(compact(member.revision));
      const { findings } = await verify(await member.directory({ firstIndex }), {});
      assert.match(
        findings.map(({ message }) => message).join(),
        /"fork1" at revision 13 was deleted or replaced/,
      );
    });
  }
});

test('doubts a member with a CORRUPT alarm, although a backup, which may be its own, confirms it', async (t) => {
  const member = await branch(t, 'a', 3);
  const alarm = { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.corrupt };
  const backup = await backupOf(t, member);
  member.apply({ alarm });
  const dataDir = await member.directory();
  await assertDoubted(/alarm CORRUPT is active/, dataDir);
  await assertDoubted(/alarm CORRUPT is active/, dataDir, backup);
});

describe('doubts a changed row that only another derivation covers', () => {
  const permission = { name: 'r', perm: { key: Buffer.from('permitted') } };

  async function changed(t: TestContext, firstIndex: number): Promise<[dataDir: string, backup: string]> {
    const member = await branch(t, 'a', 3);
    member.apply({ authRoleAdd: { name: 'r' } }, put('last', 'of the backup'));
    const backup = await backupOf(t, member);
    member.misapply({ authRoleList: {} }, { authRoleGrantPermission: permission });
    member.apply(...writes('b', 3));
    return [await member.directory({ firstIndex }), backup];
  }

  test('from a backup', async (t) => {
    await assertDoubted(/with the WAL leads to other leases, users or roles/, ...(await changed(t, 5)));
  });

  test('from the first entry', async (t) => {
    await assertDoubted(/leases, users or roles|unusable/, (await changed(t, 1))[0]);
  });
});

test('takes an earlier base if a permission of the database contradicts the WAL', async (t) => {
  const member = await branch(t, 'a', 3);
  const backup = await backupOf(t, member);
  const perm = { key: Buffer.from('permitted') };
  member.apply(
    { authRoleAdd: { name: 'r' } },
    { authRoleGrantPermission: { name: 'r', perm } },
    ...writes('b', 3),
  );
  const content = (await member.commit()).toString('latin1').replaceAll('permitted', 'permittee');
  const dataDir = await member.directory({ database: Buffer.from(content, 'latin1'), firstIndex: 5 });
  const { verdict, base } = await plan(dataDir, backup);
  assert.deepEqual([verdict, base.revision], ['CONSISTENT', 14]);
});

describe('doubts a database that lacks the effect of', () => {
  const root = [
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
  ];
  const cases: Record<string, [before: Request[], lost: Request, loss: RegExp]> = {
    'a revocation': [
      [{ leaseGrant: { id: 7n, ttl: 600n } }],
      { leaseRevoke: { id: 7n } },
      /lease 7 contradicts/,
    ],
    'auth enable': [root, { authEnable: {} }, /authentication contradicts/],
  };
  for (const [name, [before, lost, loss]] of Object.entries(cases)) {
    test(`${name}, beside a purged WAL`, async (t) => {
      const member = await branch(t, 'a', 3);
      member.apply(...before);
      member.misapply(lost);
      await assertDoubted(loss, await member.directory({ firstIndex: 5 }));
    });
  }
});

test('doubts a member whose users are later than those of a backup with a higher revision', async (t) => {
  const [member, abandoned] = [await branch(t, 'a', 0), await branch(t, 'a', 9)];
  member.apply({ authRoleAdd: { name: 'new' } });
  const database = fileOf(t, await member.commit());
  await assertDoubted(/has later users or roles/, database, await backupOf(t, abandoned));
});

/** Returns the database as etcd 3.4 leaves it, whose consistent index stays at the last write of a key. */
async function asOfEtcd34(member: SimulatedMember, index: number): Promise<Buffer> {
  for (const name of ['storageVersion', 'term', 'confState']) member.backend.delete('meta', text(name));
  member.backend.put('cluster', text('clusterVersion'), text('3.4.0'));
  member.backend.put('meta', text('consistent_index'), encodeIndex(index));
  return await member.commit();
}

describe('with the data of etcd 3.4', () => {
  test('recovers a member that has lost its snap directory', async (t) => {
    const member = await branch(t, 'a', 3);
    const backup = fileOf(t, sealed(await asOfEtcd34(member, member.lastIndex)));
    const dataDir = await member.directory();
    rmSync(join(dataDir, 'member', 'snap'), { recursive: true });
    assert.equal((await plan(dataDir, backup)).verdict, 'CONSISTENT');
  });

  test('doubts the v2 store if no raft snapshot precedes the WAL', async (t) => {
    const member = await branch(t, 'a', 3);
    const backup = fileOf(t, sealed(await asOfEtcd34(member, member.lastIndex)));
    await assertDoubted(/any keys of the v2 API may be lost/, backup, await walOf(member, 5));
  });

  test('doubts a member beside a backup with a lease that no entry explains', async (t) => {
    const member = await branch(t, 'a', 3);
    const index = member.lastIndex;
    const old = await member.directory({ database: await asOfEtcd34(member, index) });
    member.apply(grant(7n));
    await assertDoubted(/has later leases/, old, fileOf(t, sealed(await asOfEtcd34(member, index))));
  });

  test('doubts a forbidden deletion while an alarm of the backup is active', async (t) => {
    const member = await branch(t, 'a', 3);
    member.apply({ authUserAdd: { name: 'root', options: { noPassword: true } } });
    member.apply({ authUserGrantRole: { user: 'root', role: 'root' } }, { authEnable: {} });
    member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace } });
    const database = await asOfEtcd34(member, member.lastIndex);
    member.append(remove('fork1'));
    await assertDoubted(/may have applied or rejected 1 request/, await member.directory({ database }));
  });
});

test('doubts a lease that has kept its TTL although it was granted again', async (t) => {
  const member = await branch(t, 'a', 3);
  member.apply({ leaseGrant: { id: 4n, ttl: 99_999n } });
  member.misapply({ leaseRevoke: { id: 4n } });
  member.misapply({ leaseGrant: { id: 4n, ttl: 5555n } });
  await assertDoubted(/another TTL than its grant/, await member.directory({ firstIndex: 5 }));
});

test('accepts a lease whose revocation and second grant an alarm has refused', async (t) => {
  const member = await branch(t, 'a', 3);
  const alarm = { memberId: 1n, alarm: ALARM_TYPE.corrupt };
  member.apply(
    { leaseGrant: { id: 4n, ttl: 99_999n } },
    { alarm: { ...alarm, action: ALARM_ACTION.activate } },
  );
  member.apply({ leaseRevoke: { id: 4n } }, { leaseGrant: { id: 4n, ttl: 5555n } });
  member.apply({ alarm: { ...alarm, action: ALARM_ACTION.deactivate } }, put('later'));
  await assertProven(await member.directory());
});

test('does not take an empty backup for an older one without evidence', async (t) => {
  const [member, recreated] = [await branch(t, 'a', 3), await SimulatedMember.start(t)];
  const { verdict, limits } = await plan(await member.directory(), await backupOf(t, recreated));
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /nothing shows that .*backup.db is older/);
});

test('needs many common writes to continue a backup with the WAL of a restored member', async (t) => {
  for (const [count, verdict] of [
    [2, 'PARTIAL'],
    [16, 'CONSISTENT'],
  ] as const) {
    const dataDir = join(scratch(t), 'restored');
    await restoreSnapshot(
      await backupOf(t, await branch(t, 'a', 0)),
      { target: { dataDir } },
      plainContext(),
    );
    const member = await SimulatedMember.open(t, 0n, readFileSync(databasePath(dataDir)));
    member.append(new Uint8Array());
    const apply = (request: Request): void => {
      const entry = member.append(request);
      member.applier.apply(entry);
      appendTo(dataDir, (writer) => {
        writer.entry(entry);
        writer.state({ term: entry.term, vote: 0n, commit: entry.index });
      });
    };
    writes('b', count).forEach(apply);
    const backup = await backupOf(t, member);
    apply(put('later'));
    assert.equal((await plan(backup, walPath(dataDir))).verdict, verdict);
  }
});

test('doubts a request that only the etcd before an upgrade has let pass', async (t) => {
  const member = await branch(t, 'a', 3);
  const alarm = { memberId: 1n, alarm: ALARM_TYPE.nospace };
  member.apply({ clusterVersionSet: { ver: '3.5.0' } });
  member.apply({ authUserAdd: { name: 'root', options: { noPassword: true } } });
  member.apply({ authUserGrantRole: { user: 'root', role: 'root' } }, { authEnable: {} });
  member.apply({ alarm: { ...alarm, action: ALARM_ACTION.activate } }, remove('fork1'));
  member.apply(
    { alarm: { ...alarm, action: ALARM_ACTION.deactivate } },
    { clusterVersionSet: { ver: '3.6.0' } },
  );
  await assertDoubted(/may have applied or rejected 1 request/, await walOf(member));
});

test('accepts a TTL that etcd has raised to its minimum', async (t) => {
  const member = await branch(t, 'a', 3);
  member.misapply({ leaseGrant: { id: 4n, ttl: 5n } }, { leaseGrant: { id: 4n, ttl: 8n } });
  await assertProven(await member.directory());
});

test('doubts a member beside the remains of a later database from the leader', async (t) => {
  const dataDir = await (await branch(t, 'a', 3)).directory();
  writeFileSync(join(dataDir, 'member', 'snap', '0000000000000038.snap.db'), '');
  await assertDoubted(/the cluster has reached entry 56/, dataDir);
});

describe('for a write with an old auth revision that only the WAL holds', () => {
  async function directory(t: TestContext, { isFlipped }: { isFlipped: boolean }): Promise<string> {
    const member = await branch(t, 'a', 3);
    const { users } = member.applier;
    member.apply({ authUserAdd: { name: 'root', options: { noPassword: true } } });
    member.apply({ authUserGrantRole: { user: 'root', role: 'root' } }, { authEnable: {} });
    const header = { id: 1n, username: 'root', authRevision: users.revision };
    const firstIndex = member.lastIndex + 1;
    member.apply({ header, ...remove('fork1') });
    if (isFlipped) member.backend.put('auth', text('authRevision'), encodeIndex(users.revision + 8));
    else member.apply({ header, authRoleAdd: { name: 'r' } });
    member.append({ header, ...put('late') });
    return await member.directory({ firstIndex });
  }

  test('doubts the refusal if no entry explains the revision of the database', async (t) => {
    await assertDoubted(/no entry confirms that revision/, await directory(t, { isFlipped: true }));
  });

  test('accepts it after a change of the roles', async (t) => {
    await assertProven(await directory(t, { isFlipped: false }));
  });
});

test('does not take the first of two joined backups for the newest state', async (t) => {
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  await assertDoubted(/continues after its SHA-256/, fileOf(t, Buffer.concat([backup, backup])));
  const { verdict } = await plan(fileOf(t, Buffer.concat([backup, Buffer.from('Snapshot saved\n')])));
  assert.equal(verdict, 'CONSISTENT with limits');
});

test('does not claim that a deletion is the last one without a WAL', async (t) => {
  const member = await branch(t, 'a', 3);
  member.apply(remove('k0'), put('later'));
  const until = { deletedKey: 'k0' };
  const { verdict, limits } = await recoverGraded([await backupOf(t, member)], { until }, plainContext());
  assert.deepEqual(
    [verdict, limits],
    [
      'CONSISTENT with limits',
      ['the point may be later, because the inputs have no WAL', 'the leases are those of revision 16'],
    ],
  );
});

test('places a later backup with a stale root page by its other pages, and names its damage', async (t) => {
  const member = await branch(t, 'a', 3);
  const earlier = await member.commit();
  member.apply(grant(1n));
  await member.commit();
  member.apply(grant(2n));
  const later = Buffer.from(sealed(await member.commit()));
  const [from, to] = [earlier, later].map((bytes) => readMetas(new MemorySource(bytes)).live);
  const { pageSize } = from!;
  earlier.copy(later, to!.root * pageSize, from!.root * pageSize, (from!.root + 1) * pageSize);
  later.writeBigUInt64LE(BigInt(to!.root), to!.root * pageSize);
  const { verdict, losses, warnings } = await plan(fileOf(t, sealed(earlier)), fileOf(t, later));
  assert.equal(verdict, 'PARTIAL');
  assert.match(losses.map(({ message }) => message).join(), /reaches entry 16/);
  assert.match(warnings.join(), /is damaged/);
});

test('does not ignore a later database that the member was still receiving', async (t) => {
  const member = await branch(t, 'a', 3);
  const dataDir = await member.directory();
  member.apply(...puts(5));
  writeFileSync(join(dataDir, 'member', 'snap', 'tmp123'), await member.commit());
  const { verdict, revision } = await plan(dataDir);
  assert.deepEqual([verdict, revision], ['CONSISTENT with limits', member.revision]);
});

test('does not count a WAL that ends before the last change of the members', async (t) => {
  const voter = await branch(t, 'a', 3);
  const addition = (id: bigint): Uint8Array =>
    confChange.encode({
      nodeId: id,
      context: encodeMember({ ...MEMBER, id, peerUrls: [`http://10.0.0.${id}:2380`] }),
    });
  voter.applier.apply(voter.append(addition(7n), ENTRY_TYPE.confChange));
  voter.apply(put('both'));
  const second = await SimulatedMember.open(t, 7n, await voter.commit());
  while (second.lastIndex < voter.lastIndex - 1) second.append(new Uint8Array());
  second.append(put('both'));
  const old = await second.directory({ firstIndex: voter.lastIndex, clusterId: MEMBER.id + 1n });
  voter.applier.apply(voter.append(addition(8n), ENTRY_TYPE.confChange));
  const { limits } = await plan(await voter.directory(), old);
  assert.deepEqual(limits, ['the other voters may have later writes']);
});

test('does not prefer an earlier result whose tail a later leader has replaced', async (t) => {
  const [deposed, current] = [await branch(t, 'a', 3), await branch(t, 'a', 3)];
  const second = { ...MEMBER, id: 7n, peerUrls: ['http://10.0.0.7:2380'] };
  const addition = confChange.encode({ nodeId: second.id, context: encodeMember(second) });
  for (const member of [deposed, current])
    member.applier.apply(member.append(addition, ENTRY_TYPE.confChange));
  const commit = deposed.lastIndex;
  for (const request of puts(5)) deposed.append(request);
  const output = join(scratch(t), 'tail.db');
  await recoverGraded([await deposed.directory({ commit })], { output, keepTail: true }, plainContext());
  current.term++;
  current.apply(put('acknowledged'));
  assert.equal((await plan(await current.directory(), output)).revision, current.revision);
});

test('doubts a member only if a copy of a database in its directory is later', async (t) => {
  const member = await branch(t, 'a', 3);
  const dataDir = await member.directory();
  writeFileSync(`${databasePath(dataDir)}.bak`, await member.commit());
  await assertProven(dataDir);
  member.apply(put('later'));
  writeFileSync(`${databasePath(dataDir)}.bak`, await member.commit());
  await assertDoubted(/db.bak reaches revision 15/, dataDir);
});

test('doubts a transaction that etcd may have applied before an upgrade', async (t) => {
  const member = await branch(t, 'a', 3);
  const success = [{ requestPut: put('maybe').put }, { requestRange: { key: text('k0'), revision: 3n } }];
  member.apply(compact(8), { txn: { success } }, { clusterVersionSet: { ver: '3.7.0' } });
  await assertDoubted(/may have applied or rejected 1 request/, await walOf(member));
});

test('says that the keys of the backup are missing if a restored member has lost its database', async (t) => {
  const dataDir = join(scratch(t), 'restored');
  await restoreSnapshot(fixture('snap/snap-3.6.db'), { target: { dataDir } }, plainContext());
  appendTo(dataDir, (writer) => {
    const data = internalRaftRequest.encode({ header: { id: 1n }, ...put('later') });
    writer.entry({ index: 2, term: 2, type: ENTRY_TYPE.normal, data });
    writer.state({ term: 2, vote: 0n, commit: 2 });
  });
  rmSync(databasePath(dataDir));
  await assertDoubted(/the keys of that backup are missing/, dataDir);
});

test('does not dismiss the database of a directory whose WAL is of another branch', async (t) => {
  const [abandoned, current] = [await branch(t, 'a', 9), await branch(t, 'a', 0)];
  current.apply(put('x', 'one'), put('y', 'two'));
  await assertDoubted(
    /db differs in 4 keys/,
    await abandoned.directory({ database: await current.commit() }),
  );
});

test('names the keys that only a database with later roles still has', async (t) => {
  const [member, abandoned] = [await branch(t, 'a', 5), await branch(t, 'a', 5)];
  member.apply({ authRoleAdd: { name: 'new' } });
  abandoned.apply(remove('fork', 'forl'), put('later'));
  const { affected } = await plan(fileOf(t, await member.commit()), await backupOf(t, abandoned));
  assert.deepEqual(
    affected.map(({ doubt, count }) => [doubt, count]),
    [['other-history', 5]],
  );
});
