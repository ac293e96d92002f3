import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Peer } from '../../../src/host/doctor/peers.ts';
import { diagnoseCluster, idsOf, MACHINE, MEMBERS, METRICS } from '../../support/doctor-facts.ts';

const ALONE = { url: 'http://a:2380', clusterId: 8n, members: [{ ...MEMBERS[0]!, id: 9n }] };
const SILENT = { kind: 'silent', reason: 'connection refused', isAboutCertificate: false } as const;

for (const [state, id, { isBootstrapped = false, hasLeader = false, revision = 5, stopped = 'b' }] of [
  ['cannot elect a leader', 'old-cluster', {}],
  ['has a leader', 'other-cluster', { hasLeader: true }],
  ['has a quorum', 'other-cluster', { stopped: '' }],
  ['has later data', 'other-cluster', { revision: 6 }],
  ['has lost it to a wipe', 'other-cluster', { isBootstrapped: true }],
] as const)
  test(`reports ${id} for a single member whose former cluster ${state}`, async (t) => {
    const answer = (peer: Peer): Peer =>
      peer.member!.name === stopped
        ? { url: peer.url, failure: SILENT }
        : { ...peer, metrics: { ...peer.metrics!, hasLeader, revision } };
    const { causes, warnings } = await diagnoseCluster(t, answer, {
      hasLeader: true,
      data: { wal: 'used', memberId: 9n, clusterId: 8n, isBootstrapped },
      own: {
        peer: ALONE,
        metrics: { ...METRICS, id: 9n },
        health: { isHealthy: true, alarm: undefined, reason: '' },
      },
    });
    assert.equal(idsOf([...causes, ...warnings])[0], id);
  });

test('advises no restore on a wiped member while another cluster runs on one of its hosts', async (t) => {
  const answer = (peer: Peer): Peer =>
    peer.member!.name === 'b'
      ? { ...peer, clusterId: 8n, members: [peer.member!] }
      : { ...peer, metrics: undefined };
  const { causes } = await diagnoseCluster(t, answer, {
    hasLeader: false,
    isRunning: false,
    own: {},
    data: { wal: 'absent' },
  });
  assert.match(JSON.stringify(causes), /stop etcd on c. Otherwise stop it on b/);
  assert.doesNotMatch(JSON.stringify(causes), /quorum-lost/);
});

for (const activePeerIds of [[1n], []])
  test(`removes a wiped member only if no peer is connected to it: [${activePeerIds.join()}]`, async (t) => {
    const answer = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, activePeerIds } });
    const { causes } = await diagnoseCluster(t, answer, {
      hasLeader: false,
      isRunning: false,
      own: {},
      data: { wal: 'absent' },
    });
    assert.equal(/may run on another host/.test(JSON.stringify(causes)), activePeerIds.length > 0);
  });

test('puts a condition before the repair of a member whose peer URL leads to another host', async (t) => {
  const firstStepAt = async (serverAddress: string): Promise<string> => {
    const { causes } = await diagnoseCluster(t, (peer) => peer, {
      hasLeader: false,
      own: {},
      machine: { ...MACHINE, addresses: ['10.0.0.4'], isSuspended: true },
      registered: [{ url: 'http://a:2380', failure: { ...SILENT, kind: 'rejected', serverAddress } }],
    });
    return causes[0]!.steps[0]!.text;
  };
  assert.match(await firstStepAt('10.0.0.3'), /may run on another host/);
  assert.doesNotMatch(await firstStepAt('10.0.0.4'), /another host/);
});
