import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guardQuorum, restartSteps, startSteps } from '../../../src/host/doctor/remedies.ts';
import { findHost } from '../../../src/host/find.ts';
import { dataWith, factsOf, MEMBERS, METRICS, pod } from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';

test('restarts a member only under a condition if no peer has answered', async (t) => {
  const isConditionalWith = async (members: typeof MEMBERS): Promise<boolean> => {
    const own = { peer: { url: 'http://a:2380', clusterId: 7n, members }, metrics: METRICS };
    const facts = await factsOf(t, { own, data: { wal: 'used', memberId: 1n, clusterId: 7n } });
    return guardQuorum(facts, restartSteps(facts)).every(({ commands }) => commands.length === 0);
  };
  assert.equal(await isConditionalWith(MEMBERS), true);
  assert.equal(await isConditionalWith(MEMBERS.slice(0, 1)), false);
});

test('stops a running etcd although a later remedy starts it', async (t) => {
  const facts = await factsOf(t, { isStartDeferred: true });
  const [stop, check] = restartSteps(facts);
  assert.deepEqual(stop!.commands, facts.host.service!.stop);
  assert.match(check!.commands[0]!, /^etcdkit doctor/);
});

test('starts a member only under a condition if a failed bootstrap has written its WAL', async (t) => {
  const startsWith = async (wal: 'unused' | 'used'): Promise<boolean> => {
    const facts = await factsOf(t, { isRunning: false, data: { wal, isBootstrapped: true } });
    return startSteps(facts).some(({ commands }) => commands.length > 0);
  };
  assert.deepEqual([await startsWith('unused'), await startsWith('used')], [false, true]);
});

test('moves the manifest of a single member only together with its start', async (t) => {
  const host = findHost({ root: hostTree(t, pod('--listen-peer-urls=http://10.0.0.1:2380')) });
  const facts = await factsOf(t, { host, isRunning: false, data: dataWith(MEMBERS.slice(0, 1)) });
  assert.deepEqual(
    restartSteps(facts).map(({ commands, conditionalCommands }) => [commands, conditionalCommands]),
    [[[], [...host.service!.stop, ...host.service!.start]]],
  );
});
