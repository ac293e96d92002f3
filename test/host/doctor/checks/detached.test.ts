import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Cause } from '../../../../src/host/doctor/diagnosis.ts';
import type { HostFacts } from '../../../../src/host/doctor/facts.ts';
import { findHost } from '../../../../src/host/find.ts';
import { commandsOf, diagnoseCluster, idsOf, MACHINE, pod } from '../../../support/doctor-facts.ts';
import { hostTree } from '../../../support/host-trees.ts';

async function causeWith(t: TestContext, over: Partial<HostFacts> & { hasLeader?: boolean }): Promise<Cause> {
  const detached = [{ part: 'database', isDeleted: true, path: undefined } as const];
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    hasLeader: true,
    host: findHost({ root: hostTree(t, pod()) }),
    machine: { ...MACHINE, detached, databaseLink: '/proc/1/fd/9' },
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

test('copies the database before the stop, and waits for its update after it', async (t) => {
  assert.match(
    commandsOf(await causeWith(t, {})),
    /^cp .*\nnohup .*\netcdkit verify .*\nmv .*\nflock .*first-copy/,
  );
});
