import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CauseId } from '../../../src/host/doctor/diagnosis.ts';
import type { Peer } from '../../../src/host/doctor/peers.ts';
import { findHost } from '../../../src/host/find.ts';
import { parseVersion } from '../../../src/store/versions.ts';
import { commandsOf, diagnoseCluster, MEMBERS, METRICS, pod, unit } from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';

const ledByB = (peer: Peer): Peer => ({
  ...peer,
  metrics: { ...peer.metrics!, isLeader: peer.member!.name === 'b' },
});
const WIPED = { hasLeader: false, isRunning: false, own: {}, data: { wal: 'absent' } } as const;

const VERSION_CASES: ReadonlyArray<[own: string, others: string[], cause: CauseId, isReplaced: boolean]> = [
  ['3.5.0', ['3.5.0', '3.6.0'], 'data-wiped', true],
  ['3.6.0', ['3.5.0', '3.5.0'], 'data-wiped', true],
  ['3.5.0', ['3.6.0', '3.6.0'], 'data-wiped', false],
  ['3.6.0', ['3.5.0', '3.4.0'], 'binary-too-new', false],
];

for (const [own, others, cause, isReplaced] of VERSION_CASES)
  test(`${isReplaced ? 'replaces' : 'keeps'} a wiped member with ${own} beside ${others.join(' and ')}`, async (t) => {
    const releases = [...others];
    const answer = (peer: Peer): Peer => ({
      ...peer,
      metrics: { ...peer.metrics!, release: releases.shift() },
    });
    const { causes } = await diagnoseCluster(t, answer, { ...WIPED, version: parseVersion(own) });
    assert.deepEqual([causes[0]!.id, JSON.stringify(causes).includes('member remove')], [cause, isReplaced]);
  });

test('cancels a downgrade before it replaces a member', async (t) => {
  const { causes } = await diagnoseCluster(t, (peer) => ({ ...peer, isDowngrading: true }), WIPED);
  assert.match(JSON.stringify(causes), /downgrade cancel/);
  assert.doesNotMatch(JSON.stringify(causes), /member remove/);
});

test('removes the member of another peer URL only under a condition', async (t) => {
  const stepsAt = async (url: string): Promise<string> => {
    const host = findHost({ root: hostTree(t, pod('--name=a', `--initial-advertise-peer-urls=${url}`)) });
    const data = { wal: 'unused', memberId: 1n, clusterId: 7n } as const;
    const { causes } = await diagnoseCluster(t, (peer) => peer, { ...WIPED, host, data });
    assert.match(JSON.stringify(causes), /member remove 1/);
    return commandsOf(causes[0]);
  };
  assert.match(await stepsAt('http://a:2380'), /member remove/);
  assert.equal(await stepsAt('http://clone:2380'), '');
});

test('prints no command for a client port whose certificate this host rejects', async (t) => {
  const host = findHost({ root: hostTree(t, pod('--name=a')) });
  const commandsWith = async (names: readonly string[]): Promise<string> => {
    const answer = (peer: Peer): Peer =>
      names.includes(peer.member!.name)
        ? { ...peer, metrics: { ...peer.metrics!, distrust: 'CERT_HAS_EXPIRED' } }
        : peer;
    return commandsOf((await diagnoseCluster(t, answer, { ...WIPED, host })).causes[0]);
  };
  assert.match(await commandsWith(['b']), /--endpoints http:\/\/c:2379 member remove/);
  assert.doesNotMatch(await commandsWith(['b', 'c']), /member remove/);
});

for (const [directive, isCertain] of [
  ['ExecStartPre=+/bin/mkdir -p /var/lib/etcd', true],
  ['ExecStartPre=+/opt/write-settings', false],
  ['UnsetEnvironment=ETCD_INITIAL_CLUSTER_STATE', false],
] as const)
  test(`joins ${isCertain ? 'without' : 'under'} a condition with ${directive}`, async (t) => {
    const files = {
      ...unit('ETCD_NAME=a'),
      'etc/systemd/system/etcd.service.d/a.conf': `[Service]\n${directive}\n`,
    };
    const host = findHost({ root: hostTree(t, files) });
    const { causes } = await diagnoseCluster(t, (peer) => peer, { ...WIPED, host });
    assert.match(JSON.stringify(causes), /systemctl start/);
    assert.equal(commandsOf(causes[0]).includes('systemctl start'), isCertain);
  });

for (const [listened, isCertain] of [
  ['http://0.0.0.0:2380', true],
  ['http://0.0.0.0:2390', false],
] as const)
  test(`joins ${isCertain ? 'without' : 'under'} a condition with a listener on ${listened}`, async (t) => {
    const host = findHost({ root: hostTree(t, pod('--name=a', `--listen-peer-urls=${listened}`)) });
    const { causes } = await diagnoseCluster(t, (peer) => peer, { ...WIPED, host });
    assert.match(JSON.stringify(causes), /member add/);
    assert.equal(commandsOf(causes[0]).includes('member add'), isCertain);
  });

for (const [hashes, expected] of [
  [[7, 7], /member remove/],
  [[7, 8], /hashes of the other members differ/],
  [[7], /could not be compared/],
] as const)
  test(`judges a replacement beside the hashes ${hashes.join(' and ')}`, async (t) => {
    const hashesOfOthers = new Map(
      hashes.map((hash, at) => [BigInt(at + 2), { hash, hashRevision: 5, compactRevision: -1 }]),
    );
    const { causes } = await diagnoseCluster(t, (peer) => peer, { ...WIPED, hashesOfOthers });
    assert.match(JSON.stringify(causes), expected);
  });

for (const [values, isSuspected] of [
  [[7, 8, 8], true],
  [[7, 7, 8], false],
] as const)
  test(`${isSuspected ? 'suspects a' : 'suspects no'} forced removal with the hashes ${values.join(', ')}`, async (t) => {
    const hashes = new Map(
      values.map((hash, at) => [BigInt(at + 1), { hash, hashRevision: 5, compactRevision: -1 }]),
    );
    const answer = (peer: Peer): Peer => ({ ...peer, members: MEMBERS.slice(1), hasRemoved: true });
    const { causes } = await diagnoseCluster(t, answer, {
      hasLeader: false,
      isRunning: false,
      own: {},
      hashes,
    });
    assert.equal(causes[0]!.id, 'member-removed');
    assert.equal(JSON.stringify(causes).includes('its keys differ'), isSuspected);
  });

for (const [values, expected] of [
  [[7, 8], /no comparable hash of c, so the majority is unknown/],
  [[7, 8, 9], /No majority shows/],
] as const)
  test(`judges the majority of three voters with the hashes ${values.join(', ')}`, async (t) => {
    const hashes = new Map(
      values.map((hash, at) => [BigInt(at + 1), { hash, hashRevision: 5, compactRevision: -1 }]),
    );
    const { causes } = await diagnoseCluster(t, (peer) => peer, { hasLeader: true, hashes });
    assert.match(JSON.stringify(causes), expected);
  });

test('stops an outvoted leader that stalls the others', async (t) => {
  const hashes = new Map(
    [7, 8, 8].map((hash, at) => [BigInt(at + 1), { hash, hashRevision: 5, compactRevision: -1 }]),
  );
  const metrics = { ...METRICS, id: 1n, hasLeader: true, isLeader: true };
  const answer = (peer: Peer): Peer => ({
    ...peer,
    stall: 'read',
    metrics: { ...peer.metrics!, isLeader: false },
  });
  const { causes } = await diagnoseCluster(t, answer, { hasLeader: true, hashes, own: { metrics } });
  assert.equal(causes[0]!.id, 'diverged');
  assert.match(commandsOf(causes[0]), /^mv .*etcd.yaml/);
  assert.doesNotMatch(JSON.stringify(causes), /member remove/);
});

test('replaces no member that its peers list and reject as removed', async (t) => {
  const { causes } = await diagnoseCluster(t, (peer) => ({ ...ledByB(peer), hasRemoved: true }), {
    hasLeader: false,
    isRunning: false,
    own: {},
  });
  assert.deepEqual([causes[0]!.id, commandsOf(causes[0])], ['marked-removed', '']);
});

test('does not rebuild a cluster from a member that has no WAL yet', async (t) => {
  const own = {
    peer: { url: MEMBERS[0]!.peerUrls[0]!, members: MEMBERS },
    metrics: { ...METRICS, id: 1n, hasLeader: false },
  };
  const { causes } = await diagnoseCluster(t, ({ url }) => ({ url }), {
    hasLeader: false,
    data: { wal: 'absent' },
    own,
  });
  assert.match(JSON.stringify(causes), /has no keys, so do not restore/);
});

for (const [count, isJoined] of [
  [3, false],
  [4, true],
] as const)
  test(`${isJoined ? 'corrects' : 'postpones'} the join of a voter of ${count} while another one is down`, async (t) => {
    const extra = { ...MEMBERS[2]!, id: 4n, name: 'd', peerUrls: ['http://d:2380'] };
    const members = [{ ...MEMBERS[0]!, name: '', clientUrls: [] }, ...MEMBERS.slice(1), extra].slice(
      0,
      count,
    );
    const flags = ['--initial-advertise-peer-urls=http://a:2380', '--initial-cluster=a=http://a:2380'];
    const host = findHost({ root: hostTree(t, pod('--name=a', ...flags)) });
    const answer = (peer: Peer): Peer =>
      peer.member === members.at(-1)
        ? { url: peer.url }
        : { ...peer, members, metrics: { ...peer.metrics!, hasLeader: false } };
    const [cause] = (await diagnoseCluster(t, answer, { ...WIPED, host })).causes;
    assert.deepEqual([cause!.id, commandsOf(cause).includes('state=existing')], ['bad-join', isJoined]);
    assert.doesNotMatch(JSON.stringify(cause), /member (?:add|remove)/);
  });

test('starts or replaces a member that has last run on another host only under a condition', async (t) => {
  const local = 'http://127.0.0.1:2379';
  const members = MEMBERS.map((one) => ({ ...one, clientUrls: [local, ...one.clientUrls] }));
  for (const wal of ['used', 'unused'] as const)
    for (const name of ['a', 'old']) {
      const [manifest] = Object.values(
        pod('--name=a', `--advertise-client-urls=${local},http://${name}:2379`),
      );
      const host = findHost({ root: hostTree(t, { 'etc/kubernetes/etcd.yaml': manifest! }) });
      const data = { wal, memberId: 1n, clusterId: 7n };
      const [cause] = (
        await diagnoseCluster(t, (peer) => ({ ...ledByB(peer), members }), { ...WIPED, host, data })
      ).causes;
      assert.equal(commandsOf(cause) === '', name === 'old', JSON.stringify(cause));
    }
});
