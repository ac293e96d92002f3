/** Causes each fault in a cluster of real etcd. `doctor` must name it first, and its commands must repair the cluster. */
import assert from 'node:assert/strict';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { podManifest } from '../support/host-trees.ts';
import { unwrapped } from '../support/text.ts';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { skipReason } from '../oracle/cache.ts';
import {
  assertNoAlarm,
  doctorOf,
  examine,
  ownWarnings,
  runAsPrinted,
  withConditionsMet,
} from '../oracle/doctor-runs.ts';
import { HOST_FAULTS } from '../oracle/host-faults.ts';
import { type Layout, Node, PKI, Site } from '../oracle/host-site.ts';
import { freePorts } from '../oracle/server.ts';
import { etcdutl, succeeded } from '../oracle/tools.ts';

const LAYOUTS: readonly Layout[] = ['kubeadm', 'systemd'];

for (const fault of HOST_FAULTS)
  for (const version of ['3.6' as const, ...(fault.versions ?? [])])
    for (const layout of fault.layouts ?? LAYOUTS) {
      const isInGate = fault.gate === layout && version === '3.6';
      const skip = (!isInGate && fullOnly) || fault.skip || skipReason(version);
      test(`names ${fault.title} as ${fault.id}, with ${layout} and etcd ${version}`, { skip }, async (t) => {
        const site = await Site.start(t, layout, version, fault.flags);
        const [a] = site.nodes;
        await fault.cause(a, site);
        const report = await examine(a);
        assert.deepEqual(report.causes, [fault.id], report.text);
        a.deleteLog();
        const withoutLog = await examine(a);
        assert.deepEqual(withoutLog.causes, fault.isOnlyInLog ? [] : [fault.id], withoutLog.text);
        if (!(fault.repairs ?? LAYOUTS).includes(layout)) return;
        const { stdout } = await a.shell(doctorOf(a));
        await runAsPrinted(a, stdout.split(/^WARNING/m)[0]!);
        await site.assertHealthy();
        assert.equal((await examine(a)).verdict, 'HEALTHY');
      });
    }

const skip = skipReason('3.6');

for (const layout of LAYOUTS)
  test(`raises no alarm in the healthy states, with ${layout}`, { skip: fullOnly || skip }, async (t) => {
    const site = await Site.start(t, layout, '3.6');
    const [a, b, c] = site.nodes;
    a.configure({ 'initial-cluster-token': 'another', 'initial-cluster-state': 'existing' });
    if (layout === 'kubeadm') mkdirSync(a.path('/var/lib/etcd/member'), { recursive: true });
    await assertNoAlarm(a);
    // The log then has the fatal line of an earlier start, and the lost connections of a restart.
    await a.stop('SIGTERM');
    a.configure({ 'cert-file': '/etc/kubernetes/pki/etcd/none.crt' });
    await a.failToStart(/fatal/);
    a.configure({ 'cert-file': '/etc/kubernetes/pki/etcd/server.crt' });
    a.start();
    await a.untilServing();
    for (const name of ['server', 'peer']) await a.issue(name);
    await succeeded(b.etcdctl('member', 'add', 'd', '--learner', '--peer-urls=https://127.0.0.1:1'));
    await succeeded(b.etcdctl('user', 'add', 'root:secret'));
    await succeeded(b.etcdctl('auth', 'enable'));
    for (const node of site.nodes) await assertNoAlarm(node);
    await c.stop();
    await assertNoAlarm(a, ['peer-down']);
    await a.issue('server', { until: 10 });
    await assertNoAlarm(a, ['peer-down', 'certificate-expiring']);
  });

test(
  'warns of a clock that differs, and is undecided about a member that was stopped',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a] = site.nodes;
    const clock = join(site.folder, 'clock.cjs');
    writeFileSync(clock, 'const { now } = Date; Date.now = () => now() + 600_000;');
    assert.deepEqual(ownWarnings(await examine(a, { NODE_OPTIONS: `--require=${clock}` })), ['clock-skew']);
    await a.stop('SIGTERM');
    const { verdict, lastError } = await examine(a);
    assert.deepEqual([verdict, lastError], ['UNDECIDED', 'received signal; shutting down']);
  },
);

test(
  'ends within ten seconds if all peers hang, and does not advise a replacement',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a, b, c] = site.nodes;
    for (const node of [b, c]) node.signal('SIGSTOP');
    const timed = async (): Promise<string> => {
      const began = performance.now();
      const { stdout } = await a.shell(`etcdkit doctor --root ${a.root}`);
      assert.ok(performance.now() - began < 10_000);
      return stdout;
    };
    assert.match(await timed(), /no quorum/);
    await a.stop();
    writeFileSync(join(a.dataDir, 'member/snap/db'), Buffer.alloc(32_768));
    const text = await timed();
    assert.match(text, /database is damaged/);
    assert.doesNotMatch(text, /member remove|member add|mv /);
  },
);

for (const [title, change] of Object.entries({
  'were wiped': (node: Node) => rmSync(join(node.dataDir, 'member'), { recursive: true }),
  'were forced into a new cluster without its last write': (node: Node) =>
    node.configure({ 'force-new-cluster': 'true' }),
}))
  test(`does not replace a member whose peers ${title}`, { skip: fullOnly || skip }, async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a, b, c] = site.nodes;
    await c.stop('SIGTERM');
    await succeeded(a.etcdctl('put', 'last', 'acknowledged'));
    await a.stop('SIGTERM');
    await b.stop();
    const restarted = title === 'were wiped' ? [b, c] : [c];
    for (const node of restarted) {
      change(node);
      node.start();
    }
    await c.untilServing();
    for (let count = 0; count < 30; count++) await succeeded(c.etcdctl('put', 'new', 'x'));
    const { stdout } = await a.shell(doctorOf(a));
    assert.match(stdout, /may have writes that the cluster lacks/);
    assert.doesNotMatch(stdout, /member remove|member add|mv /);
  });

test(
  'keeps a member that has writes which its restarted peers lack',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a, b, c] = site.nodes;
    for (const node of [b, c]) cpSync(node.dataDir, node.path('/old'), { recursive: true });
    for (let count = 0; count < 20; count++) await succeeded(a.etcdctl('put', 'last', 'acknowledged'));
    await Promise.all(site.nodes.map((node) => node.stop()));
    for (const node of [b, c]) {
      rmSync(node.dataDir, { recursive: true });
      renameSync(node.path('/old'), node.dataDir);
      node.start();
    }
    for (const node of [b, c]) await node.untilServing();
    const pki = a.path(PKI);
    const tls = `--cacert ${pki}/ca.crt --cert ${pki}/peer.crt --key ${pki}/peer.key`;
    const verify = async (): Promise<string> =>
      unwrapped((await a.shell(`etcdkit verify ${a.dataDir} --endpoints ${b.clientUrl} ${tls}`)).stdout);
    assert.match(
      await verify(),
      /FOREIGN[^]*and the cluster .*only.*, so it may have writes that the cluster lacks/,
    );

    const database = join(a.dataDir, 'member/snap/db');
    renameSync(database, a.path('/db'));
    const { stdout } = await a.shell(doctorOf(a));
    assert.match(unwrapped(stdout), /its WAL has committed entry/);
    assert.doesNotMatch(stdout, /member remove|member add|mv /);

    renameSync(a.path('/db'), database);
    for (let count = 0; count < 25; count++) await succeeded(b.etcdctl('put', 'other', 'x'));
    assert.match(await verify(), /FOREIGN[^]*key .?last.? differs/);
  },
);

test('warns of a wiped first node whose peers are stopped', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  utimesSync(a.path('/etc/kubernetes/manifests/etcd.yaml'), 1e9, 1e9);
  await Promise.all(site.nodes.map((node) => node.stop()));
  rmSync(join(a.dataDir, 'member'), { recursive: true });
  await a.syncPod();
  await a.untilServing();
  await assertNoAlarm(a, ['new-cluster']);
});

test(
  'replaces a member with an old copy of its data, also in a shell for another cluster',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a] = site.nodes;
    const [member, copy] = [join(a.dataDir, 'member'), a.path('/copy')];
    await a.stop('SIGTERM');
    cpSync(member, copy, { recursive: true });
    a.start();
    await a.untilServing();
    for (let count = 0; count < 5; count++) await succeeded(a.etcdctl('put', 'later', 'x'));
    await a.stop();
    rmSync(member, { recursive: true });
    renameSync(copy, member);
    await a.failToStart(/tocommit/);
    const report = await examine(a);
    assert.deepEqual(report.causes, ['entries-lost'], report.text);
    const { stdout } = await a.shell(doctorOf(a));
    await runAsPrinted(
      a,
      `     export ETCDCTL_ENDPOINTS=http://127.0.0.1:1 ETCDCTL_WRITE_OUT=table\n${stdout.split(/^WARNING/m)[0]!}`,
    );
    await site.assertHealthy();
  },
);

test(
  'starts a misplaced restore only after all hosts have moved it',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const backup = join(site.folder, 'backup.db');
    await succeeded(site.nodes[0].etcdctl('snapshot', 'save', backup));
    await Promise.all(site.nodes.map((node) => node.stop()));
    for (const { name, dataDir, peerUrl } of site.nodes) {
      rmSync(join(dataDir, 'member'), { recursive: true });
      const flags = [
        `--name=${name}`,
        `--initial-cluster=${site.initialCluster}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      await succeeded(
        etcdutl('3.6', ['snapshot', 'restore', backup, `--data-dir=${dataDir}/restore`, ...flags]),
      );
    }
    site.nodes[0].configure({ 'initial-cluster': site.initialCluster });
    for (const node of site.nodes) node.start();
    for (const node of site.nodes) await node.untilServing();
    for (const node of site.nodes) {
      const { stdout } = await node.shell(doctorOf(node));
      await runAsPrinted(node, stdout.split(/^(?:ALSO|WARNING)/m)[0]!);
      assert.equal(node.isRunning, false, stdout);
    }
    for (const node of site.nodes) node.start();
    await site.assertHealthy();
  },
);

test('names a new WAL beside an old database', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = site.nodes;
  for (const node of [c, b]) await succeeded(a.etcdctl('member', 'remove', await node.memberId()));
  await a.stop('SIGTERM');
  rmSync(join(a.dataDir, 'member/wal'), { recursive: true });
  a.start();
  await a.untilLogged(/became leader/);
  await until(async () => (await examine(a)).causes.includes('wal-damaged'));
});

test(
  'does not start a moved manifest whose data is older than that beside it',
  { skip: fullOnly || skip },
  async (t) => {
    const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
    renameSync(a.path('/etc/kubernetes/manifests/etcd.yaml'), a.path('/etc/kubernetes/etcd.yaml'));
    await a.syncPod();
    cpSync(a.dataDir, `${a.dataDir}-restored`, { recursive: true });
    assert.match(
      (await examine(a)).text,
      /may be an old copy: \S*-restored has newer data[^}]*"commands":\[\]/,
    );
  },
);

for (const [version, flags] of [
  ['3.4', {}],
  ['3.5', { 'enable-v2': 'true', 'listen-metrics-urls': undefined }],
] as const)
  test(
    `writes no entry to etcd ${version} with the v2 handler of /health`,
    { skip: fullOnly || skip },
    async (t) => {
      const [a] = (await Site.start(t, 'systemd', version, flags)).nodes;
      const indexOf = async (): Promise<string | undefined> =>
        /"RaftIndex" : (\d+)/.exec((await a.etcdctl('endpoint', 'status', '-w', 'fields')).stdout)![1];
      const before = await indexOf();
      await assertNoAlarm(a);
      assert.equal(await indexOf(), before);
    },
  );

test('the other commands take their settings from a kubeadm host', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6', { 'experimental-initial-corrupt-check': 'true' });
  const [a, b, c] = site.nodes;
  const run = (script: string): ReturnType<Node['shell']> => a.shell(script, { ETCDKIT_ROOT: a.root });
  const other = 'export ETCDCTL_ENDPOINTS=http://127.0.0.1:1 ETCDCTL_CERT=/absent';
  const saved = await run(
    `etcdkit backup backups; etcdkit snapshot save b.db; ${other}; etcdkit ctl --host del key-1; etcdkit kv restore b.db key-1 --host`,
  );
  assert.equal(saved.code, 0, saved.output);
  assert.match(unwrapped(saved.output), /using https:.* with .*healthcheck-client.crt, from .*etcd.yaml/);
  assert.equal(readdirSync(a.path('/backups')).length, 1);
  await site.assertHealthy();
  const upgrade = await run(`etcdkit upgrade check ${a.dataDir} --to 3.7`);
  assert.equal(upgrade.code, 3);
  assert.match(unwrapped(upgrade.stdout), /has no flag --experimental-initial-corrupt-check/);

  await c.stop('SIGTERM');
  await succeeded(b.etcdctl('member', 'remove', await c.memberId()));
  const tls = ['cacert=ca.crt', 'cert=admin.crt', 'key=admin.key'].map(
    (one) => `--${one.replace('=', `=${site.folder}/`)}`,
  );
  const compared = await run(`etcdkit verify ${c.dataDir} --endpoints ${b.clientUrl} ${tls.join(' ')}`);
  assert.equal(compared.code, 1);
  assert.match(unwrapped(compared.stdout), /: FOREIGN\n[^]*was removed from that cluster/);

  await b.stop();
  const restored = await run(`etcdkit restore b.db --all-members out --initial-cluster a=${a.peerUrl}`);
  await runAsPrinted(a, restored.stdout.split('next steps')[1]!, 7);
  await a.untilServing();
  assert.equal((await succeeded(a.etcdctl('get', 'key-3', '--print-value-only'))).stdout, 'value-3\n');
  await assertNoAlarm(a);
});

test(
  'asks by gRPC if the client ports serve no HTTP, as those of k3s',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'kubeadm', '3.6');
    const [a] = site.nodes;
    const ports = await freePorts(site.nodes.length);
    for (const [at, node] of site.nodes.entries()) {
      await node.stop('SIGTERM');
      node.configure({ 'listen-client-http-urls': `https://127.0.0.1:${ports[at]}` });
      node.start();
      await node.untilServing();
    }
    await assertNoAlarm(a);
    await HOST_FAULTS.find(({ id }) => id === 'data-wiped')!.cause(a, site);
    assert.match((await examine(a)).text, /member add/);
  },
);

test('names a client port that rejects only the API server', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await a.issue('healthcheck-client', { names: ['localhost'] });
  await a.issue('api');
  const args = [
    `--etcd-servers=${a.clientUrl}`,
    `--etcd-certfile=${PKI}/api.crt`,
    `--etcd-keyfile=${PKI}/api.key`,
  ];
  a.write(
    '/etc/kubernetes/manifests/kube-apiserver.yaml',
    podManifest({ args }).replace('- etcd\n', '- kube-apiserver\n'),
  );
  await a.stop('SIGTERM');
  a.configure({ 'client-cert-allowed-hostname': 'localhost' });
  a.start();
  await a.untilLogged(/ready to serve client requests/);
  const report = await examine(a);
  assert.deepEqual(report.causes, ['client-url'], report.text);
});

test('only warns of TLS edits that a running etcd has not loaded', { skip: fullOnly || skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  a.configure({ 'peer-cert-file': `${PKI}/none.crt` });
  await assertNoAlarm(a, ['tls-file']);
  a.configure({ 'peer-cert-file': `${PKI}/peer.crt` });
  cpSync(a.path(`${PKI}/peer.crt`), a.path(`${PKI}/ca.crt`));
  await assertNoAlarm(a, ['certificate-mismatch']);
  await a.issue('server', { names: ['other.example'] });
  assert.deepEqual((await examine(a)).causes, ['certificate-mismatch']);
});

test('uses the ports of the running etcd after an edit', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  a.configure({ 'listen-client-urls': url, 'advertise-client-urls': url });
  await assertNoAlarm(a, ['not-loaded']);
  const { code, output } = await a.shell(`etcdkit backup ${site.folder}/backups --root ${a.root}`);
  assert.equal(code, 0, output);
});

for (const layout of LAYOUTS)
  test(
    `continues with the last member after a lost quorum, with ${layout}`,
    { skip: fullOnly || skip },
    async (t) => {
      const site = await Site.start(t, layout, '3.6');
      const [a] = site.nodes;
      await succeeded(a.etcdctl('put', 'last', 'write'));
      await HOST_FAULTS.find(({ id }) => id === 'no-quorum')!.cause(a, site);
      const printed = (await a.shell(doctorOf(a))).stdout.split(/^WARNING/m)[0]!;
      assert.doesNotMatch(printed, /^ {5}[^# ]/m);
      const commands = withConditionsMet(printed).match(/^ {5}\S.*/gm)!;
      const { code, stdout, output } = await a.shell(commands.join('\n'));
      assert.equal(code, 0, output);
      await runAsPrinted(a, stdout.split(/^next steps/m)[1]!, 7);
      await a.untilServing();
      assert.match((await a.etcdctl('get', 'last')).stdout, /write/);
    },
  );

test('renews a certificate before it replaces a wiped member', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await HOST_FAULTS.find(({ id }) => id === 'data-wiped')!.cause(a, site);
  await a.issue('peer', { from: -2, until: -1 });
  assert.deepEqual((await examine(a)).causes, ['certificate-expired', 'data-wiped']);
  const [first] = (await a.shell(doctorOf(a))).stdout.split(/^ALSO/m) as [string];
  assert.match(first, /Check again before you start etcd/);
  await runAsPrinted(a, first.replace(/^ +etcdkit doctor.*/m, ''));
  await runAsPrinted(a, (await a.shell(doctorOf(a))).stdout.split(/^WARNING/m)[0]!);
  await site.assertHealthy();
});

test('finds the data above a data directory that is too deep', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await a.stop('SIGTERM');
  a.configure({ 'data-dir': '/var/lib/etcd/member', 'initial-cluster': site.initialCluster });
  const { text } = await examine(a);
  assert.match(text, /the settings name another directory/);
  assert.doesNotMatch(text, /member remove/);
});

for (const version of ['3.5', '3.6'] as const)
  for (const [title, change] of Object.entries({
    deleted: (member: string) => rmSync(member, { recursive: true }),
    'left without its WAL': (member: string) => rmSync(join(member, 'wal'), { recursive: true }),
    replaced: (member: string) => {
      renameSync(member, `${member}.old`);
      cpSync(`${member}.old`, member, { recursive: true });
    },
  }))
    test(
      `saves a running member whose directory was ${title}, with etcd ${version}`,
      { skip: fullOnly || skipReason(version) },
      async (t) => {
        const [a, b, c] = (await Site.start(t, 'systemd', version)).nodes;
        for (const node of [c, b]) await succeeded(a.etcdctl('member', 'remove', await node.memberId()));
        await a.untilServing();
        change(join(a.dataDir, 'member'));
        const report = await examine(a);
        assert.deepEqual(report.causes, ['data-detached'], report.text);
        const [save, stop] = (await a.shell(doctorOf(a))).stdout.split(/Stop etcd|Show the remaining steps/);
        await runAsPrinted(a, save!);
        await succeeded(a.etcdctl('put', 'last', 'acknowledged'));
        // The script for systemctl would kill etcd before it commits that write.
        await a.stop('SIGTERM');
        await runAsPrinted(a, stop!);
        assert.match((await a.shell('etcdkit kv get backup-*.db last')).stdout, /acknowledged/);
      },
    );

test(
  'compares the server certificate with the URL that the API server calls',
  { skip: fullOnly || skip },
  async (t) => {
    const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
    await a.issue('api');
    const args = [
      `--etcd-servers=${a.clientUrl.replace('127.0.0.1', 'localhost')}`,
      `--etcd-certfile=${PKI}/api.crt`,
      `--etcd-keyfile=${PKI}/api.key`,
    ];
    a.write(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podManifest({ args }).replace('- etcd\n', '- kube-apiserver\n'),
    );
    assert.deepEqual((await examine(a)).causes, ['certificate-mismatch']);
    await a.issue('server', { names: ['127.0.0.1', 'localhost'] });
    await assertNoAlarm(a);
    const path = '/etc/kubernetes/manifests/kube-apiserver.yaml';
    a.write(path, readFileSync(a.path(path), 'utf8').replace(/localhost:\d+/, 'localhost:1'));
    assert.deepEqual((await examine(a)).causes, ['client-url']);
  },
);

test('does not run a script in the place of etcd', { skip: fullOnly || skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  a.write('/usr/bin/etcd', `#!/bin/sh\ntouch ${a.path('/ran')}\n`, 0o755);
  assert.match((await examine(a)).text, /host\.unresolved/);
  assert.ok(!readdirSync(a.root).includes('ran'));
});

test(
  'does not remove the member whose settings a new host has copied',
  { skip: fullOnly || skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a] = site.nodes;
    const copy = new Node(site, 'copy', await freePorts(3));
    cpSync(a.path('/etc'), copy.path('/etc'), { recursive: true });
    const urls = { 'listen-peer-urls': copy.peerUrl, 'listen-client-urls': copy.clientUrl };
    copy.configure({ ...a.flags, ...urls, 'initial-cluster': site.initialCluster });
    const report = await examine(copy);
    assert.deepEqual(report.causes, ['duplicate-member'], report.text);
    assert.doesNotMatch(report.text, /member remove/);
  },
);

test('does not remove the member that has moved to a new host', { skip: fullOnly || skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  const moved = new Node(site, 'a2', await freePorts(3));
  t.after(() => moved.stop());
  await a.stop('SIGTERM');
  await succeeded(b.etcdctl('member', 'update', await a.memberId(), `--peer-urls=${moved.peerUrl}`));
  cpSync(a.root, moved.root, { recursive: true });
  const urls = { 'listen-peer-urls': moved.peerUrl, 'listen-client-urls': moved.clientUrl };
  moved.configure({ ...a.flags, ...urls, 'advertise-client-urls': moved.clientUrl });
  moved.start();
  await moved.untilServing();
  const report = await examine(a);
  assert.deepEqual(report.causes, ['duplicate-member'], report.text);
  assert.doesNotMatch(report.text, /member remove/);
});

test(
  'keeps a member without a database whose WAL is ahead of a forced cluster',
  { skip: fullOnly || skip },
  async (t) => {
    const [a, b, c] = (await Site.start(t, 'systemd', '3.6')).nodes;
    await c.stop('SIGTERM');
    await succeeded(a.etcdctl('put', 'last', 'acknowledged'));
    await Promise.all([a.stop(), b.stop()]);
    c.configure({ 'force-new-cluster': 'true' });
    c.start();
    await c.untilServing();
    rmSync(join(a.dataDir, 'member/snap/db'));
    const { text } = await examine(a);
    assert.match(text, /may have writes that the cluster lacks/);
    assert.doesNotMatch(text, /member add/);
  },
);
