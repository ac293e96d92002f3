import assert from 'node:assert/strict';
import { test } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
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
