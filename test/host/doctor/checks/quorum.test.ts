import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Peer } from '../../../../src/host/doctor/peers.ts';
import { findHost } from '../../../../src/host/find.ts';
import {
  dataWith,
  diagnoseCluster,
  HEALTH,
  idsOf,
  MACHINE,
  MEMBERS,
  METRICS,
  pod,
} from '../../../support/doctor-facts.ts';
import { hostTree } from '../../../support/host-trees.ts';

const withoutClientPort = (peer: Peer): Peer =>
  peer.member!.name === 'c' ? { ...peer, metrics: undefined } : peer;

test('reports a silent client port as not checked if this host is busy', async (t) => {
  for (const wasStalled of [false, true]) {
    const { warnings, notChecked } = await diagnoseCluster(t, withoutClientPort, {
      hasLeader: true,
      wasStalled,
    });
    const found = [warnings, notChecked].map((list) => list.some(({ id }) => id === 'peer-down'));
    assert.deepEqual(found, [!wasStalled, wasStalled]);
  }
});

test('warns of a member that has started only before this cluster was founded', async (t) => {
  const members = MEMBERS.with(2, { ...MEMBERS[2]!, clientUrls: [] });
  const { warnings } = await diagnoseCluster(t, withoutClientPort, {
    hasLeader: true,
    wasStalled: true,
    data: { wal: 'used', isBootstrapped: true, memberId: 1n, clusterId: 7n },
    own: {
      peer: { url: 'http://a:2380', clusterId: 7n, members },
      metrics: METRICS,
      health: HEALTH,
    },
  });
  assert.ok(idsOf(warnings).includes('peer-down'));
  assert.match(JSON.stringify(warnings), /If c has run before/);
});

test('draws no conclusion from silent peers if etcd has another network', async (t) => {
  const failure = { kind: 'silent', reason: 'no route to the network', isAboutCertificate: false } as const;
  const { verdict } = await diagnoseCluster(t, ({ url }) => ({ url, failure }), {
    hasLeader: false,
    machine: { ...MACHINE, sharesNetwork: false },
    own: { peer: { url: 'http://a:2380', clusterId: 7n, members: MEMBERS } },
  });
  assert.equal(verdict, 'UNDECIDED');
});

for (const [title, names, removed, isCause] of [
  ['that has left it for an unrelated cluster', ['d', 'x', 'y'], [4n], false],
  ['that it has never removed', ['d', 'x', 'y'], [], true],
  ['that forms a cluster with another former member', ['d', 'e', 'y'], [4n, 5n], true],
] as const)
  test(`${isCause ? 'names' : 'only warns of'} a host in initial-cluster ${title}`, async (t) => {
    const urlOf = (name: string): string => `http://${name}:2380`;
    const initial = ['a', 'b', 'c', 'd', 'e'].map((name) => `${name}=${urlOf(name)}`).join();
    const members = names.map((name, at) => ({
      ...MEMBERS[0]!,
      id: BigInt(20 + at),
      name,
      peerUrls: [urlOf(name)],
    }));
    const { causes, warnings } = await diagnoseCluster(t, (peer) => peer, {
      host: findHost({ root: hostTree(t, pod('--name=a', `--initial-cluster=${initial}`)) }),
      hasLeader: true,
      data: dataWith(MEMBERS, [...removed]),
      guessed: [{ url: urlOf('d'), clusterId: 8n, members }],
    });
    const found = [causes, warnings].map((list) => idsOf(list).includes('split-cluster'));
    assert.deepEqual(found, [isCause, !isCause]);
  });
