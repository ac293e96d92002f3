/** Diagnoses the disks of other machines, for which only the files count. `test/doctor` has the running clusters. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseFacts, saveFacts } from '../../../src/host/doctor/saved-facts.ts';
import { findHost } from '../../../src/host/find.ts';
import { doctor } from '../../../src/index.ts';
import { Authority } from '../../support/authority.ts';
import { runCommand } from '../../support/command.ts';
import { diagnosisText, diagnoseRoot, examine, MANIFEST, pod, unit } from '../../support/doctor-facts.ts';
import { fixture } from '../../support/fixtures.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';
import { scratch } from '../../support/scratch.ts';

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
    assert.equal(report.cause?.id, 'bad-setting');
    assert.match(report.cause!.proof.join(), proof);
    assert.doesNotMatch(diagnosisText(report) + JSON.stringify(report), new RegExp(SECRET));
  });

test('names a flag that YAML has appended to the path above it', async (t) => {
  const { cause } = await examine(t, pod('--wal-dir=/var/lib/etcd/wal\n      - --name=a'));
  assert.match(cause!.proof.join(), /the line of --name is indented too far/);
});

test('names a manifest whose first line is lost', async (t) => {
  const { cause } = await examine(t, { [MANIFEST]: pod()[MANIFEST]!.replace(/^apiVersion.*\n/, '') });
  assert.match(cause!.proof.join(), /apiVersion is not v1/);
});

test('names a WAL directory that lies only in the container', async (t) => {
  const { cause } = await examine(t, pod('--wal-dir=/wal'));
  assert.deepEqual(
    [cause?.id, cause?.proof],
    ['data-off-volume', ['--wal-dir is /wal, which is on no volume of the host']],
  );
});

test('names the default data directory, which lies only in the container', async (t) => {
  const { cause } = await examine(t, { [MANIFEST]: podManifest({ args: ['--name=a'] }) });
  assert.match(cause!.proof.join(), /not set, so etcd uses a.etcd, which is on no volume/);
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
  const { cause } = await examine(t, pod('--listen-peer-urls=https://127.0.0.1:2380'));
  assert.equal(cause?.id, 'tls-file');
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
  assert.equal(report.facts.lastError, 'discovery failed: bad token=*** at https://***@h');
  assert.match(report.notChecked.join(), /another machine/);
  assert.deepEqual(
    report.steps.flatMap(({ commands }) => commands),
    [],
  );
});

test('refuses to ask a peer about the files of another machine', async (t) => {
  const root = hostTree(t, { 'etc/machine-id': 'another', ...pod() });
  await assert.rejects(diagnoseRoot(root, ['http://127.0.0.1:1']), {
    code: 'usage',
  });
});

test('drops a variable that the unit unsets', async (t) => {
  const files = unit('DAEMON_ARGS=--name=a\nETCD_NAME=b');
  const dropIn = { 'etc/systemd/system/etcd.service.d/a.conf': '[Service]\nUnsetEnvironment=ETCD_NAME\n' };
  assert.equal((await examine(t, { ...files, ...dropIn })).cause, undefined);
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
    assert.equal((await examine(t, await filesWith(60))).cause, undefined);
    assert.match(
      diagnosisText(await examine(t, await filesWith(10))),
      /WARNING: a certificate expires within 30 days/,
    );
    assert.match(diagnosisText(await examine(t, await filesWith(-1))), /has expired[^]*certificate\s+rotate/);
  });

for (const kind of ['k3s', 'rke2'])
  for (const [state, name] of [
    ['empty', 'config'],
    ['missing', 'member/other'],
  ])
    test(`${kind} with a configuration that is ${state} is not judged by the defaults of etcd`, async (t) => {
      const dataDir = `var/lib/rancher/${kind}/server/db/etcd`;
      const report = await examine(t, { [`${dataDir}/${name}`]: '', [`${dataDir}/name`]: 'n-1' });
      assert.deepEqual([report.verdict, report.facts.settings.name], ['UNDECIDED', 'n-1']);
      assert.ok(report.facts.host.dataDir.endsWith(dataDir));
    });

test('replays facts of RKE2 that lack its directory', async (t) => {
  const { facts } = await examine(t, { 'var/lib/rancher/rke2/server/db/etcd/config': 'name: a' });
  const control = { kind: 'rke2', unit: 'rke2-server' };
  const host = { ...facts.host, source: '/data/server/db/etcd/config', control };
  const replayed = parseFacts(
    JSON.stringify({ facts: saveFacts({ ...facts, host } as never) }),
    'facts.json',
  );
  assert.deepEqual(replayed.host.control, { ...control, rancherDir: '/data' });
});

test('draws no conclusion from the defaults if the configuration file is missing', async (t) => {
  const { cause } = await examine(t, unit('ETCD_CONFIG_FILE=/gone.yaml'));
  assert.equal(cause?.id, 'bad-setting');
});

test('names an unreadable database although the WAL is missing too', async (t) => {
  const causeWith = async (database: string | Uint8Array): Promise<string | undefined> =>
    (await examine(t, { ...pod(), 'var/lib/etcd/member/snap/db': database })).cause?.id;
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
  const { steps } = await doctor({ root, installation: 'kubeadm' });
  const command = steps.flatMap(({ commands }) => commands).at(-1)!;
  assert.equal(findHost({ root, installation: command.split('--installation ')[1] }).kind, 'kubeadm');
});

test('names an unknown flag of etcd 3.4 from its log', async (t) => {
  const manifest = podManifest({ args: ['--data-dir=/var/lib/etcd', '--nope=1'], image: 'etcd:3.4.13-0' });
  const causeAfter = async (flag: string): Promise<string[] | undefined> => {
    const log = `t stderr F flag provided but not defined: -${flag}\n`;
    return (await examine(t, { [MANIFEST]: manifest, 'var/log/pods/kube-system_etcd-a_1/etcd/0.log': log }))
      .cause?.proof;
  };
  assert.deepEqual(await causeAfter('nope'), ['etcd has no flag --nope']);
  assert.equal(await causeAfter('corrected'), undefined);
});

test('names the file with the settings, and not the unit of the package', async (t) => {
  const { steps } = await examine(t, unit('ETCD_INITIAL_CLUSTER_STATE=old'));
  assert.match(steps[0]!.text, /^Correct the setting in \S+\/etc\/default\/etcd\.$/);
});

test('warns of a restored directory until it is in place', async (t) => {
  const root = hostTree(t, { 'etc/machine-id': 'another', ...pod(), 'var/lib/etcd/.keep': '' });
  const restored = join(root, 'var/lib/etcd-from-backup');
  await runCommand(['restore', fixture('snap/snap-3.6.db'), '--data-dir', restored, '--root', root]);
  const [warning] = (await diagnoseRoot(root)).warnings;
  assert.equal(warning?.id, 'unused-restore');
  assert.match(
    warning.proof.join(),
    /etcd-from-backup\/member is a restore.*etcd uses \S+\/etcd\/member, by the hostPath/,
  );
  cpSync(restored, join(root, 'var/lib/etcd'), { recursive: true });
  assert.ok((await diagnoseRoot(root)).warnings.every(({ id }) => id !== 'unused-restore'));
});

test('names the expired certificates of the control plane, also in a kubeconfig', async (t) => {
  const { cert } = await (await Authority.create('ca', 99)).issue({ from: -9, until: -1 });
  const { cause } = await examine(t, {
    ...pod(),
    'etc/kubernetes/pki/apiserver.crt': cert,
    'etc/kubernetes/admin.conf': `    client-certificate-data: ${btoa(cert)}\n    client-key-data: ${SECRET}\n`,
  });
  assert.equal(cause?.id, 'certificate-expired');
  assert.match(cause.proof[0]!, /^expired at \S+ \S+apiserver\.crt, \S+admin\.conf$/);
});

test('replays its own output', async (t) => {
  const root = hostTree(t, { 'etc/machine-id': 'another', ...pod('--tokn=1') });
  const file = join(scratch(t), 'facts.json');
  const { stdout } = await runCommand(['doctor', '--root', root, '--json']);
  writeFileSync(file, stdout);
  const replayed = await runCommand(['doctor', '--facts', file, '--json']);
  assert.deepEqual([replayed.exitCode, JSON.parse(replayed.stdout)], [3, JSON.parse(stdout)]);
  assert.equal((await runCommand(['doctor', '--facts', file, '--compare'])).exitCode, 2);
  assert.equal((await runCommand(['member', 'replace', '--facts', file])).exitCode, 2);
});
