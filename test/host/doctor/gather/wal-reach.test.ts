import assert from 'node:assert/strict';
import { cpSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { toDoctorResult } from '../../../../src/commands/doctor/doctor.ts';
import { readWalReach } from '../../../../src/host/doctor/gather/wal-reach.ts';
import { text } from '../../../store/database-builder.ts';
import { diagnoseRoot, diagnosisText, pod } from '../../../support/doctor-facts.ts';
import { hostTree } from '../../../support/host-trees.ts';
import { SimulatedMember, walPath } from '../../../support/simulated-member.ts';

test('shows the first entry of the WAL, and the time at which its oldest segment ended', async (t) => {
  const member = await SimulatedMember.start(t);
  for (let i = 0; i < 20; i++) member.apply({ put: { key: text('a') } });
  const root = hostTree(t, { 'etc/machine-id': 'another', ...pod() });
  const dataDir = join(root, 'var/lib/etcd');
  cpSync(await member.directory({ firstIndex: 5, cuts: [10, 15] }), dataDir, { recursive: true });
  const walDir = walPath(dataDir);
  const [oldest, second] = readdirSync(walDir).sort();
  utimesSync(join(walDir, oldest!), 60, 60);
  const diagnosis = await diagnoseRoot(root);
  assert.deepEqual(toDoctorResult(diagnosis).wal, {
    firstIndex: 5,
    appliedCount: 18,
    beganByAt: '1970-01-01T00:01:00.000Z',
  });
  assert.match(diagnosisText(diagnosis), /WAL +reaches back 18 entries, to entry 5, from before 1970-/);
  rmSync(join(walDir, second!));
  assert.deepEqual(readWalReach(walDir), { firstIndex: 15, beganByMs: undefined });
  assert.equal(readWalReach(join(root, 'absent')), undefined);
});
