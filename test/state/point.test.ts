/** `--until TIME` reaches its point in one history, or fails with the true reason. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { put } from '../store/apply/state-machine.ts';
import { sealed } from '../store/database-builder.ts';
import { Folder } from '../support/promises.ts';
import { NEEDS_LOCKS } from '../support/needs.ts';
import { databasePath, SimulatedMember } from '../support/simulated-member.ts';
import { compact } from '../support/workloads.ts';

const at = (day: number, time: string): string => `2020-03-0${day}T${time}Z`;

/** Writes the day, and then a lease for each time. */
function live(member: SimulatedMember, day: number, ...times: string[]): void {
  member.apply(put('day', String(day)));
  for (const time of times) {
    const lease = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', spec: { renewTime: at(day, time) } };
    member.apply(put('/registry/leases/kube-node-lease/n1', JSON.stringify(lease)));
  }
}

async function setUp(t: TestContext) {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  const backUp = async (name: string, from = member) => folder.write(name, sealed(await from.commit()));
  const copyMember = async () => cpSync(await member.directory(), folder.path('m'), { recursive: true });
  const readDay = (input: string, time: string, exitCode = 0) =>
    folder.run(`kv get ${input} day --print-value-only --until ${time}`, exitCode);
  return { folder, member, backUp, copyMember, readDay };
}

test('a time after a backup was taken fails in every command, for a file as for a folder', async (t) => {
  const { folder, member, backUp, copyMember, readDay } = await setUp(t);
  live(member, 2, '03:00:00', '03:00:10');
  await backUp('plain/monday.db');
  await backUp('named/etcd-2020-03-02T03-30-00Z.db');
  await copyMember();
  for (const input of ['plain', 'plain/monday.db', 'named', 'named/etcd-2020-03-02T03-30-00Z.db']) {
    const [last, tooLate] = input.startsWith('plain') ? ['03:00:10', '03:00:11'] : ['03:30:00', '03:30:01'];
    await readDay(input, at(2, last));
    await folder.run(`recover ${input} --until ${at(2, last)}`);
    for (const line of [`kv ls ${input}`, `recover ${input} -o out.db`, `restore ${input} --data-dir out`]) {
      const { stderr } = await folder.runKeeping(`${line} --until ${at(2, tooLate)}`, { exitCode: 1 });
      assert.match(stderr, /the backup ends earlier/, line);
    }
  }
  assert.equal((await readDay('m', at(5, '03:00:00'))).stdout, '2\n');
  await folder.run(`recover m --until ${at(5, '03:00:00')}`);
});

test('a time that two histories cover is refused, and both are named', async (t) => {
  const { folder, member, backUp, copyMember, readDay } = await setUp(t);
  const abandoned = await SimulatedMember.start(t);
  for (const each of [member, abandoned]) live(each, 2, '03:00:00');
  await backUp('b/monday.db');
  live(abandoned, 3, '03:00:00', '03:00:10');
  live(member, 4, '10:00:00', '10:00:10');
  await copyMember();
  await readDay('m --backups b', at(3, '12:00:00'));
  await backUp('b/tuesday.db', abandoned);
  for (const time of [at(3, '03:00:05'), at(3, '12:00:00')]) {
    assert.match((await readDay('m --backups b', time, 4)).stderr, /two histories.* m has.*b\/tuesday\.db/s);
    await folder.runKeeping(`restore m --backups b --until ${time} --data-dir out`, { exitCode: 4 });
  }
  assert.equal((await readDay('m --backups b', at(4, '10:00:05'))).stdout, '4\n');
  assert.equal((await readDay('b/tuesday.db', at(3, '03:00:05'))).stdout, '3\n');
});

test('a time before a wipe names the backup that holds it', async (t) => {
  const { member, backUp, copyMember, readDay } = await setUp(t);
  const wiped = await SimulatedMember.start(t);
  live(wiped, 2, '03:00:00', '03:00:10');
  await backUp('b/monday.db', wiped);
  live(member, 4, '10:00:00');
  await copyMember();
  assert.match(
    (await readDay('m --backups b', at(2, '03:00:05'), 4)).stderr,
    /pass b\/monday\.db as the input/,
  );
  const { stderr } = await readDay('m --backups b', at(1, '03:00:00'), 1);
  assert.doesNotMatch(stderr, /reaches back|another member|revision 1\b/);
});

test('a restored member cannot vouch for a time after its backup', async (t) => {
  const { folder, member, backUp, readDay } = await setUp(t);
  live(member, 2, '03:00:00', '03:00:10');
  await backUp('monday.db');
  await folder.run('restore monday.db --data-dir m --bump-revision 0');
  await readDay('m', at(2, '03:00:05'));
  assert.match((await readDay('m', at(3, '12:00:00'), 3)).stderr, /was restored after/);
  await folder.run(`recover m --until ${at(3, '12:00:00')}`, 3);
});

test('neither can a restored member that is running', NEEDS_LOCKS, async (t) => {
  const { folder, member, backUp, readDay } = await setUp(t);
  live(member, 2, '03:00:00', '03:00:10');
  await backUp('monday.db');
  await folder.run('restore monday.db --data-dir m --bump-revision 0');
  using _ = await lockExclusive(databasePath(folder.path('m')), { timeoutMs: 0 });
  await readDay('m', at(2, '03:00:05'));
  assert.match((await readDay('m', at(3, '12:00:00'), 3)).stderr, /was restored after/);
});

test('a put after the point does not dispute a record from before the WAL', async (t) => {
  const { folder, member } = await setUp(t);
  member.apply(put('counter', '10'), put('other', 'x'), put('other', 'y'));
  const firstIndex = member.lastIndex;
  member.apply(put('counter', '11'), put('other', 'z'));
  cpSync(await member.directory({ firstIndex }), folder.path('m'), { recursive: true });
  await folder.run('recover m --until 3');
});

test('data without times gives that reason, and no hint at backups', async (t) => {
  const { member, backUp, copyMember, readDay } = await setUp(t);
  live(member, 2);
  await backUp('b/night.db');
  live(member, 3);
  member.apply(compact(member.revision));
  await copyMember();
  for (const input of ['m', 'm --backups b']) {
    const { stderr } = await readDay(input, at(2, '12:00:00'), 1);
    assert.match(
      stderr.replaceAll(/\s+/g, ' '),
      /no Kubernetes object holds a time hint: pass a revision instead $/,
    );
  }
});
