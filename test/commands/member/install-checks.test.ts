import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  assertHostFits,
  assertHostReady,
  assertNotOfOtherMember,
  assertPeersReady,
  assertQuota,
  assertRoomFor,
  isInstalled,
  type RestoredDirectory,
} from '../../../src/commands/member/install-checks.ts';
import { formatId } from '../../../src/format/ids.ts';
import type { Host } from '../../../src/host/host.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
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

test('accepts a peer that waits for this member among others, and asks every peer', () => {
  const listed = (id: string, hasStarted: boolean) => ({ ...ADDED, id, hasStarted });
  const members = [listed('3', true), listed(RESTORED.memberId, false)];
  const waiting: PeerFacts = { url: PEER_URL, reach: 'answers', clusterId: RESTORED.clusterId, members };
  check(waiting, {});
  const peers = [waiting, { ...waiting, url: 'https://10.0.0.3:2380', clusterId: 'c3' }];
  const old = { clusterId: 1n, members: [], peers: [], unstarted: [], gone: [PEER_URL, peers[1]!.url] };
  assert.throws(
    () => assertPeersReady({ ...readFacts('single-stopped'), peers }, RESTORED, old),
    /cluster c3/,
  );
});

test('neither --gone nor a missing start of one member excuses another', () => {
  const second = { ...ADDED, name: 'second' };
  const third = { ...ADDED, id: 0xb3n, name: 'third', peerUrls: ['https://10.0.0.3:2380'] };
  const members = [second, third];
  assert.throws(() => check({}, { members, gone: ['third'] }), /second may still run/);
  assert.throws(() => check({}, { unstarted: [third] }), /may still run/);
  assert.throws(() => check({}, { members, unstarted: [ADDED] }), /second may still run/);
  const [refused, old] = [{ problem: REFUSED_CONNECTION }, { members, peers: members }];
  assert.throws(() => check(refused, { ...old, gone: ['second'] }), /leaves out third,/);
  assert.throws(() => check(refused, { ...old, unstarted: [third] }), /leaves out second,/);
  check(refused, { ...old, gone: ['second', 'third'] });
});

test('refuses a fault of the host that only the next start would show', () => {
  const facts = readFacts('systemd-bad-flag');
  const local = facts.local.map((fault) => ({ ...fault, level: 'latent' as const }));
  assert.throws(() => assertHostReady({ ...facts, local }), { code: 'member.refused' });
});

test('needs room for the database and three segments, and a quota above the database', (t) => {
  const place = { dataDir: scratch(t) };
  const fit = (freeBytes: number): void => assertRoomFor(place, 1000, { freeBytes, verb: 'install' });
  fit(192_001_000);
  assert.throws(() => fit(192_000_999), /beside the old data/);
  const hostWith = (text: string): Host =>
    ({ settings: { values: new Map([['quota-backend-bytes', { text }]]) } }) as unknown as Host;
  for (const text of ['1001', '0', '-1']) assertQuota(hostWith(text), { sizeBytes: 1000 });
  assert.throws(() => assertQuota(hostWith('1000'), { sizeBytes: 1000 }), /would reject writes/);
  assert.throws(() => assertQuota(hostWith('0'), { sizeBytes: 2 ** 31 }), /would reject writes/);
});

test('data is installed only if it has the cluster id, the member id and the row of the restore', async (t) => {
  const restored = { ...RESTORED, own: MEMBER, clusterId: formatId(5n) };
  const isInstalledBy = async (member: SimulatedMember, clusterId = 5n): Promise<boolean> =>
    isInstalled({ dataDir: await member.directory({ clusterId }) }, restored);
  const own = await SimulatedMember.start(t);
  const other = await SimulatedMember.open(t, 7n, await own.commit());
  const unlisted = await SimulatedMember.open(t, MEMBER.id);
  assert.deepEqual(
    [
      await isInstalledBy(own),
      await isInstalledBy(own, 6n),
      await isInstalledBy(other),
      await isInstalledBy(unlisted),
    ],
    [true, false, false, false],
  );
});

test('ignores only the faults that new data ends, and never force-new-cluster', () => {
  const facts = readFacts('systemd-bad-flag');
  const ofData = { ...facts.local[0]!, id: 'stray-entry', level: 'cause' } as const;
  assertHostReady({ ...facts, local: [ofData] });
  assert.throws(() => assertHostReady({ ...facts, local: [ofData, ...facts.local] }), /no-such-flag/);
  const settings = { ...facts.settings, isForced: true };
  assert.throws(() => assertHostReady({ ...facts, local: [], settings }), /force-new-cluster/);
});

test('refuses the data of any other member of the restore', async (t) => {
  const place = { dataDir: await (await SimulatedMember.start(t)).directory() };
  assertNotOfOtherMember(place, { ...RESTORED, others: [ADDED] });
  assert.throws(
    () => assertNotOfOtherMember(place, { ...RESTORED, others: [ADDED, MEMBER] }),
    /has the data of/,
  );
});
