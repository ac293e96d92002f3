/** Faults with which a member passes `/health`, and still fails its clients. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { chmodSync, rmSync, truncateSync } from 'node:fs';
import { test } from 'node:test';
import { Authority } from '../support/authority.ts';
import { podManifest } from '../support/host-trees.ts';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { skipReason } from '../oracle/cache.ts';
import { assertNoAlarm, examine, printedOn, runAsPrinted, withConditionsMet } from '../oracle/doctor-runs.ts';
import { databaseOf, needsStrace, wipe } from '../oracle/host-faults.ts';
import { Node, PKI, Site } from '../oracle/host-site.ts';
import { succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.6');

test('promotes a learner on which the API server depends', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [, b, c] = site.nodes;
  await c.stop();
  wipe(c);
  await succeeded(b.etcdctl('member', 'remove', await c.memberId()));
  await succeeded(b.etcdctl('member', 'add', 'c', '--learner', `--peer-urls=${c.peerUrl}`));
  c.configure({ 'initial-cluster-state': 'existing' });
  c.start();
  await c.untilLogged(/ready to serve client requests/);
  const callOnly = (...urls: string[]): void =>
    c.write(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podManifest({ args: [`--etcd-servers=${urls.join()}`] }).replace('- etcd\n', '- kube-apiserver\n'),
    );
  callOnly(b.clientUrl, c.clientUrl);
  await assertNoAlarm(c, ['learner']);
  assert.match(await printedOn(c), /only as a learner/);
  callOnly(c.clientUrl);
  assert.deepEqual((await examine(c)).causes, ['learner']);
  await runAsPrinted(c, await printedOn(c));
  await site.assertHealthy();
});

test('compares a large database only before a promotion', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [, b, c] = site.nodes;
  await c.restartAfter(() => truncateSync(databaseOf(c), 300 << 20));
  assert.match((await examine(c)).text, /"caughtUp":null/);

  await c.stop();
  wipe(c);
  const [joining, promotion] = (await printedOn(c)).split('Give it a vote');
  await runAsPrinted(c, joining!);
  await until(async () => (await examine(c)).text.includes('"caughtUp":true'));
  await c.stop();
  truncateSync(databaseOf(c), 300 << 20);
  c.start();
  await runAsPrinted(c, promotion!);
  assert.doesNotMatch((await b.etcdctl('member', 'list')).stdout, /true$/m);
  await site.assertHealthy();
});

test('ends a second etcd that shares the ports, and not the first', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6', { 'socket-reuse-port': 'true' });
  const [a] = site.nodes;
  const second = new Node(site, a.name, []);
  site.cleanups.push(() => second.signal('SIGKILL'));
  second.start();
  await second.untilLogged(/flocked by another process/);
  assert.equal((await examine(a)).causes[0], 'port-in-use');
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
  assert.equal(second.isRunning, false);
});

test('issues the server pair before the peer pair', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  for (const name of ['peer', 'server']) await a.issue(name, { names: ['10.0.0.9'] });
  const printed = await printedOn(a);
  assert.match(printed, /certs etcd-server[^]*certs etcd-peer/);
  await runAsPrinted(a, printed);
  await site.assertHealthy();
});

test('compares no backup with the endpoints of two clusters', { skip }, async (t) => {
  const { nodes, folder } = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = nodes;
  await succeeded(b.etcdctl('snapshot', 'save', a.path('/b.db')));
  await a.restartAfter(() => wipe(a));
  const tls = `--cacert=${folder}/ca.crt --cert=${folder}/admin.crt --key=${folder}/admin.key`;
  for (const order of [nodes, nodes.toReversed()]) {
    const endpoints = order.map(({ clientUrl }) => clientUrl).join();
    const { code, output } = await a.shell(`etcdkit verify b.db --endpoints ${endpoints} ${tls}`);
    assert.equal(code, 1, output);
    assert.match(output, /several\s+clusters/);
  }
});

test(
  'names the TLS files with which the API server cannot reach a member that serves',
  { skip },
  async (t) => {
    const site = await Site.start(t, 'kubeadm', '3.6');
    const [a] = site.nodes;
    const args = [
      `--etcd-servers=${a.clientUrl}`,
      `--etcd-cafile=${PKI}/ca.crt`,
      `--etcd-certfile=${PKI}/api.crt`,
      `--etcd-keyfile=${PKI}/api.key`,
    ];
    a.write(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podManifest({ args }).replace('- etcd\n', '- kube-apiserver\n'),
    );
    await a.issue('api');
    await assertNoAlarm(a);
    for (const spoil of [() => a.write(`${PKI}/ca.crt`, ''), () => rmSync(a.path(`${PKI}/ca.crt`))]) {
      spoil();
      assert.deepEqual((await examine(a)).causes, ['tls-file']);
      assert.doesNotMatch(await printedOn(a), /Start etcd/);
    }
    a.write(`${PKI}/ca.crt`, site.authority.cert);
    await assertNoAlarm(a);
    // The CA with which etcd has started is unknown once the file has changed.
    chmodSync(a.path(`${PKI}/ca.crt`), 0o600);
    await a.issue('api', {}, await Authority.create('other', 999));
    assert.deepEqual((await examine(a)).causes, ['certificate-mismatch']);
  },
);

test('lets a suspended member continue', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  a.signal('SIGSTOP');
  assert.deepEqual((await examine(a)).causes, ['suspended']);
  await runAsPrinted(a, withConditionsMet(await printedOn(a)));
  await site.assertHealthy();
});

test('advises a restart if all hosts have a new CA that no member has loaded', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const authority = await Authority.create('etcd-ca', 999);
  for (const node of site.nodes) {
    node.write(`${PKI}/ca.crt`, authority.cert);
    for (const name of ['server', 'peer', 'healthcheck-client']) await node.issue(name, {}, authority);
  }
  for (const node of site.nodes) assert.deepEqual((await examine(node)).causes, ['ca-not-loaded']);
  for (const node of site.nodes) await runAsPrinted(node, withConditionsMet(await printedOn(node)));
  await Promise.all(site.nodes.map((node) => node.untilLogged(/ready to serve client requests/)));
  assert.equal((await examine(site.nodes[0])).verdict, 'HEALTHY');
});

test('registers the URLs of two members that have swapped them', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, , c] = site.nodes;
  await Promise.all([a.stop('SIGTERM'), c.stop('SIGTERM')]);
  for (const [node, { peerUrl }] of [
    [a, c],
    [c, a],
  ] as const) {
    node.configure({ 'listen-peer-urls': peerUrl, 'initial-advertise-peer-urls': peerUrl });
    node.start();
  }
  await Promise.all([a, c].map((node) => node.untilLogged(/ID mismatch/)));
  for (const node of [a, c, a]) {
    assert.deepEqual((await examine(node)).causes, ['peer-url-changed']);
    await runAsPrinted(node, await printedOn(node));
  }
  await site.assertHealthy();
});

test('names a disk that has become slow after many fast syncs', { skip: skip || needsStrace }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  for (let count = 0; count < 200; count++) await succeeded(a.etcdctl('put', 'fast', 'x'));
  const delay = ['-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=1200000'];
  const strace = spawn('strace', ['-f', '-o', '/dev/null', ...delay, '-p', `${a.pid}`], { stdio: 'ignore' });
  site.cleanups.push(() => strace.kill());
  let isExamined = false;
  const writing = until(async () => (await a.etcdctl('put', 'slow', 'x')) && isExamined);
  await a.untilLogged(/slow fdatasync[^]*slow fdatasync[^]*slow fdatasync/);
  const { causes } = await examine(a).finally(() => (isExamined = true));
  await writing;
  assert.deepEqual(causes, ['slow-disk']);
});

test('joins two members that have the same name', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await c.restartAfter(() => c.configure({ name: b.name }));
  await a.stop();
  wipe(a);
  await succeeded(b.etcdctl('member', 'remove', await a.memberId()));
  await succeeded(b.etcdctl('member', 'add', 'a', '--learner', `--peer-urls=${a.peerUrl}`));
  const listed = `a=${a.peerUrl},b=${b.peerUrl},b=${c.peerUrl}`;
  a.configure({ 'initial-cluster-state': 'existing', 'initial-cluster': listed });
  await a.failToStart(/member count is unequal/);
  assert.deepEqual((await examine(a)).causes, ['bad-join']);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('reaches a member whose first listeners are sockets', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  await a.restartAfter(() =>
    a.configure({
      'listen-client-urls': `unix://${site.folder}/client.sock,${a.clientUrl}`,
      'listen-metrics-urls': `unix://${site.folder}/metrics.sock`,
    }),
  );
  await a.untilServing();
  await assertNoAlarm(a);
  assert.equal((await a.shell(`etcdkit ctl --host --root ${a.root} put a b`)).code, 0);
});

test('writes no keys to the endpoints of two clusters', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = nodes;
  await succeeded(b.etcdctl('snapshot', 'save', a.path('backup.db')));
  await a.restartAfter(() => wipe(a));
  const flags = `--host --root ${a.root} --endpoints ${a.clientUrl},${b.clientUrl}`;
  const { code, output } = await a.shell(`etcdkit kv restore backup.db key- --prefix ${flags}`);
  assert.equal(code, 1, output);
  assert.match(output, /cannot write to several\s+clusters/);
  assert.equal((await a.etcdctl('get', 'key-', '--prefix')).stdout, '');
});

test('warns of a backup from a member without a leader', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = nodes;
  for (const node of [b, c]) await node.stop();
  await a.untilLogged(/lost leader(?![^]*elected leader)/);
  const { code, output } = await a.shell(`etcdkit ctl --host --root ${a.root} snapshot save backup.db`);
  assert.equal(code, 0, output);
  assert.match(output, /has no leader, so the backup may lack/);
});
