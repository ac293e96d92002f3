import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { hostConnectionOf } from '../../src/host/certificates.ts';
import { assertDataReachable, findHost, findMembers } from '../../src/host/find.ts';
import { dataDirOf, type Host } from '../../src/host/host.ts';
import { Root } from '../../src/host/root.ts';
import { settingText } from '../../src/host/settings/launch.ts';
import { launchErrorsOf } from '../../src/host/settings/launch-errors.ts';
import { judgeSettings } from '../../src/host/settings/version-check.ts';
import { hostTree, podManifest, UNIT_TEXT } from '../support/host-trees.ts';

const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';
const UNIT = 'lib/systemd/system/etcd.service';
const ENABLED = { [UNIT]: UNIT_TEXT, 'etc/systemd/system/multi-user.target.wants/etcd.service': '' };
const POD = podManifest({ args: ['--name=cp1', '--data-dir=/var/lib/etcd/sub'], dataPath: '/mnt/restored' });

const apiServer = (url: string): Record<string, string> => ({
  'etc/kubernetes/manifests/kube-apiserver.yaml': podManifest({ args: [`--etcd-servers=${url}`] }).replace(
    '- etcd\n',
    '- kube-apiserver\n',
  ),
});
const hostIn = (t: TestContext, files: Record<string, string>): Host =>
  findHost({ root: hostTree(t, files) });
const summaryOf = (host: Host): string[] => [
  host.kind,
  settingText(host.settings, 'name'),
  dataDirOf(host).slice(host.root.path.length),
];

const FOUND: ReadonlyArray<[title: string, files: Record<string, string>, expected: string[]]> = [
  ['a static pod, through its volume', { [MANIFEST]: POD }, ['kubeadm', 'cp1', '/mnt/restored/sub']],
  [
    'a static pod in the staticPodPath of the kubelet',
    { 'srv/pods/etcd.yaml': POD, 'var/lib/kubelet/config.yaml': 'staticPodPath: "/srv/pods/"\n' },
    ['kubeadm', 'cp1', '/mnt/restored/sub'],
  ],
  [
    'a configuration file with capitals in its keys',
    { [UNIT]: UNIT_TEXT, 'etc/default/etcd': 'ETCD_CONFIG_FILE=/c', c: 'name: a\nName: b\nData-dir: /d\n' },
    ['systemd', 'a', '/d'],
  ],
  [
    'a static pod among the separators of YAML',
    { [MANIFEST]: `# etcd\n---\n${POD}---\n` },
    ['kubeadm', 'cp1', '/mnt/restored/sub'],
  ],
  [
    'a static pod beside an unused unit',
    { [MANIFEST]: POD, [UNIT]: UNIT_TEXT },
    ['kubeadm', 'cp1', '/mnt/restored/sub'],
  ],
  [
    'a stopped static pod',
    { 'etc/kubernetes/etcd.yaml': POD, ...apiServer('https://127.0.0.1:2379') },
    ['kubeadm', 'cp1', '/mnt/restored/sub'],
  ],
  [
    'a unit with a wrapper, a state directory and a pattern of files',
    {
      [UNIT]:
        '[Service]\nStateDirectory=db\nEnvironmentFile=/etc/etcd/*.conf\nExecStart=/usr/bin/ionice -c2 /usr/bin/etcd --data-dir ${STATE_DIRECTORY}\n',
      'etc/etcd/a.conf': 'ETCD_NAME=db2\n',
    },
    ['systemd', 'db2', '/var/lib/db'],
  ],
  [
    'the unit of Debian',
    { [UNIT]: UNIT_TEXT, 'etc/hostname': 'db1\n' },
    ['systemd', 'db1', '/var/lib/etcd/default'],
  ],
  [
    'an environment file that overrides the unit',
    {
      [UNIT]: UNIT_TEXT,
      'etc/default/etcd': '# ETCD_NAME=no\nETCD_NAME="a b"\nETCD_DATA_DIR=/srv/\\\netcd \n',
    },
    ['systemd', 'a b', '/srv/etcd'],
  ],
  [
    'text after the quotes of a variable',
    { [UNIT]: UNIT_TEXT, 'etc/default/etcd': 'ETCD_NAME="a" \'b\'c\nETCD_DATA_DIR="/srv" # data\n' },
    ['systemd', 'abc', '/srv# data'],
  ],
  [
    'a drop-in with flags',
    {
      [UNIT]: UNIT_TEXT,
      'etc/systemd/system/etcd.service.d/a.conf':
        '[Service]\nEnvironment=\nWorkingDirectory=/srv\nExecStart=\nExecStart=/opt/etcd \\\n  --name x\n',
    },
    ['systemd', 'x', '/srv/x.etcd'],
  ],
  [
    'a configuration file that replaces flags and variables',
    {
      [UNIT]: UNIT_TEXT,
      'etc/default/etcd': 'DAEMON_ARGS=--config-file /etc/etcd.yml --name=flag',
      'etc/etcd.yml': 'name: first\nname: file\n',
    },
    ['systemd', 'file', '/file.etcd'],
  ],
  [
    'an instance of a template with a bound data directory',
    {
      'lib/systemd/system/etcd@.service':
        '[Service]\nBindPaths=/opt/data:/data\nExecStart=/usr/bin/etcd --name %i --data-dir /data --\n',
      'etc/systemd/system/multi-user.target.wants/etcd@main.service': '',
    },
    ['systemd', 'main', '/opt/data'],
  ],
  [
    'a static pod behind a proxy in the same pod',
    { [MANIFEST]: POD.replace(/^( *)containers:\n( *)/m, '$&- command: [etcd, grpc-proxy, start]\n$2') },
    ['kubeadm', 'cp1', '/mnt/restored/sub'],
  ],
  ...['k3s', 'rke2'].map((kind): (typeof FOUND)[number] => [
    kind,
    {
      [`var/lib/rancher/${kind}/server/db/etcd/config`]: `name: n-0a1b2c3d\ndata-dir: /var/lib/rancher/${kind}/server/db/etcd\n`,
    },
    [kind, 'n-0a1b2c3d', `/var/lib/rancher/${kind}/server/db/etcd`],
  ]),
  [
    'a process',
    {
      'proc/7/cmdline': '/bin/etcd\0--name\0p\0',
      'proc/7/environ': 'ETCD_DATA_DIR=/d\0',
      'proc/8/cmdline': 'man\0etcd\0',
    },
    ['process', 'p', '/d'],
  ],
];

for (const [title, files, expected] of FOUND)
  test(`finds ${title}`, (t) => assert.deepEqual(summaryOf(hostIn(t, files)), expected));

test('reads an alias and its drop-ins as a part of its unit', (t) => {
  const root = hostTree(t, {
    [UNIT]: UNIT_TEXT,
    'etc/default/etcd': 'ETCD_DATA_DIR=/data',
    'etc/systemd/system/etcd2.service.d/name.conf': '[Service]\nEnvironment=ETCD_NAME=other',
  });
  symlinkSync(`/${UNIT}`, join(root, 'etc/systemd/system/etcd2.service'));
  const host = findHost({ root });
  assert.deepEqual([dataDirOf(host), settingText(host.settings, 'name')], [join(root, 'data'), 'other']);
  symlinkSync('/dev/null', join(root, 'etc/systemd/system/etcd.service'));
  assert.throws(() => findHost({ root }), /is masked/);
});

test('rejects a drop-in that adds a second command', (t) => {
  const errorsWith = (reset: string): number =>
    hostIn(t, {
      ...ENABLED,
      'etc/systemd/system/etcd.service.d/a.conf': `[Service]\n${reset}\nExecStart=/bin/etcd`,
    }).settings.errors.length;
  assert.deepEqual([errorsWith(''), errorsWith('ExecStart=')], [1, 0]);
});

test('names a masked unit', (t) => {
  const root = hostTree(t, { [UNIT]: UNIT_TEXT, 'etc/systemd/system/.keep': '' });
  symlinkSync('/dev/null', join(root, 'etc/systemd/system/etcd.service'));
  assert.throws(() => findHost({ root }), /is masked/);
});

test('follows a credential of a unit to its file', (t) => {
  const { settings } = hostIn(t, {
    [UNIT]:
      '[Service]\nLoadCredential=key:/pki/a.key\nEnvironment=ETCD_KEY_FILE=%d/key\nExecStart=/usr/bin/etcd\n',
  });
  assert.equal(settingText(settings, 'key-file'), '/pki/a.key');
});

test('does not take the user of a unit for that of a command with +', (t) => {
  const uidWith = (prefix: string): number | undefined =>
    hostIn(t, {
      [UNIT]: `[Service]\nUser=etcd\nExecStart=${prefix}/usr/bin/etcd\n`,
      'etc/passwd': 'etcd:x:998:998::/:/bin/false\n',
    }).account?.uid;
  assert.deepEqual([uidWith(''), uidWith('+')], [998, undefined]);
});

test('rejects a manifest that mounts an unknown volume', (t) => {
  const { manifestFault } = hostIn(t, { [MANIFEST]: POD.replace(/etcd-data\n$/, 'etcd-dat\n') });
  const reason = 'the mount at /var/lib/etcd names a volume that the pod lacks';
  assert.deepEqual(manifestFault, { kind: 'invalid', reason });
});

test('does not guess the settings behind a shell or a script', (t) => {
  const hostWith = (line: string): unknown =>
    hostIn(t, {
      [UNIT]: `[Service]\nExecStart=${line}\n`,
      'opt/etcd': '#!/bin/sh\nexec /bin/etcd --data-dir /d "$@"\n',
    }).settings.errors;
  for (const script of ['GOMAXPROCS=$(nproc) etcd --name a', 'exec etcd >> /var/log/etcd.log 2>&1'])
    assert.deepEqual(hostWith(`/bin/sh -c "${script}"`), []);
  for (const script of [
    'etcd --name $(hostname)',
    'cd /d && exec etcd',
    'ETCD_NAME=a etcd',
    'etcd | tee log',
  ])
    assert.throws(() => hostWith(`/bin/sh -c "${script}"`), { code: 'host.unresolved' });
  assert.throws(() => hostWith('/opt/etcd'), { code: 'host.unresolved' });
});

test('lists several installations, and selects one', (t) => {
  const root = hostTree(t, { [MANIFEST]: POD, ...ENABLED });
  assert.throws(() => findHost({ root }), { code: 'host.several', hint: /etcd\.yaml[^]*etcd\.service/ });
  assert.equal(findHost({ root, installation: 'systemd' }).kind, 'systemd');
  assert.equal(findHost({ root, installation: join(root, MANIFEST) }).kind, 'kubeadm');
});

for (const [files, expected] of [
  [{ 'var/lib/k0s/x': '' }, { hint: /k0s restore/ }],
  [{ 'etc/kubernetes/manifests/etcd-pod.yaml': POD }, { hint: /cluster-restore/ }],
  [{ 'system/secrets/etcd/x': '' }, { hint: /talosctl/ }],
  [{ 'opt/bitnami/etcd/x': '' }, { hint: /ETCD_START_FROM_SNAPSHOT/ }],
  [{ 'var/lib/rancher/k3s/server/db/state.db': '' }, { message: /SQLite/ }],
  [{ 'etc/kubernetes/etcd.yaml': POD, ...apiServer('https://db1:2379') }, { message: /uses db1:2379/ }],
  [
    { 'lib/systemd/system/etcd-backup.service': '[Service]\nExecStart=/bin/tar cf /b /var/lib/etcd\n' },
    { message: /no static pod/ },
  ],
] as const)
  test(`reads no etcd from ${Object.keys(files)[0]}`, (t) =>
    assert.throws(() => hostIn(t, files), { code: 'host.none', ...expected }));

const withConfigFile = (t: TestContext, yaml: string): Host =>
  hostIn(t, {
    [UNIT]: UNIT_TEXT,
    'etc/default/etcd': 'DAEMON_ARGS=--config-file /etc/etcd.yml',
    'etc/etcd.yml': yaml,
  });

test('rejects a value of the wrong type only for the versions that know its key', (t) => {
  const host = withConfigFile(t, 'proxy: off\nlisten-client-urls: http://127.0.0.1:1\n');
  assert.deepEqual(launchErrorsOf(host.settings, ['3.6']), []);
  assert.match(launchErrorsOf(host.settings, ['3.5']).join(), /^proxy in .* has the wrong type$/);
  assert.equal(hostConnectionOf(host, []).endpoint, 'http://127.0.0.1:1');
});

test('does not take the default endpoint for that of an unreadable configuration', (t) => {
  for (const yaml of ['a: [', 'listen-client-urls: 1'])
    assert.throws(() => hostConnectionOf(withConfigFile(t, yaml), []), { code: 'host.unresolved' });
});

test('rejects a value of the v2 API from etcd 3.6 on', (t) => {
  const { settings } = hostIn(t, { [MANIFEST]: podManifest({ args: ['--v2-deprecation=not-yet'] }) });
  const counts = (['3.5', '3.6'] as const).map((to) => judgeSettings(settings, to, '').findings.length);
  assert.deepEqual(counts, [0, 1]);
});

test('takes pods that share nothing for separate installations', (t) => {
  const events = podManifest({ args: ['--listen-peer-urls=http://127.0.0.1:1'] }).replace(
    /^metadata:.*\n(?: .*\n)*/m,
    '',
  );
  const files = {
    [MANIFEST]: POD,
    'etc/kubernetes/manifests/events.yaml': `${events}metadata: { name: events }\n`,
  };
  assert.throws(() => hostIn(t, files), { code: 'host.several' });
});

test('does not take a pod with a shell and another name for a second manifest', (t) => {
  const helper =
    'apiVersion: v1\nkind: Pod\nmetadata: { name: backup }\nspec: { containers: [{ name: etcd, command: [sh] }] }\n';
  const files = { [MANIFEST]: POD, 'etc/kubernetes/manifests/backup.yaml': helper };
  assert.equal(
    hostIn(t, { ...files, 'etc/kubernetes/manifests/tools.yaml': helper }).manifestFault,
    undefined,
  );
});

test('names a stopped unit that starts a container', (t) => {
  const files = { [UNIT]: '[Service]\nExecStart=/usr/bin/docker run quay.io/coreos/etcd etcd\n' };
  assert.throws(() => hostIn(t, files), { code: 'host.unresolved', message: /etcd.service starts docker/ });
});

test('does not take a manifest with a shell for an invalid one', (t) => {
  const pod =
    'apiVersion: v1\nkind: Pod\nspec: { containers: [{ name: etcd, image: etcd, command: [/bin/sh, -c, exec etcd] }] }\n';
  assert.throws(() => hostIn(t, { [MANIFEST]: pod }), { code: 'host.unresolved', message: /through sh/ });
});

test('ignores what follows the end marker of a configuration', (t) => {
  assert.equal(settingText(withConfigFile(t, 'name: a\n...\nname: b\n').settings, 'name'), 'a');
});

test('reads only the first document of a configuration, and finds a port that it uses twice', (t) => {
  const { settings } = withConfigFile(t, 'listen-metrics-urls: http://127.0.0.1:2379\n---\n');
  assert.deepEqual(launchErrorsOf(settings), [
    'listen-client-urls and listen-metrics-urls both have 127.0.0.1:2379',
  ]);
});

test('finds k3s below the data-dir of its configuration or its unit, and not its old copy', (t) => {
  const files = {
    'var/lib/rancher/k3s/server/db/etcd/config': 'name: old',
    'a/server/db/etcd/config': 'name: a',
    'b/server/db/etcd/config': 'name: b',
    'etc/rancher/k3s/config.yaml.d/1.yaml': 'data-dir: /a',
  };
  const unit = {
    'etc/systemd/system/k3s.service': "[Service]\nExecStart=/bin/k3s server \\\n '--data-dir=/b'\n",
  };
  const nameIn = (more = {}): string | undefined =>
    findHost({ root: hostTree(t, { ...files, ...more }) }).settings.values.get('name')?.text;
  assert.deepEqual([nameIn(), nameIn(unit)], ['a', 'b']);
});

test('takes a mounted disk for another machine, even with the id of this one', (t) => {
  const root = hostTree(t, { 'etc/machine-id': new Root().read('/etc/machine-id') ?? '' });
  assert.equal(new Root(root).isForeign, false);
  mkdirSync(join(root, 'proc'));
  assert.equal(new Root(root).isForeign, true);
});

test('takes the peer URL of a restarted k3s from its listen URLs', (t) => {
  const config = 'listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380';
  const { settings } = findHost({
    root: hostTree(t, { 'var/lib/rancher/k3s/server/db/etcd/config': config }),
  });
  assert.equal(settings.values.get('initial-advertise-peer-urls')?.text, 'https://10.0.0.1:2380');
});

test('rejects a port for metrics with TLS and no certificate', (t) => {
  const errorsWith = (...args: string[]): number =>
    launchErrorsOf(
      hostIn(t, {
        [MANIFEST]: podManifest({ args: ['--listen-metrics-urls=https://127.0.0.1:2381', ...args] }),
      }).settings,
    ).length;
  assert.deepEqual([errorsWith(), errorsWith('--auto-tls')], [1, 0]);
});

test('rejects two names of one address in a list of listeners', (t) => {
  const args = ['--listen-peer-urls=http://localhost:2380,http://127.0.0.1:2380'];
  assert.match(launchErrorsOf(hostIn(t, { [MANIFEST]: podManifest({ args }) }).settings).join(), /overlaps/);
});

test('takes no defaults for a process whose configuration file is gone', (t) => {
  const files = { 'proc/7/cmdline': '/bin/etcd\0--config-file=/gone.yml\0', 'proc/7/environ': 'A=b\0' };
  assert.throws(() => hostIn(t, files), { code: 'host.unresolved' });
});

for (const part of ['member', 'member/wal', 'member/snap/db'])
  test(`refuses an absolute link at ${part} below a root, and accepts a relative one`, (t) => {
    const root = hostTree(t, { ...ENABLED, 'etc/default/etcd': 'ETCD_DATA_DIR=/data', 'disk/x': '' });
    const path = join(root, 'data', part);
    mkdirSync(dirname(path), { recursive: true });
    symlinkSync('/disk', path);
    assert.throws(() => assertDataReachable(findHost({ root })), { code: 'host.unresolved' });
    unlinkSync(path);
    symlinkSync(relative(dirname(path), join(root, 'disk')), path);
    assertDataReachable(findHost({ root }));
  });

const K0S = { 'var/lib/k0s/etcd/member/snap/db': '' };

test('reads a running etcd beside a distribution and an unused unit', (t) => {
  const process = { 'proc/7/cmdline': '/bin/etcd\0--name=p\0--data-dir=/d\0', 'proc/7/environ': 'A=b\0' };
  assert.deepEqual(summaryOf(hostIn(t, { ...K0S, ...process, [UNIT]: UNIT_TEXT })), ['process', 'p', '/d']);
});

for (const [dataDir, files] of [
  ['/var/lib/k0s/etcd', { [UNIT]: UNIT_TEXT }],
  ['/var/snap/k8s/common/var/lib/etcd/data', {}],
  ['/var/lib/etcd', { 'system/secrets/etcd/x': '' }],
  ['/bitnami/etcd/data', { 'opt/bitnami/etcd/x': '' }],
] as const)
  test(`finds only the data of a distribution in ${dataDir}, and no endpoint`, (t) => {
    const host = hostIn(t, { ...files, [`${dataDir.slice(1)}/member/snap/db`]: '' });
    assert.deepEqual([host.kind, summaryOf(host)[2]], ['distribution', dataDir]);
    assert.throws(() => hostConnectionOf(host, []), { code: 'host.unresolved' });
  });

test('takes installations for several members only if each has data of its own', (t) => {
  const membersWith = (dataDir: string): Host[] =>
    findMembers({
      root: hostTree(t, { [MANIFEST]: POD, ...ENABLED, 'etc/default/etcd': `ETCD_DATA_DIR=${dataDir}` }),
    });
  assert.equal(membersWith('/other').length, 2);
  assert.throws(() => membersWith('/mnt/restored/sub'), { code: 'host.several' });
});
