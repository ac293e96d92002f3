/** Diagnoses the disks of other machines, for which only the files count. `test/doctor` has the running clusters. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { doctorText } from '../../src/cli/commands/doctor-printer.ts';
import { CAUSE_IDS, diagnose, type Diagnosis } from '../../src/host/doctor/diagnosis.ts';
import type { HostFacts } from '../../src/host/doctor/facts.ts';
import type { Peer } from '../../src/host/doctor/peers.ts';
import { restartSteps } from '../../src/host/doctor/remedies.ts';
import { findHost } from '../../src/host/find.ts';
import { plainContext } from '../../src/input/context.ts';
import { readDatabaseSchema } from '../../src/member/schema-reader.ts';
import { diagnoseHost } from '../../src/ops/doctor.ts';
import { Authority } from '../support/authority.ts';
import {
  diagnoseCluster,
  examine,
  factsOf,
  MACHINE,
  MANIFEST,
  MEMBERS,
  METRICS,
  pod,
  unit,
} from '../support/doctor-facts.ts';
import { fixture } from '../support/fixtures.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';
import { projectRoot } from '../support/project.ts';

const SECRET = 'hunter2';

const BAD_SETTINGS: ReadonlyArray<[files: Record<string, string>, proof: RegExp]> = [
  [pod(`--tokn=${SECRET}`), /has no flag --tokn/],
  [pod('--client-cert-auth', '"false"'), /must be written --client-cert-auth=false/],
  [pod('--name=a', SECRET), /after --name is not a flag/],
  [pod(`--snapshot-count=${SECRET}`), /must be a whole number/],
  [pod('--listen-peer-urls=https://db1:2380'), /not host names/],
  [pod('--feature-gates=Nope=true'), /Nope/],
  [pod('--cipher-suites=ECDHE-RSA-AES128-GCM-SHA256'), /Go's names/],
  [pod('--max-request-bytes=10'), /size in bytes/],
  [pod('--compact-hash-check-time=0s'), /above 0/],
  [unit('ETCD_LOG_OUTPUTS=/var/log/etcd/etcd.log'), /directory is missing/],
  [pod(`--initial-cluster-token ${SECRET}`), /--initial-cluster-token needs =/],
  [pod('--listen-metrics-urls=http://127.0.0.1:2381,http://0.0.0.0:2381'), /overlaps/],
  [unit(`ETCD_INITIAL_CLUSTER_STATE=new${SECRET}`), /must be new or existing/],
  [pod('--feature-gates=Nope=true', '--feature-gates=InitialCorruptCheck=true'), /Nope/],
  [pod('--initial-cluster-state=old', '--initial-cluster-state=new'), /even if a later flag/],
  [pod('--log-level=warning'), /unknown log-level/],
  [{ [MANIFEST]: podManifest({ args: ['--datadir=/var/lib/etcd'] }) }, /has no flag --datadir/],
  [pod('--log-format=text'), /json or console/],
  [pod('--discovery-srv=a', '--initial-cluster=a=http://a:1'), /exclude each other/],
  [pod('--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'), /is above/],
  [unit('DAEMON_ARGS=--name=a\nETCD_NAME='), /--name and ETCD_NAME are both set/],
  [
    { ...unit('ETCD_CONFIG_FILE=/c'), c: `initial-cluster-token: "${SECRET}\nname: [` },
    /cannot read the configuration file/,
  ],
  [
    {
      'var/lib/rancher/k3s/server/db/etcd/config': 'name: a',
      'etc/rancher/k3s/config.yaml.d/token.yaml': `debug: true\ntoken: ${SECRET}: b`,
    },
    /token.yaml: line 2 is not valid YAML/,
  ],
];

for (const [files, proof] of BAD_SETTINGS)
  test(`names a bad setting without its value: ${proof.source}`, async (t) => {
    const report = await examine(t, files);
    assert.deepEqual(
      report.causes.map(({ id }) => id),
      ['bad-setting'],
    );
    assert.match(report.causes[0]!.proof.join(), proof);
    assert.doesNotMatch(doctorText(report) + JSON.stringify(report), new RegExp(SECRET));
  });

test('names a flag that YAML has appended to the path above it', async (t) => {
  const { causes } = await examine(t, pod('--wal-dir=/var/lib/etcd/wal\n      - --name=a'));
  assert.match(causes[0]!.proof.join(), /the line of --name is indented too far/);
});

test('names a manifest whose first line is lost', async (t) => {
  const { causes } = await examine(t, { [MANIFEST]: pod()[MANIFEST]!.replace(/^apiVersion.*\n/, '') });
  assert.match(causes[0]!.proof.join(), /apiVersion is not v1/);
});

test('names a WAL directory that lies only in the container', async (t) => {
  const { causes } = await examine(t, pod('--wal-dir=/wal'));
  assert.deepEqual(
    causes.map(({ id, proof }) => [id, ...proof]),
    [['data-off-volume', '--wal-dir is /wal, which is on no volume of the host']],
  );
});

test('names the default data directory, which lies only in the container', async (t) => {
  const { causes } = await examine(t, { [MANIFEST]: podManifest({ args: ['--name=a'] }) });
  assert.match(causes[0]!.proof.join(), /not set, so etcd uses a.etcd, which is on no volume/);
});

test('does not print a token that has slipped into a path', async (t) => {
  const pki = '/etc/kubernetes/pki/etcd';
  const report = await examine(
    t,
    pod(`--peer-cert-file=${pki}/a --initial-cluster-token=${SECRET}`, `--peer-key-file=${pki}/b`),
  );
  assert.match(JSON.stringify(report), /token=\*\*\*/);
  const glued = await examine(
    t,
    unit(`ETCD_PEER_CERT_FILE=/aETCD_INITIAL_CLUSTER_TOKEN=${SECRET}\nETCD_PEER_KEY_FILE=/b`),
  );
  assert.match(JSON.stringify(glued), /TOKEN=\*\*\*/);
  assert.doesNotMatch(JSON.stringify([report, glued]), new RegExp(SECRET));
});

test('names a listener with TLS that has no certificate', async (t) => {
  const { causes } = await examine(t, pod('--listen-peer-urls=https://127.0.0.1:2380'));
  assert.deepEqual(
    causes.map(({ id }) => id),
    ['tls-file'],
  );
});

test('is undecided about sound files of another machine, and prints the last error without secrets', async (t) => {
  const line = JSON.stringify({
    level: 'fatal',
    msg: 'discovery failed',
    error: `bad token=${SECRET} at https://u:${SECRET}@h`,
  });
  const log = `t stderr P ${line.slice(0, 9)}\nt stderr F ${line.slice(9)}\n`;
  const report = await examine(t, { ...pod(), 'var/log/pods/kube-system_etcd-a_1/etcd/0.log': log });
  assert.equal(report.verdict, 'UNDECIDED');
  assert.equal(report.undecided!.lastError, 'discovery failed: bad token=*** at https://***@h');
  assert.ok(report.notChecked.some(({ id }) => id === 'port-in-use'));
  assert.match(doctorText(report), /Remove its cause first/);
});

test('refuses to ask a peer about the files of another machine', async (t) => {
  const root = hostTree(t, { 'etc/machine-id': 'another', ...pod() });
  await assert.rejects(diagnoseHost({ root, peerUrls: ['http://127.0.0.1:1'] }, plainContext()), {
    code: 'usage',
  });
});

test('tells an isolated member from a lost quorum, and from a stalled check', async (t) => {
  const silent = ({ url }: Peer): Peer => ({
    url,
    failure: { kind: 'silent', reason: 'no answer', isAboutCertificate: false },
  });
  const causesWith = async (over: Partial<HostFacts>): Promise<string[]> =>
    (await diagnoseCluster(t, silent, { hasLeader: false, ...over })).causes.map(({ id }) => id);
  assert.deepEqual(await causesWith({}), ['no-quorum']);
  assert.deepEqual(await causesWith({ ledMembers: MEMBERS.slice(1) }), ['isolated']);
  assert.deepEqual(await causesWith({ wasStalled: true, own: { peer: { url: '', members: MEMBERS } } }), []);
});

test('names a program that is too old for the cluster before it replaces a member', async (t) => {
  const causesWith = async (clusterVersion: string): Promise<string[]> => {
    const wiped = {
      data: { wal: 'absent' },
      version: { major: 3, minor: 5 },
      isRunning: false,
      own: {},
    } as const;
    const { causes } = await diagnoseCluster(t, (peer) => ({ ...peer, clusterVersion }), {
      ...wiped,
      hasLeader: false,
    });
    return causes.map(({ id }) => id);
  };
  assert.deepEqual(
    [await causesWith('3.6.0'), await causesWith('3.5.0')],
    [['binary-too-old'], ['data-wiped']],
  );
});

test('replaces a member that was restored alone, and removes its discovery', async (t) => {
  const host = findHost({ root: hostTree(t, unit('ETCD_NAME=a\nETCD_DISCOVERY_SRV=example.com')) });
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    host,
    hasLeader: false,
    isRunning: false,
    own: {},
    data: { wal: 'unused', isBootstrapped: false, revision: 4, memberId: 1n, clusterId: 7n },
  });
  assert.match(causes[0]!.summary, /restored alone/);
  assert.match(JSON.stringify(causes[0]!.steps), /ETCD_DISCOVERY_SRV= .*member remove 1/);
});

test('starts a restore only under a condition, wherever it lies', async (t) => {
  const host = findHost({
    root: hostTree(t, unit('ETCD_NAME=a\nETCD_INITIAL_CLUSTER=a=http://localhost:2380')),
  });
  const nested = { memberDir: '/var/lib/etcd/a.etcd/member', revision: 9, isOlder: true, isAhead: true };
  const misplaced = await factsOf(t, { host, nested, data: { wal: 'absent' }, isRunning: false });
  const restored = { ...misplaced, data: { wal: 'unused', revision: 9 } } as const;
  for (const steps of [diagnose(misplaced).causes[0]!.steps, restartSteps(restored)]) {
    assert.doesNotMatch(steps.flatMap(({ commands }) => commands).join(), /systemctl start/);
    assert.match(steps.at(-1)!.conditionalCommands!.join(), /systemctl start/);
  }
});

test('sets writes aside for a restore only under a condition, and never for a mere bump', async (t) => {
  const diagnoseWith = async (isAhead: boolean): Promise<Diagnosis> => {
    const nested = { memberDir: '/var/lib/etcd/a.etcd/member', revision: 99, isOlder: true, isAhead };
    return diagnose(await factsOf(t, { nested, data: { wal: 'absent', revision: 5 }, isRunning: false }));
  };
  const [cause] = (await diagnoseWith(true)).causes;
  assert.deepEqual([cause!.id, cause!.steps.flatMap(({ commands }) => commands)], ['nested-restore', []]);
  assert.deepEqual((await diagnoseWith(false)).causes, []);
});

test('calls a member removed only if a peer has recorded that', async (t) => {
  const causesWith = async (hasRemoved: boolean | undefined): Promise<string[]> => {
    const answer = (peer: Peer): Peer => ({ ...peer, members: MEMBERS.slice(1), hasRemoved });
    return (await diagnoseCluster(t, answer, { hasLeader: false, own: {}, isRunning: false })).causes.map(
      ({ id }) => id,
    );
  };
  assert.deepEqual(await causesWith(true), ['member-removed']);
  for (const hasRemoved of [false, undefined]) assert.deepEqual(await causesWith(hasRemoved), []);
});

test('does not take the leader of another cluster with the same id for its own', async (t) => {
  const wiped = (peer: Peer): Peer => ({ ...peer, members: [peer.member!], hasRemoved: false });
  const { causes } = await diagnoseCluster(t, wiped, { hasLeader: false, ledMembers: MEMBERS.slice(1) });
  assert.deepEqual(
    causes.map(({ id }) => id),
    ['no-quorum'],
  );
  assert.deepEqual(
    causes[0]!.steps.flatMap(({ commands }) => commands),
    [],
  );
});

test('names the other cluster with its id, if this member has founded one alone', async (t) => {
  const own = { peer: { url: '', clusterId: 7n, members: MEMBERS.slice(0, 1) }, metrics: METRICS };
  const schema = readDatabaseSchema(fixture('snap/snap-3.6.db'));
  const data = { wal: 'used', memberId: 1n, clusterId: 7n, schema } as const;
  const { causes } = await diagnoseCluster(t, (peer) => peer, { hasLeader: true, own, data });
  assert.equal(causes[0]!.id, 'other-cluster');
});

test('warns of an advertised URL that serves only HTTP', async (t) => {
  const flags = ['listen-client-urls', 'listen-client-http-urls'].map(
    (flag, at) => `--${flag}=http://127.0.0.1:${at + 1}`,
  );
  const isWarnedOf = async (port: number): Promise<boolean> => {
    const host = findHost({
      root: hostTree(t, pod(...flags, `--advertise-client-urls=http://127.0.0.1:${port}`)),
    });
    const { warnings } = await diagnoseCluster(t, (peer) => peer, { host, hasLeader: true });
    return warnings.some(({ id }) => id === 'client-url');
  };
  assert.deepEqual([await isWarnedOf(1), await isWarnedOf(2)], [false, true]);
});

test('names a replaced volume, and not the clients that fail because of it', async (t) => {
  const machine = { ...MACHINE, replacedVolumes: [{ inside: '/pki', outside: '/pki' }] };
  const health = { isHealthy: true, alarm: undefined, reason: '' };
  const failure = {
    url: 'https://a',
    kind: 'rejected',
    reason: 'no',
    isAboutCertificate: false,
    lacksTls: true,
  } as const;
  const idsWith = async (...clientFailures: Array<typeof failure>): Promise<string[][]> => {
    const { causes, warnings } = diagnose(await factsOf(t, { machine, own: { health, clientFailures } }));
    return [causes, warnings.filter(({ id }) => id !== 'low-disk')].map((list) => list.map(({ id }) => id));
  };
  assert.deepEqual(await idsWith(failure), [['volume-replaced'], []]);
  assert.deepEqual(await idsWith(), [[], ['volume-replaced']]);
});

const withLearner =
  (id: bigint) =>
  (peer: Peer): Peer => {
    const members = MEMBERS.map((one) => ({ ...one, isLearner: one.id === id }));
    return { ...peer, members, member: members.find((one) => one.id === peer.member!.id) };
  };

test('replaces a learner without giving it a vote', async (t) => {
  const host = findHost({ root: hostTree(t, unit('ETCD_NAME=a')) });
  const wiped = { host, hasLeader: false, isRunning: false, own: {}, data: { wal: 'absent' } } as const;
  const promotesWith = async (learnerId: bigint): Promise<boolean> => {
    const { causes } = await diagnoseCluster(t, withLearner(learnerId), wiped);
    const commands = causes[0]!.steps.flatMap((one) => one.commands).join('\n');
    assert.match(commands, /member add .* --learner/);
    return commands.includes('member promote');
  };
  assert.deepEqual([await promotesWith(1n), await promotesWith(0n)], [false, true]);
});

test('does not ask a learner to defragment', async (t) => {
  const own = {
    metrics: { ...METRICS, sizeBytes: METRICS.quotaBytes },
    health: { isHealthy: false, alarm: 'nospace', reason: '' },
  };
  const { causes } = await diagnoseCluster(t, withLearner(3n), { hasLeader: true, own });
  assert.match(JSON.stringify(causes[0]!.steps), /b:2379 --command-timeout 10m defrag".*The learner c/);
});

test('does not print a secret that stands in the place of the key for tokens', async (t) => {
  const report = await examine(t, pod(`--auth-token=jwt,sign-method=HS256,priv-key=${SECRET}`));
  assert.equal(report.causes[0]!.id, 'tls-file');
  assert.doesNotMatch(JSON.stringify(report), new RegExp(SECRET));
});

test('names the certificates of peers that answer, and not the network', async (t) => {
  const { causes } = await diagnoseCluster(t, (peer) => ({ ...peer, distrust: 'CERT_HAS_EXPIRED' }), {
    hasLeader: false,
    ledMembers: MEMBERS.slice(1),
  });
  assert.deepEqual(
    causes.map(({ id }) => id),
    ['peer-untrusted'],
  );
});

test('recovers a lost quorum only together with the data of the other survivor', async (t) => {
  const lost = ['d', 'e', 'f'].map((name, at) => ({
    ...MEMBERS[0]!,
    id: BigInt(at + 4),
    name,
    peerUrls: [`http://${name}:2380`],
  }));
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    hasLeader: false,
    own: { peer: { url: '', clusterId: 7n, members: [...MEMBERS, ...lost] } },
  });
  assert.match(JSON.stringify(causes[0]!.steps), /etcdkit recover \S+ copy-of-b copy-of-c --keep-tail/);
});

test('names a revocation list in PEM only for a version that needs DER', async (t) => {
  const revocationLists = [{ path: '/a.crl', format: 'PEM', serials: new Set<string>() } as const];
  const causesOf = async (release: string): Promise<string[]> =>
    diagnose(await factsOf(t, { revocationLists, own: { metrics: { ...METRICS, release } } })).causes.map(
      ({ id }) => id,
    );
  assert.deepEqual([await causesOf('3.6.5'), await causesOf('3.5.9')], [['tls-file'], []]);
});

test('names both absent voters if one is down and the other rejects this member', async (t) => {
  const failing = ({ url }: Peer): Peer => {
    const isDown = url.includes('//b');
    return {
      url,
      failure: { kind: isDown ? 'silent' : 'rejected', reason: 'no', isAboutCertificate: !isDown },
    };
  };
  const { causes } = await diagnoseCluster(t, failing, { hasLeader: false });
  assert.deepEqual(
    causes.map(({ id, proof }) => [id, proof.length]),
    [['peer-untrusted', 2]],
  );
});

test('warns of a peer without a leader, and does not judge one without a client port', async (t) => {
  const leaderless = await diagnoseCluster(
    t,
    (peer) => ({ ...peer, metrics: { ...peer.metrics!, hasLeader: false } }),
    { hasLeader: true },
  );
  assert.ok(leaderless.warnings.some(({ id }) => id === 'peer-down'));
  const hashes = new Map(MEMBERS.map(({ id }) => [id, { hash: 1, hashRevision: 5, compactRevision: -1 }]));
  const { notChecked } = await diagnoseCluster(t, (peer) => ({ ...peer, metrics: undefined }), {
    hasLeader: true,
    hashes,
  });
  assert.match(notChecked.find(({ id }) => id === 'diverged')!.reason, /client port/);
});

test('drops a variable that the unit unsets', async (t) => {
  const files = unit('DAEMON_ARGS=--name=a\nETCD_NAME=b');
  const dropIn = { 'etc/systemd/system/etcd.service.d/a.conf': '[Service]\nUnsetEnvironment=ETCD_NAME\n' };
  assert.deepEqual((await examine(t, { ...files, ...dropIn })).causes, []);
});

test('names a single member that another cluster has called in the last minute', async (t) => {
  const run = {
    startedMs: 0,
    stoppedAfterMs: undefined,
    lastError: undefined,
    isFatal: false,
    foreignRequestMs: 0,
  };
  const isNamedAt = async (nowMs: number): Promise<boolean> =>
    diagnose(await factsOf(t, { nowMs, runs: [run] })).causes.some(({ id }) => id === 'new-cluster');
  assert.deepEqual([await isNamedAt(59_000), await isNamedAt(61_000)], [true, false]);
});

test('warns of a single member that has begun anew beside its former data', async (t) => {
  const warningsAt = async (revision: number): Promise<string[]> =>
    diagnose(await factsOf(t, { formerData: { memberDir: '/old', revision } })).warnings.map(({ id }) => id);
  assert.ok((await warningsAt(9)).includes('new-cluster'));
  assert.ok(!(await warningsAt(1)).includes('new-cluster'));
});

test('does not blame signals for the end of a member without a WAL, or for old runs', async (t) => {
  const run = {
    startedMs: 0,
    stoppedAfterMs: 9,
    foreignRequestMs: 0,
    lastError: undefined,
    isFatal: false,
  };
  const isNamedWith = async (wal: 'used' | 'absent', nowMs = 99): Promise<boolean> =>
    diagnose(await factsOf(t, { nowMs, isRunning: false, runs: [run, run], data: { wal } })).causes.some(
      ({ id }) => id === 'killed',
    );
  assert.deepEqual(
    [await isNamedWith('used'), await isNamedWith('absent'), await isNamedWith('used', 3_600_000)],
    [true, false, false],
  );
});

test('names a changed CA file only if the member lacks the leader of the others', async (t) => {
  const { host, pairs } = await factsOf(t, {});
  const loaded = { host, pairs, missingFiles: [], revocationLists: [], changedCaFiles: ['/ca.crt'] };
  const causesWith = async (hasLeader: boolean): Promise<string[]> =>
    (await diagnoseCluster(t, (peer) => peer, { hasLeader, loaded })).causes.map(({ id }) => id);
  assert.deepEqual([await causesWith(false), await causesWith(true)], [['ca-not-loaded'], []]);
});

test('names the path, and no loss, if the data of the member lies in another directory', async (t) => {
  const { causes } = await diagnoseCluster(t, (peer) => peer, {
    hasLeader: false,
    isRunning: false,
    own: {},
    data: { wal: 'absent' },
    siblingMembers: [
      { dataDir: '/other', id: 9n, clusterId: 7n, names: [] },
      { dataDir: '/alone', id: 1n, clusterId: 8n, names: [] },
      { dataDir: '/old', id: 1n, clusterId: 7n, names: [] },
    ],
  });
  assert.match(causes[0]!.summary, /name another directory/);
  assert.match(causes[0]!.proof[1]!, /^\/old /);
});

test('names a missing revocation list only for a listener with TLS', async (t) => {
  const list = '--peer-crl-file=/etc/kubernetes/pki/etcd/none.crl';
  assert.deepEqual((await examine(t, pod(list))).causes, []);
  const { causes } = await examine(t, pod(list, '--listen-peer-urls=https://127.0.0.1:2380'));
  assert.match(causes[0]!.proof.join(), /none.crl does not exist/);
});

test('does not print a key that stands in the place of its path', async (t) => {
  const key = `--peer-key-file=/etc/kubernetes/pki/etcd/-----BEGIN PRIVATE KEY-----${SECRET}`;
  const report = await examine(t, pod('--peer-cert-file=/etc/kubernetes/pki/etcd/-----BEGIN', key));
  assert.match(JSON.stringify(report), /in the place of its path/);
  assert.doesNotMatch(JSON.stringify(report), new RegExp(SECRET));
});

test('judges no settings that depend on a value of the kubelet', async (t) => {
  const manifest = pod('--name=$(NODE)')[MANIFEST]!.replace(
    /^( +)image:/m,
    '$1env: [{ name: NODE, valueFrom: {} }]\n$&',
  );
  await assert.rejects(examine(t, { [MANIFEST]: manifest }), { code: 'host.unresolved' });
});

test('does not start a member that would found a new cluster', async (t) => {
  const report = await examine(t, {
    'etc/kubernetes/etcd.yaml': pod()[MANIFEST]!,
    'etc/kubernetes/manifests/.keep': '',
  });
  assert.equal(report.causes[0]!.id, 'manifest-moved');
  assert.deepEqual(
    report.causes[0]!.steps.flatMap(({ commands }) => commands),
    [],
  );
  assert.match(doctorText(report), /^ +# mv /m);
});

for (const kind of ['k3s', 'rke2'])
  test(`checks the certificates of ${kind} against its two CAs`, async (t) => {
    const server = `/var/lib/rancher/${kind}/server`;
    const [ofClients, ofPeers] = [
      await Authority.create('server-ca', 99),
      await Authority.create('peer-ca', 99),
    ];
    const filesWith = async (until: number): Promise<Record<string, string>> => {
      const files = {
        [`${server}/tls/etcd/server-ca.crt`]: ofClients.cert,
        [`${server}/tls/etcd/peer-ca.crt`]: ofPeers.cert,
      };
      for (const [name, authority] of [
        ['server-client', ofClients],
        ['client', ofClients],
        ['peer-server-client', ofPeers],
      ] as const) {
        const { cert, key } = await authority.issue({ names: ['10.0.0.1'], from: -9, until });
        Object.assign(files, {
          [`${server}/tls/etcd/${name}.crt`]: cert,
          [`${server}/tls/etcd/${name}.key`]: key,
        });
      }
      const group = (name: string, ca: string): string =>
        `{ cert-file: ${server}/tls/etcd/${name}.crt, key-file: ${server}/tls/etcd/${name}.key, trusted-ca-file: ${server}/tls/etcd/${ca}.crt }`;
      const config = [
        `data-dir: ${server}/db/etcd`,
        'listen-client-urls: https://10.0.0.1:2379',
        'advertise-client-urls: https://10.0.0.1:2379',
        'listen-peer-urls: https://10.0.0.1:2380',
        `client-transport-security: ${group('server-client', 'server-ca')}`,
        `peer-transport-security: ${group('peer-server-client', 'peer-ca')}`,
      ];
      return { ...files, [`${server}/db/etcd/config`]: config.join('\n') };
    };
    assert.deepEqual((await examine(t, await filesWith(60))).causes, []);
    assert.match(
      doctorText(await examine(t, await filesWith(10))),
      /WARNING: a certificate expires within 10 days/,
    );
    assert.match(
      doctorText(await examine(t, await filesWith(-1))),
      new RegExp(`has expired[^]*${kind}\\s+certificate\\s+rotate`),
    );
  });

test('the documentation lists every id', () => {
  const page = readFileSync(join(projectRoot(), 'docs/doctor.md'), 'utf8');
  assert.deepEqual(
    CAUSE_IDS.filter((id) => !page.includes(`\`${id}\``)),
    [],
  );
});

for (const kind of ['k3s', 'rke2'])
  for (const [state, name] of [
    ['empty', 'config'],
    ['missing', 'member/other'],
  ])
    test(`${kind} with a configuration that is ${state} is not judged by the defaults of etcd`, async (t) => {
      const dataDir = `var/lib/rancher/${kind}/server/db/etcd`;
      const report = await examine(t, { [`${dataDir}/${name}`]: '', [`${dataDir}/name`]: 'n-1' });
      assert.deepEqual([report.verdict, report.host.name], ['UNDECIDED', 'n-1']);
      assert.ok(report.host.dataDir.endsWith(dataDir));
      assert.ok(report.notChecked.find(({ id }) => id === 'permissions')?.reason.endsWith(`it is ${state}`));
    });

test('draws no conclusion from the defaults if the configuration file is missing', async (t) => {
  const { causes, notChecked } = await examine(t, unit('ETCD_CONFIG_FILE=/gone.yaml'));
  assert.deepEqual(
    causes.map(({ id }) => id),
    ['bad-setting'],
  );
  assert.ok(notChecked.some(({ id }) => id === 'data-detached'));
});

test('names an unreadable database although the WAL is missing too', async (t) => {
  const causeWith = async (database: string | Uint8Array): Promise<string | undefined> =>
    (await examine(t, { ...pod(), 'var/lib/etcd/member/snap/db': database })).causes[0]?.id;
  assert.deepEqual(
    [await causeWith('\0'.repeat(32_768)), await causeWith('')],
    ['database-damaged', undefined],
  );
  const truncated = readFileSync(fixture('snap/snap-3.6.db')).subarray(0, 8192);
  assert.equal(await causeWith(truncated), 'database-damaged');
});

test('prints commands that select the same installation', async (t) => {
  const root = hostTree(t, {
    [MANIFEST]: podManifest({ args: ['--data-dir=/var/lib/etcd', '--tokn=1'] }),
    'etc/machine-id': 'another',
    'etc/systemd/system/multi-user.target.wants/etcd.service': '',
    'etc/systemd/system/etcd.service': '[Service]\nExecStart=/usr/bin/etcd --data-dir /srv/etcd\n',
  });
  const { causes } = await diagnoseHost({ root, installation: 'kubeadm' }, plainContext());
  const command = causes[0]!.steps.flatMap(({ commands }) => commands).at(-1)!;
  assert.equal(findHost({ root, installation: command.split('--installation ')[1] }).kind, 'kubeadm');
});

test('names a pair of peer-auto-tls that does not load', async (t) => {
  const folder = 'var/lib/etcd/fixtures/peer';
  const files = { ...pod('--peer-auto-tls'), [`${folder}/cert.pem`]: '', [`${folder}/key.pem`]: '' };
  const [cause] = (await examine(t, files)).causes;
  assert.equal(cause!.id, 'tls-file');
  assert.match(JSON.stringify(cause!.steps), /mv \S+fixtures\/peer /);
});

test('does not take the data behind an invalid manifest for checked', async (t) => {
  const { causes, notChecked } = await examine(t, { [MANIFEST]: 'kind: Pod\n\tspec: [' });
  assert.match(causes[0]!.steps[0]!.text, /can found a second cluster/);
  assert.ok(notChecked.some(({ id }) => id === 'data-wiped'));
});
