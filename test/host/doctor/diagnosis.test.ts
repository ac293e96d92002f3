import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readPairFiles } from '../../../src/host/certificates.ts';
import { diagnose, type Diagnosis, unexplainedErrorOf } from '../../../src/host/doctor/diagnosis.ts';
import type { Peer } from '../../../src/host/doctor/peers.ts';
import { findBrokenLinks, findUnmounted } from '../../../src/host/doctor/storage.ts';
import { findHost } from '../../../src/host/find.ts';
import { dataDirOf } from '../../../src/host/host.ts';
import { readRuns } from '../../../src/host/log.ts';
import type { RevisionHash } from '../../../src/store/mvcc/hash.ts';
import { Authority } from '../../support/authority.ts';
import {
  commandsOf,
  diagnoseCluster,
  examine,
  factsOf,
  idsOf,
  MACHINE,
  MANIFEST,
  MEMBERS,
  METRICS,
  pod,
  unit,
} from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';
import { NEEDS_ROOT, needsLinux } from '../../support/needs.ts';

const DOWN = { machine: { ...MACHINE, pid: undefined }, isRunning: false, own: {} };
const DENIAL = {
  path: '/a.key',
  part: 'file',
  permission: 'r',
  owner: '',
  ownerUid: 0,
  isShared: false,
} as const;

test('stops a service without data before it removes the obstacle to its start', async (t) => {
  const host = findHost({ root: hostTree(t, pod()) });
  const commandsWith = async (wal: 'absent' | 'used'): Promise<string> =>
    commandsOf(diagnose(await factsOf(t, { ...DOWN, host, denials: [DENIAL], data: { wal } })).causes[0]);
  assert.match(await commandsWith('absent'), /^mv \S+manifests\/etcd.yaml \S+\nchown .*\nchmod .*$/);
  assert.match(await commandsWith('used'), /^chown /);
});

test('gives commands only to the first cause, and no start before the second is removed', async (t) => {
  const host = findHost({ root: hostTree(t, pod()) });
  const machine = { ...DOWN.machine, lockHolders: [{ pid: 7, description: '', isMember: false }] };
  const facts = await factsOf(t, { ...DOWN, host, machine, denials: [DENIAL], data: { wal: 'used' } });
  const { causes } = diagnose(facts);
  assert.deepEqual(idsOf(causes), ['permissions', 'database-locked']);
  assert.match(commandsOf(causes[0]), /chmod .*\netcdkit doctor.*$/);
  assert.equal(commandsOf(causes[1]), '');
});

test('takes no file away from another user', async (t) => {
  const host = findHost({ root: hostTree(t, pod()) });
  const { causes } = diagnose(await factsOf(t, { host, denials: [{ ...DENIAL, ownerUid: 7 }] }));
  assert.equal(commandsOf(causes[0]), 'chgrp 0 /a.key\nchmod g+r /a.key');
});

test('does not name a lock without a visible holder', async (t) => {
  const machine = { ...DOWN.machine, mayHaveHiddenLock: true };
  const { causes, notChecked } = diagnose(await factsOf(t, { ...DOWN, machine }));
  assert.deepEqual(causes, []);
  assert.ok(notChecked.some(({ id }) => id === 'database-locked'));
});

test('does not take a member that receives its first data for a wiped one', async (t) => {
  const data = { wal: 'unused', isBootstrapped: true, memberId: 1n, clusterId: 7n } as const;
  const causesWith = async (isRunning: boolean): Promise<string[]> =>
    idsOf((await diagnoseCluster(t, (peer) => peer, { hasLeader: false, own: {}, data, isRunning })).causes);
  assert.deepEqual([await causesWith(true), await causesWith(false)], [[], ['data-wiped']]);
});

test('names a member that is cut off only from the leader', async (t) => {
  const answer = (peer: Peer): Peer =>
    peer.member!.id === 2n
      ? { url: peer.url, failure: { kind: 'silent', reason: '', isAboutCertificate: false } }
      : { ...peer, metrics: { ...peer.metrics!, activePeerIds: [2n] } };
  assert.deepEqual(idsOf((await diagnoseCluster(t, answer, { hasLeader: false })).causes), ['isolated']);
});

test('adds no member while the cluster waits for one at another URL', async (t) => {
  const host = findHost({ root: hostTree(t, unit('ETCD_NAME=a')) });
  const mistyped = { id: 9n, name: '', peerUrls: ['http://aa:2380'], clientUrls: [], isLearner: true };
  const answer = (peer: Peer): Peer => ({ ...peer, members: [mistyped, ...MEMBERS.slice(1)] });
  const { causes } = await diagnoseCluster(t, answer, {
    ...DOWN,
    host,
    hasLeader: false,
    data: { wal: 'absent' },
  });
  assert.doesNotMatch(commandsOf(causes[0]), /member/);
  assert.match(JSON.stringify(causes[0]), /member remove 9/);
});

test('defragments only if the disk has room for a copy', async (t) => {
  const own = {
    metrics: { ...METRICS, sizeBytes: 2e9 },
    health: { isHealthy: false, alarm: 'nospace', reason: '' },
  };
  const facts = await factsOf(t, { own, host: findHost({ root: hostTree(t, pod()) }) });
  const defragmentsWith = (freeBytes: number): boolean => {
    const disks = facts.disks.map((disk) => ({ ...disk, freeBytes }));
    return commandsOf(diagnose({ ...facts, disks }).causes[0]).includes('defrag');
  };
  assert.deepEqual([defragmentsWith(1e9), defragmentsWith(3e9)], [false, true]);
});

test('keeps the last error if the cause would not end etcd', async (t) => {
  const runs = [
    { startedMs: 0, stoppedAfterMs: undefined, lastError: 'boom', isFatal: true, foreignRequestMs: 0 },
  ];
  const errorWith = async (flag: string): Promise<string | undefined> => {
    const facts = await factsOf(t, { ...DOWN, runs, host: findHost({ root: hostTree(t, pod(flag)) }) });
    return unexplainedErrorOf(facts, diagnose(facts));
  };
  assert.deepEqual([await errorWith('--force-new-cluster'), await errorWith('--nope')], ['boom', undefined]);
});

test('issues a certificate again with its names, in its directory', async (t) => {
  const { cert } = await (await Authority.create('ca', 99)).issue({ names: ['10.0.0.1', 'etcd.corp'] });
  const manifest = pod(
    '--listen-client-urls=https://10.0.0.1:2379',
    '--advertise-client-urls=https://db.corp:2379',
    '--initial-advertise-peer-urls=https://10.0.0.1:2380',
    '--cert-file=/ssl/etcd/server.crt',
    '--key-file=/ssl/etcd/server.key',
  )[MANIFEST]!.replaceAll('/etc/kubernetes/pki', '/ssl');
  const files = { [MANIFEST]: manifest, 'ssl/etcd/server.crt': cert };
  // kubeadm must not run on the machine that has only mounted the disk.
  assert.equal(commandsOf((await examine(t, files)).causes[0]), '');
  const host = findHost({ root: hostTree(t, files) });
  const { causes } = diagnose(await factsOf(t, { host, pairs: readPairFiles(host) }));
  assert.match(
    commandsOf(causes[0]),
    /"certificatesDir":"\/ssl".*"serverCertSANs":\["db.corp","etcd.corp"\]/,
  );
});

test('finds a link that leaves the volumes of a pod', (t) => {
  const countFor = (target: string): number => {
    const root = hostTree(t, { ...pod(), 'var/lib/etcd/.keep': '' });
    symlinkSync(target, join(root, 'var/lib/etcd/member'));
    return findBrokenLinks(findHost({ root })).length;
  };
  assert.deepEqual(['/srv/member', '../member', 'current'].map(countFor), [1, 1, 0]);
});

test('names a disk that is not mounted, and replaces no member', needsLinux(), async (t) => {
  const fstab = '# /dev/a /var ext4\n/dev/b / ext4\n/dev/c /var/lib/etcd ext4 nofail\n';
  const root = hostTree(t, { ...pod(), 'etc/fstab': fstab, 'var/lib/etcd/.keep': '' });
  const unmounted = findUnmounted(findHost({ root }));
  assert.equal(unmounted?.point, join(root, 'var/lib/etcd'));
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    ...DOWN,
    unmounted,
    hasLeader: false,
    data: { wal: 'absent' },
  });
  assert.deepEqual(idsOf(causes), ['disk-unmounted']);
});

test('names the limit of open files only if it is reached', async (t) => {
  const causesWith = async (count: number): Promise<string[]> =>
    idsOf(
      diagnose(await factsOf(t, { machine: { ...MACHINE, openFiles: { count, countMax: 1024 } } })).causes,
    );
  assert.deepEqual([await causesWith(50), await causesWith(900)], [[], ['file-limit']]);
});

test('names a join that no member answers', async (t) => {
  const host = findHost({
    root: hostTree(
      t,
      pod(
        '--name=a',
        '--initial-cluster-state=existing',
        '--initial-cluster=a=http://a:2380,b=http://b:2380',
      ),
    ),
  });
  const silent = ({ url }: Peer): Peer => ({
    url,
    failure: { kind: 'silent', reason: '', isAboutCertificate: false },
  });
  const { causes } = await diagnoseCluster(t, silent, {
    ...DOWN,
    host,
    hasLeader: false,
    data: { wal: 'absent' },
  });
  assert.match(causes[0]!.summary, /no member of the cluster to join answers/);
});

test('replaces an outvoted member without a condition only if its damage is proven', async (t) => {
  const host = findHost({ root: hostTree(t, unit('ETCD_NAME=a')) });
  const hashes = new Map(
    MEMBERS.map(({ id }) => [id, { hash: Number(id > 1n), hashRevision: 5, compactRevision: -1 }]),
  );
  const commandsWith = async (isProvenCorrupt: boolean): Promise<string> =>
    commandsOf(
      (await diagnoseCluster(t, (peer) => peer, { host, hasLeader: true, hashes, isProvenCorrupt }))
        .causes[0],
    );
  assert.match(await commandsWith(true), /member remove/);
  assert.equal(await commandsWith(false), '');
});

test('counts the runs whose logs the kubelet has removed', async (t) => {
  const log = ['Running: ', 'received signal; shutting down'].map(
    (msg) => `t stderr F ${JSON.stringify({ ts: '2026-01-01T00:00:00Z', msg })}\n`,
  );
  const causesAt = async (number: number): Promise<string[]> => {
    const root = hostTree(t, {
      ...pod(),
      [`var/log/pods/kube-system_etcd-a_1/etcd/${number}.log`]: log.join(''),
    });
    const runs = await readRuns(findHost({ root }), 0);
    return idsOf(
      diagnose(await factsOf(t, { ...DOWN, runs, nowMs: runs[0]!.startedMs, data: { wal: 'used' } })).causes,
    );
  };
  assert.deepEqual([await causesAt(0), await causesAt(7)], [[], ['killed']]);
});

test('finds the manifest in a renamed directory', NEEDS_ROOT, async (t) => {
  for (const folder of ['etc/kubernetes/manifests.bak', 'root/m']) {
    const { causes } = await examine(t, {
      'etc/kubernetes/admin.conf': '',
      [`${folder}/etcd.yaml`]: pod()[MANIFEST]!,
    });
    assert.deepEqual(idsOf(causes), ['manifest-moved']);
  }
});

test('removes no member whose user could not create a new WAL', async (t) => {
  const host = findHost({ root: hostTree(t, pod('--wal-dir=/var/lib/etcd/wal')) });
  const wiped = { ...DOWN, host, hasLeader: false, data: { wal: 'unused' } } as const;
  const removesWith = async (isWalParentClosed: boolean): Promise<boolean> =>
    commandsOf(
      (await diagnoseCluster(t, (peer) => peer, { ...wiped, isWalParentClosed })).causes[0],
    ).includes('member remove');
  assert.deepEqual([await removesWith(false), await removesWith(true)], [true, false]);
});

test('replaces a member only if its disk has room for the new data', async (t) => {
  const { disks } = await factsOf(t, {});
  const host = findHost({ root: hostTree(t, pod('--name=a')) });
  const large = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, sizeBytes: 2e9 } });
  const removesWith = async (freeBytes: number): Promise<boolean> => {
    const over = { ...DOWN, host, hasLeader: false, disks: disks.map((disk) => ({ ...disk, freeBytes })) };
    const { causes } = await diagnoseCluster(t, large, { ...over, data: { wal: 'absent' } });
    return commandsOf(causes[0]).includes('member remove');
  };
  assert.deepEqual([await removesWith(2e9), await removesWith(3e9)], [false, true]);
});

test('warns of a single member that has reached a higher revision in another directory', async (t) => {
  const own = { metrics: METRICS, peer: { url: 'http://a:2380', members: MEMBERS.slice(0, 1) } };
  const warnsAt = async (revision: number): Promise<boolean> => {
    const facts = await factsOf(t, { own, laterData: { memberDir: '/restored/member', revision } });
    return idsOf(diagnose(facts).warnings).includes('old-data');
  };
  assert.deepEqual([await warnsAt(METRICS.revision), await warnsAt(METRICS.revision + 1)], [false, true]);
});

test('takes peers that complete the handshake for running, and advises no restore beside them', async (t) => {
  const failure = {
    kind: 'silent',
    reason: '',
    isAboutCertificate: false,
    sourceAddress: '10.0.0.1',
  } as const;
  const busy = ({ url }: Peer): Peer => ({ url, failure });
  const own = { peer: { url: 'http://a:2380', clusterId: 7n, members: MEMBERS } };
  assert.equal((await diagnoseCluster(t, busy, { hasLeader: false, own })).verdict, 'UNDECIDED');
  const { causes } = await diagnoseCluster(t, busy, { hasLeader: false });
  assert.deepEqual(idsOf(causes), ['no-quorum']);
  assert.doesNotMatch(JSON.stringify(causes), /etcdkit restore/);
});

test('names the directory with the data of a single member, and does not create a mistyped one', async (t) => {
  const causesWith = async (name: string): Promise<string[]> => {
    const data = { wal: 'absent', isDatabaseMissing: true } as const;
    const siblingMembers = [{ dataDir: '/old', id: 1n, names: [name] }];
    return idsOf(diagnose(await factsOf(t, { ...DOWN, data, siblingMembers, uncreatable: ['/odl'] })).causes);
  };
  assert.deepEqual(
    [await causesWith('default'), await causesWith('other')],
    [['data-wiped'], ['permissions']],
  );
});

test('warns a single member of a host with another CA only if that host calls it', async (t) => {
  const url = 'https://b:2380';
  const guessed = [
    { url, failure: { kind: 'rejected', reason: 'TLS alert unknown ca', isAboutCertificate: true } as const },
  ];
  const own = { peer: { url: 'https://a:2380', members: MEMBERS.slice(0, 1) } };
  const warnsWith = async (...callerUrls: string[]): Promise<boolean> =>
    idsOf(
      diagnose(await factsOf(t, { own, guessed, machine: { ...MACHINE, callerUrls } })).warnings,
    ).includes('new-cluster');
  assert.deepEqual([await warnsWith(url), await warnsWith()], [true, false]);
});

test('ends a running etcd only under a condition while another fault makes its restart unsafe', async (t) => {
  const own = { metrics: METRICS, peer: { url: '', members: MEMBERS.slice(0, 1) } };
  const movesWith = async (files: Record<string, string>, machine = {}): Promise<boolean> => {
    const host = findHost({ root: hostTree(t, files) });
    const facts = await factsOf(t, { host, own, data: { wal: 'used' }, machine: { ...MACHINE, ...machine } });
    const { causes, warnings } = diagnose(facts);
    return [...causes, ...warnings].some((one) => /^mv /m.test(commandsOf(one)));
  };
  const copy = { [`${MANIFEST}.bak`]: pod()[MANIFEST]! };
  const forced = pod('--force-new-cluster');
  assert.equal(await movesWith({ ...pod(), ...copy }), true);
  assert.equal(await movesWith(forced), true);
  assert.equal(await movesWith({ ...forced, ...copy }), false);
  assert.equal(await movesWith({ ...pod('--quota-backend-bytes=8GB'), ...copy }), false);
  assert.equal(
    await movesWith({ ...pod(), ...copy }, { detached: [{ part: 'WAL', isDeleted: true }] }),
    false,
  );
  assert.equal(await movesWith(forced, { unboundUrls: ['http://192.0.2.1:2380'] }), false);
});

test('accepts a missing directory of the log that systemd creates', async (t) => {
  const dropIn = { 'etc/systemd/system/etcd.service.d/log.conf': '[Service]\nLogsDirectory=etcd\n' };
  const { causes } = await examine(t, { ...unit('ETCD_LOG_OUTPUTS=/var/log/etcd/etcd.log'), ...dropIn });
  assert.deepEqual(causes, []);
});

test('names another member that exceeds its quota', async (t) => {
  const full = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, sizeBytes: 10 } });
  const { causes } = await diagnoseCluster(t, full, { hasLeader: true });
  assert.deepEqual(idsOf(causes), ['nospace']);
  assert.match(causes[0]!.proof.join(), /the database of b/);
});

test('saves the data of an etcd that a folded line has moved off its volume', async (t) => {
  const host = findHost({ root: hostTree(t, pod('--data-dir=/var/lib/etcd\n      - --name=a')) });
  const [cause] = diagnose(await factsOf(t, { host })).causes;
  assert.match(cause!.proof.join(), /indented too far/);
  assert.match(commandsOf(cause), /snapshot save/);
});

test('warns of a peer that reports a leader and serves no read, and replaces no member meanwhile', async (t) => {
  const stalled = (peer: Peer): Peer => (peer.member!.name === 'c' ? { ...peer, stall: 'read' } : peer);
  const { warnings } = await diagnoseCluster(t, stalled, { hasLeader: true });
  assert.ok(idsOf(warnings).includes('peer-down'));
  const { causes } = await diagnoseCluster(t, stalled, {
    ...DOWN,
    hasLeader: false,
    data: { wal: 'absent' },
  });
  assert.match(JSON.stringify(causes), /Keep the files of this member: c has not served a read/);
});

test('is not healthy if the quorum needs a stalled member', async (t) => {
  const verdictWith = async (...names: string[]): Promise<string> => {
    const stalled = (peer: Peer): Peer =>
      names.includes(peer.member!.name) ? { ...peer, stall: 'read' } : peer;
    return (await diagnoseCluster(t, stalled, { hasLeader: true })).verdict;
  };
  assert.deepEqual([await verdictWith('c'), await verdictWith('b', 'c')], ['HEALTHY', 'UNDECIDED']);
});

test('names a disk without room for the database of the leader', async (t) => {
  const causesWith = async (commitIndex: number, spareBytes: number): Promise<string[]> => {
    const metrics = { isLeader: true, commitIndex, sizeBytes: 9e8, quotaBytes: 8e9 };
    const ahead = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, ...metrics } });
    const disk = { path: '/', holdsWal: false, sizeBytes: 9e9, lacksInodes: false, isReadOnly: false };
    const disks = [{ ...disk, freeBytes: 5e8, spareBytes }];
    return idsOf(
      (await diagnoseCluster(t, ahead, { hasLeader: true, own: { metrics: METRICS }, disks })).causes,
    );
  };
  assert.deepEqual(await causesWith(9000, 0), ['disk-full']);
  assert.deepEqual(await causesWith(9000, 5e8), []);
  assert.deepEqual(await causesWith(20, 0), []);
});

test('warns of a probe that misses the port of the metrics', async (t) => {
  const probe = `    ports: [{ name: probe, containerPort: 2381 }]
    livenessProbe: { httpGet: { host: 127.0.0.1, port: probe } }
`;
  const warnsWith = async (origin: string): Promise<boolean> => {
    const manifest = pod(`--listen-metrics-urls=${origin}:2381`, '--auto-tls')[MANIFEST]!;
    const { warnings } = await examine(t, { [MANIFEST]: manifest.replace('    image', `${probe}$&`) });
    return idsOf(warnings).includes('probe-failing');
  };
  const origins = ['http://127.0.0.1', 'http://0.0.0.0', 'http://10.0.0.1', 'https://127.0.0.1'];
  assert.deepEqual(await Promise.all(origins.map(warnsWith)), [false, false, true, true]);
});

test('does not blame earlier stops for a failed read, or after an edit of the manifest', async (t) => {
  const run = {
    startedMs: Date.now(),
    stoppedAfterMs: 1000,
    lastError: undefined,
    foreignRequestMs: Number.NaN,
    isFatal: false,
  };
  const facts = await factsOf(t, { data: { wal: 'used' }, runs: [run, run, run] });
  assert.deepEqual(idsOf(diagnose({ ...facts, ...DOWN }).causes), ['killed']);
  assert.deepEqual(diagnose(facts).causes, []);
  facts.times.sourceMovedMs = run.startedMs + 1;
  assert.deepEqual(diagnose({ ...facts, ...DOWN }).causes, []);
});

test('offers no restore from a member that has never had keys', async (t) => {
  const failure = { kind: 'silent', reason: 'connection refused', isAboutCertificate: false } as const;
  const restoresAt = async (revision: number): Promise<boolean> => {
    const data = { wal: 'unused', memberId: 1n, clusterId: 7n, hasKeyWrites: false, revision } as const;
    const { causes } = await diagnoseCluster(t, ({ url }) => ({ url, failure }), { hasLeader: false, data });
    assert.deepEqual(idsOf(causes), ['no-quorum']);
    return JSON.stringify(causes).includes('etcdkit restore');
  };
  assert.deepEqual([await restoresAt(1), await restoresAt(9)], [false, true]);
});

test('is not healthy if the peers answer, and none of them is connected', async (t) => {
  const failsWith = async (isPeerPortIdle: boolean): Promise<boolean> => {
    const machine = { ...MACHINE, isPeerPortIdle };
    const registered = [{ url: 'http://a:2380', members: MEMBERS }];
    const { causes } = await diagnoseCluster(t, (peer) => peer, { hasLeader: true, machine, registered });
    return idsOf(causes).includes('peer-port-idle');
  };
  assert.deepEqual([await failsWith(false), await failsWith(true)], [false, true]);
});

test('only warns of a disk without inodes while etcd serves', async (t) => {
  const disk = { path: '/', holdsWal: false, sizeBytes: 9e9, freeBytes: 0, spareBytes: 0, isReadOnly: false };
  const verdictWith = async (lacksInodes: boolean): Promise<string> =>
    (await diagnoseCluster(t, (peer) => peer, { hasLeader: true, disks: [{ ...disk, lacksInodes }] }))
      .verdict;
  assert.deepEqual([await verdictWith(true), await verdictWith(false)], ['HEALTHY', 'CAUSE FOUND']);
});

const hashesOf = (...hashes: number[]): Map<bigint, RevisionHash> =>
  new Map(hashes.map((hash, at) => [BigInt(at + 1), { hash, hashRevision: 5, compactRevision: -1 }]));

test('counts a follower with an incomplete list as a member of its cluster', async (t) => {
  const diagnoseWith = (names: string, isLeader: boolean): Promise<Diagnosis> => {
    const members = MEMBERS.filter(({ name }) => names.includes(name));
    const hasRemoved = names.includes('a') ? undefined : false;
    const answer = (peer: Peer): Peer =>
      peer.member!.name === 'b'
        ? { ...peer, members, hasRemoved, metrics: { ...peer.metrics!, isLeader } }
        : peer;
    return diagnoseCluster(t, answer, { hasLeader: true, hashes: hashesOf(1, 1) });
  };
  for (const names of ['b', 'bc', 'ab']) {
    const { warnings, notChecked } = await diagnoseWith(names, false);
    assert.ok(!idsOf(warnings).includes('peer-down'), names);
    assert.match(notChecked.find(({ id }) => id === 'diverged')!.reason, /no hash of c/);
  }
  assert.ok(idsOf((await diagnoseWith('b', true)).warnings).includes('peer-down'));
});

test('keeps a member with writes of its own, even if the others have passed its revision', async (t) => {
  const offersAt = async (revision: number): Promise<boolean> => {
    const answer = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, revision } });
    const { causes } = await diagnoseCluster(t, answer, {
      hasLeader: true,
      hashes: hashesOf(1, 2, 2),
      isConfirmedByWal: true,
    });
    assert.deepEqual(
      causes[0]!.steps.flatMap(({ commands }) => commands),
      [],
    );
    return JSON.stringify(causes).includes('member remove');
  };
  assert.deepEqual([await offersAt(4), await offersAt(9)], [false, false]);
});

test('rejects a flag that does not parse, even if a later one replaces it', async (t) => {
  const causesWith = async (first: string): Promise<string[]> =>
    idsOf((await examine(t, pod(`--heartbeat-interval=${first}`, '--heartbeat-interval=100'))).causes);
  assert.deepEqual([await causesWith('1s'), await causesWith('0')], [['bad-setting'], []]);
});

test('takes from the other members whether this one is a learner', async (t) => {
  const members = MEMBERS.map((one) => ({ ...one, isLearner: one.name === 'a' }));
  const { warnings } = await diagnoseCluster(t, (peer) => ({ ...peer, members }), { hasLeader: true });
  assert.ok(idsOf(warnings).includes('learner'));
});

test('names a lost address while the member still reports its leader', async (t) => {
  const machine = { ...MACHINE, unboundUrls: ['http://10.0.0.1:2380'] };
  const own = { metrics: METRICS };
  const { causes } = await diagnoseCluster(t, (peer) => peer, { hasLeader: true, machine, own });
  assert.equal(causes[0]?.id, 'address-changed');
});

test('names the missing quorum of a stopped member only if its start has timed out', async (t) => {
  const failure = { kind: 'silent', reason: 'connection refused', isAboutCertificate: false } as const;
  const own = { peer: { url: 'http://a:2380', clusterId: 7n, members: MEMBERS } };
  const run = { startedMs: 0, stoppedAfterMs: undefined, lastError: '', isFatal: false, foreignRequestMs: 0 };
  for (const hasTimedOut of [false, true]) {
    const facts = { ...DOWN, own, hasLeader: false, runs: [{ ...run, hasTimedOut }] };
    const { causes } = await diagnoseCluster(t, ({ url }) => ({ url, failure }), facts);
    assert.deepEqual(idsOf(causes), hasTimedOut ? ['no-quorum'] : []);
  }
});

test('only warns of the missing name of a spare client URL that does not answer', async (t) => {
  const { cert, key } = await (await Authority.create('ca', 99)).issue({ names: ['10.0.0.1'] });
  const [pair, url] = ['etc/kubernetes/pki/etcd/server', 'https://gone:2379'];
  const manifest = pod(
    '--listen-client-urls=https://10.0.0.1:2379',
    `--advertise-client-urls=https://10.0.0.1:2379,${url}`,
    `--cert-file=/${pair}.crt`,
    `--key-file=/${pair}.key`,
  );
  const host = findHost({ root: hostTree(t, { ...manifest, [`${pair}.crt`]: cert, [`${pair}.key`]: key }) });
  const facts = await factsOf(t, { host, pairs: readPairFiles(host) });
  assert.deepEqual(idsOf(diagnose(facts).causes), ['certificate-mismatch']);
  const clientFailures = [{ url, kind: 'silent', reason: '', isAboutCertificate: false } as const];
  assert.ok(idsOf(diagnose({ ...facts, own: { clientFailures } }).warnings).includes('certificate-mismatch'));
});

test('does not open an empty data directory to etcd without a condition', async (t) => {
  const host = findHost({ root: hostTree(t, pod()) });
  const denials = [{ ...DENIAL, part: 'data', path: dataDirOf(host) } as const];
  const empty = { ...DOWN, host, denials, data: { wal: 'absent', isDatabaseMissing: true } } as const;
  const [cause] = diagnose(await factsOf(t, empty)).causes;
  assert.equal(cause!.id, 'permissions');
  assert.doesNotMatch(commandsOf(cause), /chown/);
  const siblingMembers = [{ dataDir: '/old', id: 1n, names: ['default'] }];
  assert.deepEqual(idsOf(diagnose(await factsOf(t, { ...empty, siblingMembers })).causes), ['data-wiped']);
});

test('only clears NOSPACE if every member has room again', async (t) => {
  const own = { metrics: METRICS, health: { isHealthy: false, alarm: 'nospace', reason: '' } };
  const host = findHost({ root: hostTree(t, pod()) });
  const commandsAt = async (sizeBytes: number): Promise<string> => {
    const answer = (peer: Peer): Peer => ({ ...peer, metrics: { ...peer.metrics!, sizeBytes } });
    return commandsOf((await diagnoseCluster(t, answer, { hasLeader: true, host, own })).causes[0]);
  };
  assert.match(await commandsAt(1), /^etcdkit ctl .* alarm disarm$/);
  assert.match(await commandsAt(9), /compaction[^]*defrag/);
});
