/** Faults of a cluster with one member, where no peer can show what is wrong. */
import assert from 'node:assert/strict';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { hostTree, podManifest } from '../support/host-trees.ts';
import { fullOnly } from '../support/tier.ts';
import { skipReason, type Version } from '../oracle/cache.ts';
import {
  assertNoAlarm,
  doctorOf,
  examine,
  printedOn,
  runAsPrinted,
  withConditionsMet,
} from '../oracle/doctor-runs.ts';
import { databaseOf, overwrite, wipe } from '../oracle/host-faults.ts';
import { type Layout, type Node, Site } from '../oracle/host-site.ts';
import { freePorts } from '../oracle/server.ts';
import { runTool, succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.5') || skipReason('3.6') || skipReason('3.7');

async function startSingle(t: TestContext, layout: Layout, version: Version): Promise<Node> {
  const [a, b, c] = (await Site.start(t, layout, version)).nodes;
  // No election follows the removal of a follower.
  await succeeded(a.etcdctl(`--endpoints=${b.clientUrl},${c.clientUrl}`, 'move-leader', await a.memberId()));
  for (const node of [c, b]) await succeeded(a.etcdctl('member', 'remove', await node.memberId()));
  await Promise.all([b.stop(), c.stop()]);
  await a.untilServing();
  return a;
}

test('warns if etcd runs on a copy whose original has later writes', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  await a.restartAfter(() => cpSync(a.dataDir, a.path('/var/lib/copy'), { recursive: true }));
  await succeeded(a.etcdctl('put', 'later', 'x'));
  await assertNoAlarm(a);
  await a.restartAfter(() => a.configure({ 'data-dir': '/var/lib/copy' }));
  assert.equal((await succeeded(a.etcdctl('get', 'later'))).stdout, '');
  await assertNoAlarm(a, ['old-data']);
});

test('registers the new peer URL of a single member', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  await a.restartAfter(() => a.configure({ 'listen-peer-urls': url, 'initial-advertise-peer-urls': url }));
  await assertNoAlarm(a, ['peer-url-changed']);
  await runAsPrinted(a, (await a.shell(doctorOf(a))).stdout);
  assert.ok((await succeeded(a.etcdctl('member', 'list'))).stdout.includes(url));
  await assertNoAlarm(a);
});

test('advises the old version, not new flags, if an upgrade has skipped one', { skip }, async (t) => {
  const a = await startSingle(t, 'kubeadm', '3.5');
  await a.stop('SIGTERM');
  a.version = '3.7';
  a.configure({ 'experimental-initial-corrupt-check': 'true' });
  await a.failToStart(/flag provided but not defined/);
  const printed = await printedOn(a);
  assert.match(printed, /Go back to etcd 3\.5/);
  assert.doesNotMatch(printed, /sed -i/);
});

test('allows the start of a restore with a single member on one host only', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'systemd', '3.6');
  const [, b] = nodes;
  await succeeded(b.etcdctl('snapshot', 'save', b.path('/b.db')));
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(b.dataDir, { recursive: true });
  await succeeded(
    runTool('3.6', 'etcdutl', ['snapshot', 'restore', b.path('/b.db'), `--data-dir=${b.dataDir}`]),
  );
  assert.match((await examine(b)).text, /no other host starts from a restore/);
  assert.doesNotMatch(await printedOn(b), /^ +systemctl start/m);
});

test('does not use another etcd on the port of the host', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  await a.restartAfter(() => a.configure({ 'data-dir': '/var/lib/other' }));
  a.configure({ 'data-dir': '/var/lib/etcd' });
  for (const command of ['backup backups', 'snapshot save b.db', 'ctl --host put a b']) {
    const { code, output } = await a.shell(`etcdkit ${command}`, { ETCDKIT_ROOT: a.root });
    assert.equal(code, 1, output);
    assert.match(output, /but\s+not\s+the\s+data/);
  }
});

test('prints a command that runs after a dry run with --json', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
  await succeeded(a.etcdctl('del', 'key-1'));
  const { stdout } = await a.shell(`etcdkit kv restore b.db key-1 --host --root ${a.root} --dry-run --json`);
  assert.equal((await a.shell(/etcdkit kv restore[^"]+/.exec(stdout)![0])).code, 0);
  assert.match((await succeeded(a.etcdctl('get', 'key-1'))).stdout, /value-1/);
});

test('offers to recover a single member only under a condition', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  await a.stop('SIGTERM');
  overwrite(databaseOf(a), 'value-7', 'valuE-7');
  assert.match(await printedOn(a), /--peer[^]*# etcdkit recover/);
  a.configure({ 'initial-cluster': a.site.initialCluster });
  assert.match(await printedOn(a), /only if it was the only\s+member[^]*# etcdkit recover/);
});

test(
  'ignores the former members in a database that etcdctl 3.4 has restored',
  { skip: skip || skipReason('3.4') },
  async (t) => {
    const [a] = (await Site.start(t, 'systemd', '3.5')).nodes;
    await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
    await a.stop();
    rmSync(a.dataDir, { recursive: true });
    await succeeded(
      runTool('3.4', 'etcdctl', ['snapshot', 'restore', a.path('/b.db'), `--data-dir=${a.dataDir}`]),
    );
    assert.match(await printedOn(a), /member +\S+ of 1,/);
  },
);

test('names a setting with which etcd neither serves nor exits', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  await a.stop('SIGTERM');
  a.configure({ 'max-request-bytes': '10' });
  a.start();
  await a.untilLogged(/request is too large/);
  assert.deepEqual((await examine(a)).causes, ['bad-setting']);
});

test('does not take its own request for that of another cluster', { skip }, async (t) => {
  const [a, b, c] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await a.restartAfter(() =>
    a.configure({ 'listen-peer-urls': a.peerUrl.replace('127.0.0.1', 'localhost') }),
  );
  await assertNoAlarm(a);
  await a.untilLogged(/failed to find remote peer/);
  for (const node of [c, b]) await succeeded(a.etcdctl('member', 'remove', await node.memberId()));
  await Promise.all([b.stop(), c.stop()]);
  await a.untilServing();
  await assertNoAlarm(a);
});

test('checks only the files of a copy whose original runs', { skip }, async (t) => {
  const a = await startSingle(t, 'kubeadm', '3.6');
  const args = [`--data-dir=${a.dataDir}`, `--listen-peer-urls=${a.peerUrl}`, '--peer-auto-tls'];
  const manifest = podManifest({ args, dataPath: a.dataDir }).replace(
    'mountPath: /var/lib/etcd',
    `mountPath: ${a.dataDir}`,
  );
  const root = hostTree(t, { 'etc/kubernetes/manifests/etcd.yaml': manifest });
  await a.restartAfter(() => cpSync(a.dataDir, root + a.dataDir, { recursive: true }));
  const { stdout } = await a.shell(`etcdkit doctor --root ${root}`);
  assert.match(stdout, /^UNDECIDED[^]*pass the full check/);
});

test('recovers a member that waits for the vote of a removed one', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  // The database stores the last removal, but the WAL writes its commit index only with the next entry.
  await succeeded(a.etcdctl('defrag'));
  await a.stop();
  a.start();
  await a.untilLogged(/sent MsgPreVote request/);
  const printed = await printedOn(a);
  assert.match(printed, /waits for the vote of a removed member/);
  const restored = await runAsPrinted(a, withConditionsMet(printed));
  await runAsPrinted(a, restored, 7);
  await a.untilServing();
  assert.match((await succeeded(a.etcdctl('get', 'key-19'))).stdout, /value-19/);
  await assertNoAlarm(a);
});

test('does not wait for removed members if the database is lost', { skip }, async (t) => {
  const a = await startSingle(t, 'systemd', '3.6');
  await a.stop();
  writeFileSync(databaseOf(a), Buffer.alloc(8192), { flag: 'r+' });
  assert.match(await printedOn(a), /# etcdkit recover/);
});

for (const layout of ['kubeadm', 'systemd'] as const)
  test(`does not start a wiped first node of ${layout} again after its stop`, { skip }, async (t) => {
    const site = await Site.start(t, layout, '3.6');
    const [a, b] = site.nodes;
    await a.restartAfter(() => {
      a.configure({ 'initial-cluster': `${a.name}=${a.peerUrl}`, 'initial-cluster-state': 'new' });
      wipe(a);
    });
    await a.stop();
    a.deleteLog();
    const printed = await printedOn(a);
    assert.match(printed.replaceAll(/\s+/g, ' '), /only if it is meant to be alone: # /);
    assert.doesNotMatch(printed, /^ +(systemctl start|mv .*manifests\/etcd.yaml$)/m);

    // The replacement is interrupted while the cluster does not list this host.
    await b.untilServing();
    const { stdout } = await a.shell(`${doctorOf(a)} --peer ${b.peerUrl}`);
    await runAsPrinted(a, stdout.slice(0, stdout.search(/^.* member add /m)));
    await runAsPrinted(a, await printedOn(a));
    await site.assertHealthy();
  });
