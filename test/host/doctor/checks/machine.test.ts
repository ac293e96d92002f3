import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../../../src/host/doctor/diagnosis.ts';
import type { Peer } from '../../../../src/host/doctor/peers.ts';
import { diagnoseCluster, factsOf, idsOf, MACHINE, METRICS } from '../../../support/doctor-facts.ts';

const FAST = { part: 'WAL', count: 10, slowCount: 0, totalMs: 0 } as const;

test('warns of syncs whose mean is as long as a heartbeat', async (t) => {
  const warnsOf = async (totalMs: number): Promise<boolean> => {
    const facts = await factsOf(t, { own: { metrics: { ...METRICS, syncs: [{ ...FAST, totalMs }] } } });
    return idsOf(diagnose(facts).warnings).includes('slow-disk');
  };
  assert.deepEqual([await warnsOf(900), await warnsOf(1000)], [false, true]);
});

test('blames a few slow syncs for a failed read only if one has ended during the read', async (t) => {
  const metrics = { ...METRICS, syncs: [{ ...FAST, count: 600, slowCount: 3 }] };
  const causesWith = async (hasNewSlowSync: boolean): Promise<string[]> =>
    idsOf(diagnose(await factsOf(t, { own: { metrics, hasNewSlowSync } })).causes);
  assert.deepEqual([await causesWith(false), await causesWith(true)], [[], ['slow-disk']]);
});

test('names a slow database beside a fast WAL', async (t) => {
  const syncs = [FAST, { ...FAST, part: 'database', slowCount: 3 } as const];
  const { causes } = diagnose(await factsOf(t, { own: { metrics: { ...METRICS, syncs } } }));
  assert.deepEqual(idsOf(causes), ['slow-disk']);
  assert.match(causes[0]!.proof[0]!, /^3 of 10 syncs of the database/);
});

test('blames the disks of other members for a failed read only if the quorum needs them', async (t) => {
  const syncs = [{ ...FAST, slowCount: 3 }];
  const causesWith = async (...names: string[]): Promise<string[]> => {
    const answer = (peer: Peer): Peer =>
      names.includes(peer.member!.name) ? { ...peer, metrics: { ...peer.metrics!, syncs } } : peer;
    return idsOf((await diagnoseCluster(t, answer, { hasLeader: false })).causes);
  };
  assert.deepEqual([await causesWith('b'), await causesWith('b', 'c')], [[], ['slow-disk']]);
});

test('names a suspended process', async (t) => {
  const facts = { hasLeader: false, own: {}, machine: { ...MACHINE, isSuspended: true } };
  assert.deepEqual(idsOf((await diagnoseCluster(t, (peer) => peer, facts)).causes), ['suspended']);
});
