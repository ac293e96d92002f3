import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { verify } from '../../../src/check/verify.ts';
import { lease } from '../../../src/format/proto/leasepb.ts';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { leaseKey } from '../../../src/store/apply/leases.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { backupOf } from '../../fuzz/simulation/files.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

test('accepts a lease whose revocation was refused for lack of a user', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(
    ...puts(3),
    { leaseGrant: { id: 3n, ttl: 900n } },
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
    { authEnable: {} },
  );
  member.misapply({ leaseRevoke: { id: 3n } });
  member.apply({ leaseGrant: { id: 3n, ttl: 1000n } });
  const { losses } = await recover([await member.directory({ firstIndex: 4 })], {}, plainContext());
  assert.deepEqual(losses, []);
});

test('reports a TTL that differs from its grant in a complete WAL', async (t) => {
  const member = await SimulatedMember.start(t);
  member.misapply({ leaseGrant: { id: 3n, ttl: 9000n } }, { leaseGrant: { id: 3n, ttl: 808n } });
  const { findings } = await verify(await member.directory());
  assert.match(findings.map(({ message }) => message).join(), /lease 0+3 has the wrong TTL/);
});

test('takes the TTL from the WAL if a backup precedes the grant', async (t) => {
  const member = await SimulatedMember.start(t);
  const [backup, output] = [join(scratch(t), 'backup.db'), join(scratch(t), 'result.db')];
  member.apply(...puts(20));
  writeFileSync(backup, backupOf(await member.commit()));
  member.misapply({ leaseGrant: { id: 3n, ttl: 9000n } }, { leaseGrant: { id: 3n, ttl: 808n } });
  await member.commit();
  member.apply(...puts(3));
  await recover([await member.directory({ firstIndex: 10 }), backup], { output }, plainContext());
  const row = new BoltView(new MemorySource(readFileSync(output))).get('lease', leaseKey(3n));
  assert.equal(lease.decode(row!).ttl, 9000);
});
