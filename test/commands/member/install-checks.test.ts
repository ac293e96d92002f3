import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  assertHostFits,
  assertPeersReady,
  type RestoredDirectory,
} from '../../../src/commands/member/install-checks.ts';
import type { DoctorFacts, PeerFacts } from '../../../src/host/doctor/facts.ts';
import { parseFacts } from '../../../src/host/doctor/saved-facts.ts';
import { projectRoot } from '../../support/project.ts';
import { REFUSED_CONNECTION } from '../../../src/host/doctor/gather/probes.ts';

const PEER_URL = 'https://10.0.0.2:2380';
const ADDED = { id: 0xb2n, name: '', peerUrls: [PEER_URL], isLearner: false, clientUrls: [] };
const RESTORED = {
  clusterId: '1',
  memberId: '2',
  own: { peerUrls: [] },
  others: [],
} as unknown as RestoredDirectory;

const readFacts = (name: string): DoctorFacts =>
  parseFacts(readFileSync(join(projectRoot(), `test/host/doctor/states/${name}.json`), 'utf8'), name);

function check(answer: Partial<PeerFacts>, old: Partial<Parameters<typeof assertPeersReady>[2]>): void {
  const peer: PeerFacts = { url: PEER_URL, reach: 'silent', problem: 'no answer', members: [], ...answer };
  const facts = { ...readFacts('single-stopped'), peers: [peer] };
  assertPeersReady(facts, RESTORED, {
    clusterId: 1n,
    members: [ADDED],
    peers: [],
    unstarted: [],
    gone: [],
    ...old,
  });
}

test('accepts the silence of a member that has never started, but no answer at its URL', () => {
  const old = { unstarted: [ADDED] };
  check({}, old);
  assert.throws(() => check({ reach: 'untrusted' }, old), /may still run the old cluster/);
  assert.throws(() => check({ reach: 'answers', clusterId: 'c3' }, old), /answers for cluster c3/);
});

test('--gone takes the name, the id or the peer URL of a member', () => {
  const members = [{ ...ADDED, name: 'second' }];
  for (const text of ['second', 'b2', PEER_URL]) check({}, { members, gone: [text] });
  for (const text of ['', 'third'])
    assert.throws(() => check({}, { members: [...members, ADDED], gone: [text] }), /second may still run/);
});

test('a refused connection is no proof that a member which is left out stays down', () => {
  const members = [{ ...ADDED, name: 'second' }];
  const [refused, old] = [{ problem: REFUSED_CONNECTION }, { members, peers: members }];
  assert.throws(() => check(refused, old), /leaves out second/);
  for (const text of ['second', 'b2', PEER_URL]) check(refused, { ...old, gone: [text] });
  check(refused, { peers: [ADDED], unstarted: [ADDED] });
});

test('gives the proof of a fault of the host', () => {
  const facts = readFacts('systemd-bad-flag');
  assert.throws(() => assertHostFits(facts, RESTORED), /have an error \(.*no-such-flag/);
});

test('accepts a peer of the restored cluster only while it waits for this member', () => {
  const answer = (id: string, hasStarted: boolean): Partial<PeerFacts> => ({
    reach: 'answers',
    clusterId: RESTORED.clusterId,
    members: [{ id, name: '', peerUrls: [], isLearner: false, hasStarted }],
  });
  check(answer(RESTORED.memberId, false), {});
  for (const peer of [answer(RESTORED.memberId, true), answer('3', false)])
    assert.throws(() => check(peer, {}), /no longer waits for it/);
});

test('refuses a directory with another peer URL, unless it is that of a single member', () => {
  const facts = readFacts('single-stopped');
  const own = { ...ADDED, name: facts.settings.name };
  const restored = { ...RESTORED, own, obstacles: new Map() };
  assertHostFits(facts, restored);
  assert.throws(() => assertHostFits(facts, { ...restored, others: [ADDED] }), /but this host is/);
});
