import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sh } from '../../../src/bytes/text/shell.ts';
import type { Peer } from '../../../src/host/doctor/peers.ts';
import { guardRepair, startSteps, step } from '../../../src/host/doctor/remedies.ts';
import { findHost } from '../../../src/host/find.ts';
import {
  diagnoseCluster,
  factsOf,
  HEALTH,
  idsOf,
  MACHINE,
  MEMBERS,
  METRICS,
  pod,
} from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';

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
        health: HEALTH,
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
  assert.match(await firstStepAt('10.0.0.3'), /current data elsewhere/);
  assert.doesNotMatch(await firstStepAt('10.0.0.4'), /elsewhere/);
});

const SIGNS = {
  none: {},
  'a missing mount': { unmounted: { point: '/data' } },
  'later data': { laterData: { memberDir: '/new/member', revision: 9 } },
  'another peer URL': { machine: { ...MACHINE, addresses: ['10.0.0.4'] } },
};

for (const [sign, over] of Object.entries(SIGNS))
  test(`guards the start and the repair of an old copy, with the sign: ${sign}`, async (t) => {
    const members = MEMBERS.map((one) => ({ ...one, peerUrls: [`http://10.0.0.${one.id}:2380`] }));
    const facts = await factsOf(t, {
      host: findHost({ root: hostTree(t, pod('--listen-peer-urls=http://0.0.0.0:2380')) }),
      machine: { ...MACHINE, addresses: ['10.0.0.1'] },
      data: { wal: 'used', memberId: 1n, clusterId: 7n, revision: 5 },
      peers: [{ url: 'http://10.0.0.2:2380', clusterId: 7n, members, member: members[1] }],
      ...over,
    });
    for (const steps of [
      startSteps({ ...facts, isRunning: false }),
      guardRepair(facts, [step('Repair', sh`true`)]),
    ]) {
      assert.equal(steps.at(-1)!.commands.length > 0, sign === 'none');
      assert.match(steps[0]!.text, /old copy/);
    }
  });

test('names later data before it rebuilds a cluster from this member', async (t) => {
  const { causes } = await diagnoseCluster(t, ({ url }) => ({ url, failure: SILENT }), {
    hasLeader: false,
    ...SIGNS['later data'],
  });
  assert.equal(causes[0]!.id, 'no-quorum');
  assert.match(causes[0]!.steps[0]!.text, /new.member has its revision 9/);
});
