// The steps for a lost kubeadm node. They run in a shell, in which kubeadm, kubectl and curl only record their calls.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { shellQuote } from '../../../../src/base/text/shell.ts';
import { readMemberSummary } from '../../../../src/datadir/summary.ts';
import type { ToolError } from '../../../../src/errors.ts';
import { PKI_FILES } from '../../../../src/host/api-server-files.ts';
import { doctor, restore, type RestoreOptions } from '../../../../src/index.ts';
import { encodeManifest } from '../../../../src/input/manifest.ts';
import { TAR_END, tarEntry } from '../../../support/archives.ts';
import { hostTree, podManifest } from '../../../support/host-trees.ts';
import { type ObjectWrites, writeKubeBackup } from '../../../support/kubernetes.ts';
import { needsLinux } from '../../../support/needs.ts';
import { projectRoot } from '../../../support/project.ts';
import { scratch } from '../../../support/scratch.ts';

const ETCDKIT = [process.execPath, join(projectRoot(), 'bin', 'etcdkit.js')].map(shellQuote).join(' ');
const NEW_NODE = { initialCluster: 'new=https://192.0.2.9:2380' };

const controlPlaneNode = (name: string, address: string): ObjectWrites[number] => [
  `minions/${name}`,
  [
    'Node',
    {
      metadata: { labels: { 'node-role.kubernetes.io/control-plane': '' } },
      status: { addresses: [{ type: 'InternalIP', address }] },
    },
  ],
];

function writeCluster(t: TestContext, settings = ''): string {
  const ClusterConfiguration = `apiVersion: kubeadm.k8s.io/v1beta3\nkubernetesVersion: v1.30.1\n${settings}`;
  const metadata = { creationTimestamp: '2026-01-01T00:00:00Z' };
  return writeKubeBackup(join(scratch(t), 'b.db'), [
    ['configmaps/kube-system/kubeadm-config', ['ConfigMap', { metadata, data: { ClusterConfiguration } }]],
    ['configmaps/kube-system/kubelet-config', ['ConfigMap', { data: { kubelet: 'maxPods: 7' } }]],
    controlPlaneNode('cp1', '192.0.2.1'),
    controlPlaneNode('cp2', '192.0.2.2'),
    ['minions/worker', ['Node']],
  ]);
}

/** Returns the path of a bundle with that backup and these included files. */
function writeBundle(backup: string, names: readonly string[]): string {
  const entries = [
    { name: 'snapshot.db', content: readFileSync(backup) },
    ...names.map((name) => ({ name: `included-files/${name}`, content: Buffer.from(name) })),
  ];
  const parts = entries.map(({ name, content }) => ({
    name,
    sizeBytes: content.length,
    sha256: hash('sha256', content),
  }));
  const facts = { takenAt: new Date(0).toISOString(), madeWith: 'etcdkit 0', damage: [], parts };
  const manifest = { name: 'manifest.json', content: encodeManifest({ kind: 'backup', ...facts }) };
  writeFileSync(
    `${backup}.tar`,
    Buffer.concat([...[manifest, ...entries].map((entry) => tarEntry(entry)), TAR_END]),
  );
  return `${backup}.tar`;
}

async function restoreOn(root: string, backup: string, options: RestoreOptions = NEW_NODE) {
  const out = join(root, 'out');
  const { steps } = await restore(backup, { root, allMembers: out, ...options });
  const configName = readdirSync(out).find((name) => name.endsWith('.yaml'));
  return {
    text: steps.map(({ text }) => text).join('\n'),
    script: steps.flatMap(({ commands }) => commands).join('\n'),
    config: configName ? readFileSync(join(out, configName), 'utf8') : '',
  };
}

/** Returns the calls of kubeadm and kubectl, up to the first failure. */
function paste(script: string, { isEndpointUp = false, hasKubelet = true } = {}): string[] {
  const stubs = `set -e; etcdkit() { ${ETCDKIT} "$@"; }; curl() { ${isEndpointUp}; }
    kubeadm() { echo "kubeadm $1"; }; kubectl() { echo "kubectl \${*:5}"; }
    ${hasKubelet ? 'kubelet() { :; }' : 'hash() { PATH=/none builtin hash "$@"; }'}`;
  const { stdout } = spawnSync('bash', ['--norc', '-c', `${stubs}\n${script}`], { encoding: 'utf8' });
  return stdout.split('\n').filter(Boolean);
}

test('starts kubeadm on the restored data, and deletes the dead nodes', needsLinux('bash'), async (t) => {
  const root = hostTree(t, {});
  const { text, script, config } = await restoreOn(
    root,
    writeCluster(t, 'etcd: {local: {dataDir: /data/etcd}}'),
  );
  assert.match(
    text,
    /^go on only if all nodes of the control plane are gone for good \(cp1 and cp2\), and on one host only/,
  );
  assert.match(text, /kubectl of v1\.30\.1 /);
  assert.match(text, /the backup lacks \/etc\/kubernetes\/pki\/ca\.crt, /);
  assert.doesNotMatch(script, /\b(?:ssh|scp)\b/);
  assert.match(config, /^apiVersion: "kubeadm\.k8s\.io\/v1beta3"\n[^]*"advertiseAddress":"192\.0\.2\.9"/);
  assert.match(
    config,
    /"name":"new","ignorePreflightErrors":\["DirAvailable--data-etcd"\][^]*---\nmaxPods: 7\n$/,
  );

  const start = script.split('\n').find((line) => line.includes('kubeadm init'))!;
  assert.deepEqual(paste(start), [], 'kubeadm would found an empty cluster');
  assert.deepEqual(paste(script), ['kubeadm init', 'kubectl delete node cp1 cp2']);
  const { schema } = readMemberSummary({
    memberDir: join(root, 'data/etcd/member'),
    walDir: join(root, 'data/etcd/member/wal'),
  });
  assert.deepEqual(
    schema?.members.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`),
    [NEW_NODE.initialCluster],
  );
});

test('makes one member of a backup of three', needsLinux('bash'), async (t) => {
  const three = join(scratch(t), 'three');
  const initialCluster = [1, 2, 3].map((number) => `cp${number}=https://192.0.2.${number}:2380`).join();
  await restore(writeCluster(t), { root: hostTree(t, {}), allMembers: three, initialCluster });
  const root = hostTree(t, { 'etc/hostname': 'new' });
  const { script } = await restoreOn(root, join(three, 'cp1.etcd'), {});
  assert.deepEqual(paste(script), ['kubeadm init', 'kubectl delete node cp1 cp2']);
  const memberDir = join(root, 'var/lib/etcd/member');
  const { schema } = readMemberSummary({ memberDir, walDir: join(memberDir, 'wal') });
  assert.deepEqual(
    schema?.members.map(({ name }) => name),
    ['new'],
  );
});

test('keeps the node whose name this host has', async (t) => {
  const { script, config } = await restoreOn(hostTree(t, { 'etc/hostname': 'CP2\n' }), writeCluster(t), {});
  assert.match(config, /"name":"cp2"/);
  assert.match(script, / delete node cp1$/);
});

test('moves an endpoint that was the address of a dead node', async (t) => {
  const backup = writeCluster(t, 'controlPlaneEndpoint: 192.0.2.2:8443');
  const moved = await restoreOn(hostTree(t, {}), backup);
  assert.match(moved.config, /"bindPort":8443[^]*^controlPlaneEndpoint: "192\.0\.2\.9:8443"$/m);
  assert.match(moved.text, /replace 192\.0\.2\.2:8443 with 192\.0\.2\.9:8443/);
  const same = await restoreOn(hostTree(t, {}), backup, { initialCluster: 'new=https://192.0.2.2:2380' });
  assert.doesNotMatch(same.text, /replace 192/);
});

test('does not run kubeadm while the endpoint has an API server', needsLinux('bash'), async (t) => {
  const backup = writeCluster(t, 'controlPlaneEndpoint: api.invalid:443');
  for (const isEndpointUp of [true, false]) {
    const root = hostTree(t, {});
    const { script, config } = await restoreOn(root, backup);
    assert.match(config, /"bindPort":6443[^]*^controlPlaneEndpoint: api\.invalid:443$/m);
    assert.equal(paste(script, { isEndpointUp }).length, isEndpointUp ? 0 : 2);
    assert.equal(existsSync(join(root, 'var/lib/etcd')), !isEndpointUp);
    const start = script.split('\n').find((line) => line.includes('kubeadm init'))!;
    assert.deepEqual(paste(start, { isEndpointUp: true }), []);
  }
});

test('places neither keys nor data on a host without a kubelet', needsLinux('bash'), async (t) => {
  const root = hostTree(t, {});
  const { script } = await restoreOn(root, writeBundle(writeCluster(t), ['etc/kubernetes/pki/ca.key']));
  assert.deepEqual(paste(script, { hasKubelet: false }), []);
  assert.deepEqual(
    ['etc/kubernetes', 'var/lib/etcd'].filter((path) => existsSync(join(root, path))),
    [],
  );
});

test('offers no command on a worker', async (t) => {
  const { text, script } = await restoreOn(
    hostTree(t, { 'etc/kubernetes/kubelet.conf': '' }),
    writeCluster(t),
  );
  assert.match(text, /^this host is a node of a cluster/);
  assert.equal(script, '');
});

test('places only the included files that kubeadm cannot issue', needsLinux('bash'), async (t) => {
  const settings = `apiServer:
  extraArgs: {audit-policy-file: /in/policy.yaml}
  extraVolumes: [{hostPath: /etc/kubernetes/audit, mountPath: /in}]`;
  const placed = ['audit/policy.yaml', ...PKI_FILES.map((name) => `pki/${name}`)];
  const names = [...placed, 'pki/apiserver.crt', 'kubelet.conf'].map((name) => `etc/kubernetes/${name}`);
  const root = hostTree(t, {});
  const { text, script } = await restoreOn(root, writeBundle(writeCluster(t, settings), names));
  assert.doesNotMatch(text, /lacks/);
  paste(script);
  assert.deepEqual(
    names.filter((name) => existsSync(join(root, name))),
    names.slice(0, placed.length),
  );
});

test('offers no start beside the data of a member', async (t) => {
  const root = hostTree(t, { 'data/member/wal/0.wal': '' });
  const { text, script } = await restoreOn(root, writeCluster(t, 'etcd: {local: {dataDir: /data}}'));
  assert.match(text, /has a member, which may be newer/);
  assert.equal(script, '');
});

const POD = { 'etc/kubernetes/manifests/etcd.yaml': podManifest({ args: ['--name=other'] }) };
const OTHER_CASES: ReadonlyArray<[title: string, Record<string, string>, settings: string, RestoreOptions]> =
  [
    ['on a host with etcd', POD, '', NEW_NODE],
    ['on a host of another distribution', { 'var/lib/k0s/a': '' }, '', NEW_NODE],
    ['for an external etcd', {}, 'etcd: {external: {endpoints: [a]}}', NEW_NODE],
    [
      'for several given members',
      {},
      '',
      { initialCluster: 'a=https://192.0.2.1:2380,b=https://192.0.2.2:2380' },
    ],
  ];
for (const [title, files, settings, options] of OTHER_CASES)
  test(`prints no steps for a new node ${title}`, async (t) => {
    const { script, config } = await restoreOn(hostTree(t, files), writeCluster(t, settings), options);
    assert.doesNotMatch(script, /kubeadm/);
    assert.equal(config, '');
  });

test('doctor leads to that restore only on a bare host', async (t) => {
  const readHint = (files: Record<string, string>): Promise<string | undefined> =>
    doctor({ root: hostTree(t, files) }).then(
      () => assert.fail('an etcd was found'),
      (error: ToolError) => error.hint,
    );
  assert.match(
    (await readHint({}))!,
    /only if all nodes .* gone for good.*: etcdkit restore BACKUP --all-members out$/,
  );
  assert.doesNotMatch((await readHint({ 'var/lib/k0s/a': '' }))!, /kubeadm/);
});
