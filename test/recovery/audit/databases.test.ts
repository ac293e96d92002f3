/** A member and a backup at the same entry, which differ. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

const role = (name: string): Request => ({ authRoleAdd: { name } });

/** Returns a member that has applied `request` between common writes. */
async function branch(t: TestContext, request: Request): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), role('first'), grant(7n), request, put('common'), put('last'));
  return member;
}

function planWith(t: TestContext, dataDir: string, database: Uint8Array): Promise<GradedReport> {
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, sealed(database));
  return recoverGraded([dataDir, backup], {}, plainContext());
}

const BRANCHES: Record<string, [ofMember: Request, ofBackup: Request]> = {
  'added another role': [role('a'), role('other')],
  'deleted a role': [role('a'), { authRoleDelete: { role: 'first' } }],
  'revoked a lease': [grant(8n), { leaseRevoke: { id: 7n } }],
  'granted another lease': [grant(8n), grant(9n)],
  'written another value': [put('k1', 'abandoned'), put('k1', 'confirmed')],
  'deleted another key': [remove('k1'), remove('k2')],
};

for (const [name, [ofMember, ofBackup]] of Object.entries(BRANCHES)) {
  test(`does not let the WAL refute the backup of a branch that has ${name}`, async (t) => {
    const [member, other] = [await branch(t, ofMember), await branch(t, ofBackup)];
    const { verdict } = await planWith(t, await member.directory(), await other.commit());
    assert.equal(verdict, 'PARTIAL');
  });

  test(`does not take the backup of a branch that has ${name} for an earlier state`, async (t) => {
    const [member, other] = [await branch(t, ofMember), await branch(t, ofBackup)];
    member.apply(role('b'), role('c'), ...puts(10));
    member.apply(compact(member.revision));
    const { verdict } = await planWith(t, await member.directory(), await other.commit());
    assert.equal(verdict, 'PARTIAL');
  });
}

test('lets the WAL refute a backup with one flipped bit, and says so', async (t) => {
  const [member, flipped] = [await branch(t, put('k1', 'right')), await branch(t, put('k1', 'righu'))];
  const { verdict, warnings } = await planWith(t, await member.directory(), await flipped.commit());
  assert.equal(verdict, 'CONSISTENT');
  assert.match(warnings.join(), /backup.db .*: the value of key "k1"/);
});

test('takes the roles from a backup of the same entry if the WAL cannot decide', async (t) => {
  const [member, flipped] = [await branch(t, role('right')), await branch(t, role('righu'))];
  const dataDir = await member.directory({
    database: await flipped.commit(),
    firstIndex: member.lastIndex - 1,
  });
  const { verdict, base } = await planWith(t, dataDir, await member.commit());
  assert.deepEqual([verdict, base.kind], ['PARTIAL', 'backup']);
});
