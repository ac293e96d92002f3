/** Inputs that the result of a recovery cannot include: edited backups, v2 keys and later revisions. */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { lockExclusive } from '../../../../src/base/fs/lock.ts';
import { verify } from '../../../../src/check/verify.ts';
import { v2Request } from '../../../../src/format/proto/v2pb.ts';
import { plainContext } from '../../../../src/context.ts';
import { editDatabase } from '../../../../src/commands/edit/edit.ts';
import type { EditChanges } from '../../../../src/commands/edit/changes.ts';
import type { RecoverReport } from '../../../../src/recovery/recover-summary.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import { saveSnapshot } from '../../../../src/commands/save/stopped-member.ts';
import { filesIn } from '../../../check/directories.ts';
import { put } from '../../../store/apply/state-machine.ts';
import { buildDatabase, MEMBER, metaRows, put as record, sealed } from '../../../store/database-builder.ts';
import { NEEDS_LOCKS } from '../../../support/needs.ts';
import { scratch } from '../../../support/scratch.ts';
import { databasePath, SimulatedMember, UNSYNCED_DISK, walPath } from '../../../support/simulated-member.ts';
import { compact } from '../../../support/workloads.ts';
import { disposableList } from '../../../../src/base/closing.ts';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import { type OpenedInput, openInput } from '../../../../src/input/input.ts';
import { InputFacts } from '../../../../src/recovery/evidence/facts.ts';
import { RecoveryInputs } from '../../../../src/recovery/planner/inputs/inputs.ts';
import { encodeOrigin, ORIGIN_KEY, type OriginFacts } from '../../../../src/store/schema/origin.ts';
import { encodeIndex } from '../../../../src/store/schema/rows.ts';

const context = plainContext({ disk: UNSYNCED_DISK });
const plan = (...inputs: string[]): Promise<RecoverReport> => recover(inputs, {}, context);

/** One edit adds a revision, and the other leaves no trace in the keys. */
const EDITS: Record<string, EditChanges> = {
  deletion: { deleteKeys: [Buffer.from('a')] },
  disarm: { disarm: true },
};

/** Returns a member at revision 6, its backup at revision 3, and an edit of that backup. */
async function history(
  t: TestContext,
  changes: EditChanges,
): Promise<{ member: SimulatedMember; saved: string; edited: string }> {
  const member = await SimulatedMember.start(t);
  const folder = scratch(t);
  const [saved, edited] = [join(folder, 'saved.db'), join(folder, 'edited.db')];
  member.apply(put('a', '1'), put('b', '1'));
  writeFileSync(saved, sealed(await member.commit()));
  await editDatabase(saved, { changes, output: edited }, context);
  member.apply(put('c', '1'), put('d', '1'), put('e', '1'));
  return { member, saved, edited };
}

for (const [name, changes] of Object.entries(EDITS)) {
  test(`applies the old WAL to the backup from before a ${name}, and reports the edited one`, async (t) => {
    const { member, saved, edited } = await history(t, changes);
    const dataDir = await member.directory({ firstIndex: 4 });
    rmSync(databasePath(dataDir));
    const { base, revision, losses } = await plan(dataDir, saved, edited);
    assert.deepEqual([base.path, revision], [saved, 6]);
    assert.match(losses.map(({ message }) => message).join('\n'), /^\S+edited.db is not used/);
    assert.equal((await plan(saved, edited)).base.path, saved);
  });

  test(`never applies the old WAL after a ${name}, even without meta pages`, async (t) => {
    const { member, edited } = await history(t, changes);
    const wal = walPath(await member.directory({ firstIndex: 4 }));
    const refusal = { code: 'recover.nothing', message: /edited.db is not used/ };
    await assert.rejects(plan(wal, edited), refusal);
    writeFileSync(edited, readFileSync(edited).fill(0, 0, 8192));
    await assert.rejects(plan(wal, edited), refusal);
  });

  test(`rejects a member whose database was replaced with the result of a ${name}`, async (t) => {
    const { member, edited } = await history(t, changes);
    const dataDir = await member.directory({ firstIndex: 4, database: readFileSync(edited) });
    assert.ok((await verify(dataDir)).findings.some(({ code }) => code === 'agreement.origin'));
    await assert.rejects(plan(dataDir), { code: 'recover.nothing' });
    const output = join(scratch(t), 'out.db');
    await assert.rejects(saveSnapshot({ dataDir, output }, context), { code: 'recover.nothing' });
  });
}

test('accepts an edited backup alone, with its copy, and with a member restored from it', async (t) => {
  const { edited } = await history(t, EDITS['deletion']!);
  const [copy, dataDir] = [`${edited}.copy`, `${edited}.etcd`];
  copyFileSync(edited, copy);
  await restoreSnapshot(edited, { target: { dataDir }, bump: 100 }, context);
  for (const inputs of [[edited], [edited, copy], [edited, dataDir]]) {
    const { revision, losses } = await plan(...inputs);
    assert.deepEqual([revision, losses], [inputs.includes(dataDir) ? 104 : 4, []]);
  }
});

test('refuses two edits of one backup', async (t) => {
  const { saved, edited } = await history(t, EDITS['disarm']!);
  const output = `${edited}.2`;
  await editDatabase(saved, { changes: { disableAuth: true }, output }, context);
  await assert.rejects(plan(edited, output), { code: 'agreement.cluster' });
});

test('reports the v2 keys of a member as a loss', async (t) => {
  const member = await SimulatedMember.start(t);
  member.append(v2Request.encode({ id: 1n, method: 'PUT', path: '/1/leader', val: 'x' }, { zeros: 'write' }));
  assert.match((await plan(await member.directory())).losses[0]!.message, /v2 API \(PUT \/1\/leader\)/);
});

test('reports the v2 keys of a WAL without its directory', async (t) => {
  const member = await SimulatedMember.start(t);
  member.append(v2Request.encode({ id: 1n, method: 'PUT', path: '/1/leader', val: 'x' }, { zeros: 'write' }));
  assert.match((await plan(walPath(await member.directory()))).losses[0]!.message, /v2 API/);
});

test('does not take a health check for v2 keys', async (t) => {
  const member = await SimulatedMember.start(t);
  member.append(v2Request.encode({ id: 1n, method: 'QGET' }, { zeros: 'write' }));
  assert.deepEqual((await plan(await member.directory())).losses, []);
});

test('names the inputs whose revisions a restore of the result must exceed', async (t) => {
  const { member, saved } = await history(t, EDITS['disarm']!);
  const dataDir = await member.directory();
  assert.deepEqual((await plan(dataDir, saved)).laterPaths, [dataDir]);
  assert.deepEqual((await recover([saved], { until: { revision: 2 } }, context)).laterPaths, [saved]);
});

test('never applies the WAL to the result of going back, and keeps the changes of an edit in its record', async (t) => {
  const { member, saved, edited } = await history(t, EDITS['deletion']!);
  const wal = walPath(await member.directory({ firstIndex: 4 }));
  for (const input of [saved, edited]) {
    const output = `${input}.until`;
    await recover([input], { until: { revision: 2 }, output }, context);
    assert.equal((await verify(output)).origin?.changes.length, input === edited ? 2 : 1);
    if (input === edited)
      await assert.rejects(plan(wal, output), { code: 'recover.nothing', message: /is not used/ });
    else {
      const { verdict, revision } = await plan(wal, output);
      assert.deepEqual([verdict, revision], ['PARTIAL', 2]);
    }
  }
});

test('does not choose between the backups of two clusters without a loss', async (t) => {
  const paths = [];
  for (const [id, count] of [
    [1n, 9],
    [2n, 1],
  ] as const) {
    const member = await SimulatedMember.start(t, { ...MEMBER, id });
    member.apply(put('a', '1'), ...Array.from({ length: count }, () => put('b', `${id}`)));
    if (count > 1) member.apply(compact(member.revision));
    paths.push(join(scratch(t), 'backup.db'));
    writeFileSync(paths.at(-1)!, sealed(await member.commit()));
  }
  assert.equal((await plan(...paths)).verdict, 'PARTIAL');
});

test('refuses the WAL of a running member without its database', NEEDS_LOCKS, async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  rmSync(databasePath(dataDir));
  const [segment] = filesIn(walPath(dataDir)).paths;
  using _lock = await lockExclusive(segment!, { timeoutMs: 0 });
  for (const path of [dataDir, walPath(dataDir), segment!])
    await assert.rejects(plan(path), { code: 'lock.held' });
});

type Derived = [revision: number, index: number, origin: OriginFacts];

/** Returns the positions of the derived backups that are not set aside. */
async function listUsed(t: TestContext, backups: Derived[]): Promise<number[]> {
  const folder = scratch(t);
  using facts = new InputFacts(new Pacer());
  using inputs = disposableList<OpenedInput>();
  for (const [i, [revision, consistentIndex, origin]] of backups.entries()) {
    const stored = encodeOrigin(origin, { consistentIndex, revision, members: [MEMBER] });
    const meta = metaRows({ consistent_index: encodeIndex(consistentIndex), [ORIGIN_KEY]: stored });
    const path = join(folder, `${i}.db`);
    writeFileSync(path, sealed(buildDatabase({ records: [record(revision, 'k')], buckets: { meta } })));
    inputs.push(await openInput(path, {}, context));
  }
  const { databases } = await RecoveryInputs.read(inputs, facts);
  return databases.map(({ name }) => inputs.findIndex((input) => input.name === name));
}

test('prefers an exact edit to any other derived backup, and otherwise the furthest one', async (t) => {
  const partial = { command: 'recover', changes: ['lost'], isLossy: true };
  const edit = { command: 'edit', changes: ['one'] };
  const rows: Array<[worse: Derived, better: Derived]> = [
    [
      [5, 30, partial],
      [6, 20, partial],
    ],
    [
      [5, 20, partial],
      [5, 21, partial],
    ],
    [
      [9, 30, partial],
      [5, 20, edit],
    ],
    [
      [9, 30, partial],
      [5, 20, { ...edit, isLossy: true }],
    ],
    [
      [9, 30, { ...edit, isLossy: true }],
      [5, 20, edit],
    ],
    [
      [4, 20, { ...edit, changes: ['one', 'stopped'] }],
      [5, 20, edit],
    ],
  ];
  for (const [worse, better] of rows) {
    assert.deepEqual(await listUsed(t, [worse, better]), [1]);
    assert.deepEqual(await listUsed(t, [better, worse]), [0]);
  }
  for (const other of [
    [5, 20, { ...edit, changes: ['one', 'two'] }],
    [4, 20, edit],
  ] satisfies Derived[])
    await assert.rejects(listUsed(t, [[5, 20, edit], other]), { code: 'agreement.cluster' });
});

test('refuses the WALs of two clusters, and two logs of one cluster', async (t) => {
  const [one, other] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  one.apply(put('a', '1'));
  other.apply(put('a', '2'));
  const own = walPath(await one.directory());
  for (const dataDir of [await one.directory({ clusterId: 5n }), await other.directory()])
    await assert.rejects(plan(own, walPath(dataDir)), { code: 'agreement.cluster' });
});
