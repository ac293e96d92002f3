import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Peer } from '../../../../src/host/doctor/peers.ts';
import { diagnoseCluster, MEMBERS, METRICS } from '../../../support/doctor-facts.ts';

test('gives up only the data of the members that run an empty cluster', async (t) => {
  const members = MEMBERS.map((one) => (one.name === 'c' ? { ...one, clientUrls: [] } : one));
  const answer = (peer: Peer): Peer =>
    peer.member!.name === 'c'
      ? { ...peer, clusterId: 8n, members: [peer.member!], metrics: { ...peer.metrics!, revision: 99 } }
      : { ...peer, members };
  const { causes } = await diagnoseCluster(t, answer, {
    hasLeader: true,
    data: { wal: 'used', memberId: 1n, clusterId: 7n, isBootstrapped: true },
    own: { peer: { url: 'http://a:2380', clusterId: 7n, members }, metrics: METRICS },
  });
  assert.match(JSON.stringify(causes), /only on the hosts of this cluster, which runs on a and b:/);
});
