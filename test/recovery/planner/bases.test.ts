/** Inputs whose histories do not continue each other: files from both sides of a restore, and offline edits. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { plainContext } from '../../../src/context.ts';
import type { RecoveryRequest } from '../../../src/recovery/recover.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { put } from '../../store/apply/state-machine.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { buildDatabase, MEMBER, metaRows, put as record, sealed } from '../../store/database-builder.ts';
import { fixture } from '../../support/fixtures.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { appendTo, copyFixture } from '../../support/member-copy.ts';
import { liveAt, readLost, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts, swap } from '../../support/workloads.ts';
import { disposableList } from '../../../src/base/closing.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { type OpenedInput, openInput } from '../../../src/input/input.ts';
import { InputFacts } from '../../../src/recovery/evidence/facts.ts';
import { listCandidates } from '../../../src/recovery/planner/bases.ts';
import { RecoveryInputs } from '../../../src/recovery/planner/inputs/inputs.ts';
import { MergedWal } from '../../../src/recovery/planner/inputs/merged-wal.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const SHA256_SIZE = 32;

function plan(inputs: string[], options: RecoveryRequest = {}): Promise<GradedReport> {
  return recoverGraded(inputs, options, plainContext());
}

/** Returns a member that has written ten common keys, and then `count` keys with its own value. */
async function forked(
  t: TestContext,
  value: string,
  count: number,
): Promise<{ dataDir: string; backup: string }> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), ...Array.from({ length: count }, (_, i) => put(`fork${i}`, value)));
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, sealed(await member.commit()));
  return { dataDir: await member.directory(), backup };
}

test('refuses histories that fork', async (t) => {
  const [one, three, five] = [await forked(t, 'a', 1), await forked(t, 'b', 3), await forked(t, 'c', 5)];
  for (const inputs of [
    [one.backup, three.backup],
    [one.dataDir, three.backup],
    [five.dataDir, three.backup],
  ])
    await assert.rejects(plan(inputs), { code: 'agreement.cluster' });
});

test('does not apply the WAL of the old cluster to a backup of the restored one', async (t) => {
  const folder = scratch(t);
  const [dataDir, output] = [join(folder, 'restored'), join(folder, 'later.db')];
  await restoreSnapshot(BACKUP, { target: { dataDir }, bump: 1000 }, plainContext());
  await plan([dataDir], { output });
  await assert.rejects(plan([copyFixture(folder, '3.6'), output]), { code: 'agreement.cluster' });
  assert.equal((await plan([dataDir, BACKUP])).revision, 1019);
});

test('applies a separate WAL to a database file', async (t) => {
  const member = await SimulatedMember.start(t);
  const database = await member.commit();
  member.apply(...puts(5));
  const dataDir = await member.directory({ database });
  assert.equal((await plan([databasePath(dataDir)], { walDir: walPath(dataDir) })).revision, 6);
});

test('refuses one path for the backup and the losses, also through a symbolic link', async (t) => {
  const folder = scratch(t);
  symlinkSync('.', join(folder, 'here'));
  const options = { output: join(folder, 'x.db'), lost: join(folder, 'here', 'x.db') };
  await assert.rejects(plan([BACKUP], options), { code: 'usage' });
});

/** Returns a backup, and the directory of a member that was restored from it and has written 30 keys. */
async function restored(t: TestContext, commitCount = 1): Promise<{ backup: string; dataDir: string }> {
  // Two restores with the same flags give the same ids.
  const [empty, first] = [join(scratch(t), 'empty.db'), join(scratch(t), 'first')];
  writeFileSync(empty, sealed(await (await SimulatedMember.start(t)).commit()));
  await restoreSnapshot(
    empty,
    { target: { dataDir: first }, bump: 0, initialClusterToken: 'same' },
    plainContext(),
  );
  const original = await SimulatedMember.open(t, 0n, readFileSync(databasePath(first)));
  for (let i = 0; i < 3; i++) original.append(new Uint8Array());
  original.apply(...Array.from({ length: 8 }, (_, i) => put(`old${i}`)));
  for (let i = 1; i < commitCount; i++) {
    await original.commit();
    original.apply(put('one more'));
  }
  const [backup, dataDir] = [join(scratch(t), 'backup.db'), join(scratch(t), 'restored')];
  writeFileSync(backup, sealed(await original.commit()));
  await restoreSnapshot(
    backup,
    { target: { dataDir }, bump: 0, initialClusterToken: 'same' },
    plainContext(),
  );
  const member = await SimulatedMember.open(t, 0n, readFileSync(databasePath(dataDir)));
  member.append(new Uint8Array());
  for (let i = 0; i < 30; i++) {
    const entry = member.append(put(`new${i}`, `value ${i} after the restore`));
    appendTo(dataDir, (writer) => {
      writer.entry(entry);
      writer.state({ term: entry.term, vote: 0n, commit: entry.index });
    });
  }
  return { backup, dataDir };
}

test('applies a restored WAL to its backup from the first entry, although it has a gap', async (t) => {
  const { backup, dataDir } = await restored(t);
  rmSync(databasePath(dataDir));
  const segment = join(walPath(dataDir), readdirSync(walPath(dataDir)).sort()[0]!);
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf('value 20 after')]! ^= 1;
  writeFileSync(segment, bytes);
  assert.equal((await plan([dataDir, backup])).base.index, 0);
});

// After one commit, the older meta page fits the WAL. After two, the records are salvaged.
for (const commitCount of [1, 2])
  test(`keeps or names the keys of an old database beside a restored WAL (commits: ${commitCount})`, async (t) => {
    const { backup, dataDir } = await restored(t, commitCount);
    writeFileSync(databasePath(dataDir), readFileSync(backup).subarray(0, -SHA256_SIZE));
    const lost = join(scratch(t), 'lost.jsonl');
    const output = join(scratch(t), 'result.db');
    assert.equal((await plan([dataDir], { output, lost })).verdict, 'PARTIAL');
    const kept = liveAt(versionsIn(readFileSync(output)));
    const dropped = [...liveAt(versionsIn(readFileSync(backup))).keys()].filter((key) => !kept.has(key));
    const named = new Set(readLost(lost).map(({ key }) => key));
    assert.equal(dropped.length, commitCount === 1 ? 8 : 0);
    assert.deepEqual(
      dropped.filter((key) => !named.has(key)),
      [],
    );
  });

/** Restores a backup of 40 keys, and logs the requests. Returns the values that the WAL and the backup give. */
async function valuesAfterRestore(
  t: TestContext,
  bump: number,
  requests: Request[],
): Promise<Map<string, unknown>> {
  const [first, dataDir] = [join(scratch(t), 'first'), join(scratch(t), 'second')];
  const [backup, output] = [join(scratch(t), 'backup.db'), join(scratch(t), 'result.db')];
  writeFileSync(backup, sealed(await (await SimulatedMember.start(t)).commit()));
  await restoreSnapshot(
    backup,
    { target: { dataDir: first }, bump: 0, initialClusterToken: 'same' },
    plainContext(),
  );
  const original = await SimulatedMember.open(t, 0n, readFileSync(databasePath(first)));
  original.apply(...puts(40));
  writeFileSync(backup, sealed(await original.commit()));
  await restoreSnapshot(backup, { target: { dataDir }, bump, initialClusterToken: 'same' }, plainContext());
  appendTo(dataDir, (writer) => {
    for (const [i, request] of requests.entries())
      writer.entry({ ...original.append(request), index: i + 2 });
    writer.state({ term: original.term, vote: 0n, commit: requests.length + 1 });
  });
  await plan([walPath(dataDir), backup], { output });
  return new Map(Array.from(liveAt(versionsIn(readFileSync(output))), ([key, { value }]) => [key, value]));
}

test('applies the conditional updates of a member that was restored with a bump', async (t) => {
  const values = await valuesAfterRestore(t, 1000, [swap('k0', 'first', 2), swap('k0', 'second', 1042)]);
  assert.deepEqual([values.size, values.get('k0')], [40, 'second']);
});

test('applies a restored WAL although it repeats two short values of its backup', async (t) => {
  const values = await valuesAfterRestore(t, 0, [...['a', 'b', 'c', 'd'].map((key) => put(key)), ...puts(2)]);
  assert.equal(values.size, 44);
});

test('applies a restored WAL that begins with the same writes as its backup', async (t) => {
  assert.equal((await valuesAfterRestore(t, 0, [...puts(20), put('a'), put('b')])).size, 42);
});

test('keeps a database from the leader whose next commit has not finished', async (t) => {
  const member = await SimulatedMember.start(t);
  const dataDir = await member.directory();
  member.apply(...puts(5));
  await member.commit();
  member.apply({ authUserList: {} });
  await member.sendSnapshot(dataDir);
  const received = await member.commit();
  const entry = member.append(new Uint8Array());
  member.applier.apply(entry);
  appendTo(dataDir, (writer) =>
    writer.entry(entry).state({ term: entry.term, vote: 0n, commit: entry.index }),
  );
  const unfinished = await member.commit();
  received.copy(unfinished, 0, 0, 2 * readMetas(new MemorySource(received)).pageSize);
  writeFileSync(databasePath(dataDir), unfinished);
  const { base, verdict } = await recoverGraded([dataDir], {}, plainContext());
  assert.deepEqual([base.kind, verdict], ['database', 'CONSISTENT']);
});

test('keeps the newest database of a member as the base beside its own result', async (t) => {
  const member = await SimulatedMember.start(t);
  const database = await member.commit();
  member.apply(...puts(5));
  const copy = await member.directory();
  member.apply(put('later'));
  const inputs = [await member.directory({ database }), copy];
  const output = join(scratch(t), 'result.db');
  await plan(inputs, { output });
  assert.equal((await plan([...inputs, output])).base.path, databasePath(copy));
});

test('does not take a rollback of the backup before a restore for a later state', async (t) => {
  const { backup } = await restored(t);
  const [dataDir, output] = [join(scratch(t), 'restored'), join(scratch(t), 'rollback.db')];
  await restoreSnapshot(
    backup,
    { target: { dataDir }, bump: 1000, initialClusterToken: 'same' },
    plainContext(),
  );
  await plan([backup], { until: { revision: 3 }, output });
  assert.deepEqual((await plan([dataDir, backup, output])).losses, []);
});

test('prefers a later backup of etcd 3.4 to the tail of a deposed leader', async (t) => {
  const member = await SimulatedMember.start(t, MEMBER, '3.4.0');
  const backup = join(scratch(t), 'backup.db');
  const peer = { ...MEMBER, id: MEMBER.id + 5n, name: 'peer', peerUrls: ['http://peer:2380'] };
  const addition = confChange.encode({ nodeId: peer.id, context: encodeMember(peer) });
  member.applier.apply(member.append(addition, ENTRY_TYPE.confChange));
  member.apply(...puts(10));
  const [database, commit] = [await member.commit(), member.lastIndex];
  member.misapply(put('abandoned'), { authRoleAdd: { name: 'later' } });
  writeFileSync(backup, sealed(await member.commit()));
  member.append(put('abandoned too'));
  for (const keepTail of [false, true]) {
    const { base, replay } = await plan([await member.directory({ database, commit }), backup], {
      keepTail,
    });
    assert.deepEqual([base.path, replay], [backup, undefined]);
  }
});

test('names the version for a restore if the WAL has downgraded the cluster', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3));
  const database = await member.commit();
  member.append({ downgradeInfoSet: { enabled: true, ver: '3.5.0' } });
  member.append({ clusterVersionSet: { ver: '3.5.0' } });
  const { downgradedVersion, warnings } = await plan([await member.directory({ database })]);
  assert.match(warnings.join(), /restore needs --target-version 3.5/);
  assert.equal(downgradedVersion, '3.5');
});

/** Returns the consistent indexes of the candidates, in the order in which they are tried. */
async function candidateIndexes(paths: string[]): Promise<number[]> {
  const pacer = new Pacer();
  using facts = new InputFacts(pacer);
  using inputs = disposableList<OpenedInput>();
  for (const path of paths) inputs.push(await openInput(path, {}, plainContext()));
  const { databases, wals } = await RecoveryInputs.read(inputs, facts);
  const candidates = await listCandidates({
    databases,
    wals,
    wal: new MergedWal(wals, []),
    version: '3.6',
    pacer,
  });
  return candidates.map(({ point }) => point.index);
}

test("tries the newest state first, but a member's own database if its WAL leads as far", async (t) => {
  const member = await SimulatedMember.start(t);
  const folder = scratch(t);
  const stateAt = (index: number, revision: number): Uint8Array => {
    const records = Array.from({ length: revision - 1 }, (_, i) =>
      record(i + 2, `k${i}`, { value: `v${i}` }),
    );
    return buildDatabase({ records, buckets: { meta: metaRows({ consistent_index: encodeIndex(index) }) } });
  };
  const backupAt = (index: number, revision: number): string => {
    const path = join(folder, `${index}.db`);
    writeFileSync(path, sealed(stateAt(index, revision)));
    return path;
  };
  member.apply(...puts(3), { authUserList: {} });
  const backups = [backupAt(4, 3), backupAt(5, 4), backupAt(6, 4)];
  assert.deepEqual(await candidateIndexes([...backups, backupAt(9, 2)]), [6, 5, 4, 9]);
  for (const [wal, expected] of [
    [{}, [3, 6, 5, 4, 0]],
    [{ firstIndex: 4 }, [3, 6, 5, 4]],
    [{ firstIndex: 5 }, [6, 5, 4, 3]],
    [{ lastIndex: 5 }, [6, 5, 4, 3, 0]],
  ] as const)
    assert.deepEqual(
      await candidateIndexes([await member.directory({ database: stateAt(3, 2), ...wal }), ...backups]),
      expected,
    );
});
