import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Cause } from '../../../../src/host/doctor/diagnosis.ts';
import type { HostFacts } from '../../../../src/host/doctor/facts.ts';
import { commandsOf, diagnoseCluster, idsOf, MACHINE } from '../../../support/doctor-facts.ts';

async function causeWith(t: TestContext, over: Partial<HostFacts> & { hasLeader?: boolean }): Promise<Cause> {
  const detached = [{ part: 'database', link: '/proc/1/fd/9', isDeleted: true, path: undefined } as const];
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    hasLeader: true,
    machine: { ...MACHINE, detached },
    data: { wal: 'absent' },
    ...over,
  });
  assert.deepEqual(idsOf(causes), ['data-detached']);
  return causes[0]!;
}

const textOf = ({ steps }: Cause): string => steps.map(({ text }) => text).join('\n');

test('warns against the backup only if the member may be behind', async (t) => {
  assert.doesNotMatch(textOf(await causeWith(t, {})), /Do not restore/);
  assert.match(textOf(await causeWith(t, { hasLeader: false, peers: [] })), /Do not restore.*no read/);
});

test('advises no restore over a database with a higher revision', async (t) => {
  const cause = await causeWith(t, { data: { wal: 'used', revision: 30 } });
  assert.match(cause.proof.join('\n'), /etcd is at revision 5\n.* is at revision 30\nb is at revision 5/);
  assert.match(textOf(cause), /Do not restore.*higher revision/);
});

test('stops etcd only under a condition if other keys are in its place', async (t) => {
  assert.match(commandsOf(await causeWith(t, {})), /^mv /m);
  assert.doesNotMatch(commandsOf(await causeWith(t, { data: { wal: 'used', revision: 3 } })), /^mv /m);
});
