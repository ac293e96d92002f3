import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Peer } from '../../../../src/host/doctor/peers.ts';
import {
  commandsOf,
  diagnoseCluster,
  examine,
  idsOf,
  MEMBERS,
  METRICS,
} from '../../../support/doctor-facts.ts';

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

test('names the wipe of a k3s server only if its next start would begin anew', async (t) => {
  const files = {
    'etc/systemd/system/k3s.service': '[Service]\nEnvironmentFile=-/env\nExecStart=/bin/k3s server',
    'var/lib/rancher/k3s/server/token': 'x',
  };
  const { causes } = await examine(t, files);
  assert.deepEqual(idsOf(causes), ['data-wiped']);
  assert.doesNotMatch(commandsOf(causes[0]), /start/);
  for (const other of [
    { env: 'K3S_URL=https://b:6443' },
    { 'etc/rancher/k3s/config.yaml': 'datastore-endpoint: postgres://db' },
    { 'var/lib/rancher/k3s/server/db/state.db': '' },
  ])
    await assert.rejects(examine(t, { ...files, ...other }), { code: 'host.none' });
});
