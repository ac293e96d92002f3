import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/context.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { backupOf } from '../../fuzz/simulation/files.ts';
import { put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, swap } from '../../support/workloads.ts';

/** The revision of key `pod` in the database, which ends at revision 5. The WAL begins after that write. */
const WRITTEN = encodeRevision(2, 0);

const DAMAGES = {
  none() {},
  'a flipped key'({ backend }: SimulatedMember) {
    const record = keyValue.decode(backend.get('key', WRITTEN)!);
    backend.put('key', WRITTEN, keyValue.encode({ ...record, key: text('xod') }));
  },
  'a lost record': ({ backend }: SimulatedMember) => backend.delete('key', WRITTEN),
};

async function verdictOf(t: TestContext, damage: keyof typeof DAMAGES, later: Request[]): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(put('pod'), put('node'));
  const firstIndex = member.lastIndex + 1;
  member.apply(put('a'), put('b'), compact(5));
  DAMAGES[damage](member);
  await member.commit();
  member.apply({ authUserList: {} });
  const database = await member.commit();
  for (const request of later) member.append(request);
  return (await recoverGraded([await member.directory({ database, firstIndex })], {}, plainContext()))
    .verdict;
}

const UPDATES = [swap('pod', 'v', 2), swap('node', 'v', 3), swap('pod', 'v', 6), swap('node', 'v', 7)];

const CASES: Record<string, [damage: keyof typeof DAMAGES, later: Request[], verdict: string]> = {
  'updates that pass': ['none', UPDATES, 'CONSISTENT'],
  'a client that has missed a write': ['none', [put('pod'), swap('pod', 'v', 2)], 'CONSISTENT'],
  'a revision that no entry can have made': [
    'none',
    [swap('pod', 'v', 98), swap('pod', 'v', 99)],
    'CONSISTENT',
  ],
  'one made-up revision': ['none', [swap('pod', 'v', 4), swap('pod', 'v', 4)], 'CONSISTENT with limits'],
  'a made-up revision before an update that passes': [
    'none',
    [swap('pod', 'v', 4), put('node'), swap('node', 'v', 6)],
    'CONSISTENT',
  ],
  'one update of the damaged key': ['a flipped key', UPDATES.slice(0, 1), 'PARTIAL'],
  'updates whose revisions are shifted': ['a lost record', UPDATES, 'PARTIAL'],
};

for (const [name, [damage, later, verdict]] of Object.entries(CASES)) {
  test(`is ${verdict} after ${name}`, async (t) => {
    assert.equal(await verdictOf(t, damage, later), verdict);
  });
}

test('doubts a WAL that etcd has begun on an old database', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('key'));
  for (let revision = 500; revision < 510; revision++) member.apply(swap('key', 'value', revision));
  const { losses } = await recoverGraded([walPath(await member.directory())], {}, plainContext());
  assert.match(losses[0]!.message, /probably began on a database with keys/);
});

/** Returns the verdicts for the WAL alone and with a backup, if it has lost `lost` at a restart and `later` follow. */
async function verdictsAfterRestart(t: TestContext, lost: Request[], later: Request[]): Promise<string[]> {
  const member = await SimulatedMember.start(t);
  member.apply(put('old'), put('other'));
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, backupOf(await member.commit()));
  member.apply(swap('other', 'v', 3));
  member.term++;
  for (const request of lost) member.misapply({ authUserList: {} }, request);
  member.apply(...later);
  const dataDir = await member.directory();
  rmSync(databasePath(dataDir));
  const reports = [[dataDir], [dataDir, backup]].map((inputs) => recoverGraded(inputs, {}, plainContext()));
  return (await Promise.all(reports)).map(({ verdict }) => verdict);
}

const LOST = [put('x'), put('y')];

const RESTARTS: Record<string, [lost: Request[], later: Request[], verdict: string]> = {
  'updates that pass': [[], [put('a'), put('b'), swap('a', 'v', 5), swap('b', 'v', 6)], 'CONSISTENT'],
  'made-up revisions and an update that passes': [
    [],
    [put('a'), put('b'), swap('a', 'v', 6), swap('b', 'v', 5), swap('a', 'v', 5)],
    'CONSISTENT',
  ],
  'updates of lost keys': [LOST, [swap('x', 'v', 5), swap('y', 'v', 6)], 'PARTIAL'],
  'shifted updates, and one of an old key that passes': [
    LOST,
    [put('a'), put('b'), swap('a', 'v', 7), swap('b', 'v', 8), swap('old', 'v', 2)],
    'PARTIAL',
  ],
  'one shifted update': [LOST, [put('a'), swap('a', 'v', 7)], 'CONSISTENT with limits'],
};

for (const [name, [lost, later, verdict]] of Object.entries(RESTARTS)) {
  test(`is ${verdict} without a database, after a restart and ${name}`, async (t) => {
    assert.deepEqual(await verdictsAfterRestart(t, lost, later), [verdict, verdict]);
  });
}
