import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { withoutStaleLeaders } from '../../../src/host/doctor/learners.ts';
import { factsOf, MEMBERS, METRICS } from '../../support/doctor-facts.ts';

/** Returns which of the answering members keep their leader. The first is this one, and c is a learner. */
async function ledOf(t: TestContext, answers: Record<string, boolean>, isHealthy = false): Promise<string> {
  const members = MEMBERS.map((one) => ({ ...one, isLearner: one.name === 'c' }));
  const [own, ...peers] = Object.entries(answers).map(([name, hasLeader]) => {
    const member = members.find((one) => one.name === name)!;
    const metrics = { ...METRICS, id: member.id, hasLeader, clientUrl: member.clientUrls[0]! };
    return { url: member.peerUrls[0]!, clusterId: 7n, members, member, metrics };
  });
  const facts = withoutStaleLeaders(
    await factsOf(t, {
      data: { wal: 'used', memberId: own!.member.id, clusterId: 7n },
      own: { peer: own, metrics: own!.metrics, health: { isHealthy, alarm: undefined, reason: '' } },
      peers,
    }),
  );
  const kept = [facts.own, ...facts.peers];
  return Object.keys(answers)
    .filter((_, at) => kept[at]!.metrics!.hasLeader)
    .join('');
}

test('drops a leader that only a learner reports', async (t) => {
  assert.equal(await ledOf(t, { a: false, c: true }), '');
  assert.equal(await ledOf(t, { c: true, a: false }), '');
  assert.equal(await ledOf(t, { c: true }), '');
});

test('keeps the leader of a learner if a voter or a read confirms it', async (t) => {
  assert.equal(await ledOf(t, { a: true, c: true }), 'ac');
  assert.equal(await ledOf(t, { a: false, b: true, c: true }), 'bc');
  assert.equal(await ledOf(t, { c: true, b: true }), 'cb');
  assert.equal(await ledOf(t, { c: true }, true), 'c');
});
