/** Runs `member replace` beside real etcd. `test/hosts` has it with a real kubelet and systemd, and kills it after each step. */
// @needs etcd
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { skipReason } from '../oracle/cache.ts';
import { assertNoAlarm, examine, record, runReplace, runSteps } from '../oracle/doctor-runs.ts';
import { databaseOf, overwrite, wipe } from '../oracle/host-faults.ts';
import { type Node, Site } from '../oracle/host-site.ts';
import { succeeded } from '../oracle/tools.ts';
import { unwrapped } from '../support/text.ts';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const skip = fullOnly || skipReason('3.6');

const diverge = (node: Node): Promise<void> =>
  node.restartAfter(() => overwrite(databaseOf(node), 'value-7', 'valuE-7'));

/** Returns what a refusal must not change. */
async function stateOf(node: Node, observer: Node): Promise<unknown> {
  const { stdout } = await succeeded(observer.etcdctl('member', 'list', '--consistency=s'));
  return [stdout, readFileSync(node.path(MANIFEST), 'utf8'), readdirSync(node.dataDir)];
}

test(
  'changes nothing without a confirmation, or while another member is down',
  { skip: skipReason('3.6') },
  async (t) => {
    const site = await Site.start(t, 'kubeadm', '3.6');
    const [a, b, c] = site.nodes;
    assert.match((await runReplace(a, '--yes')).stdout, /nothing was changed/);
    await diverge(a);
    const before = [await stateOf(a, b), a.pid];
    const dryRun = await runReplace(a, '--compare --dry-run');
    assert.deepEqual([dryRun.code, /remove the old member/.test(dryRun.stdout)], [0, true], dryRun.output);
    assert.equal((await runReplace(a, '--compare')).code, 2);
    assert.equal((await runReplace(a, '--compare --yes --copy-from x')).code, 2);
    assert.deepEqual([await stateOf(a, b), a.pid], before);

    await c.stop();
    const refused = await runReplace(a, '--compare --yes');
    assert.deepEqual([refused.code, await stateOf(a, b), a.pid], [4, ...before], refused.output);
  },
);

test('starts the member again if another one fails during its stop', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = site.nodes;
  await diverge(a);
  const before = await stateOf(a, b);
  const replacing = runReplace(a, '--compare --yes --timeout 5s');
  await until(() => !a.isRunning, 10);
  await c.stop();
  const { code, output } = await replacing;
  assert.equal(code, 4, output);
  await a.untilServing();
  assert.deepEqual(await stateOf(a, b), before);
});

test('replaces a diverged leader', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await diverge(a);
  const endpoints = site.nodes.map(({ clientUrl }) => clientUrl).join();
  await succeeded(a.etcdctl(`--endpoints=${endpoints}`, 'move-leader', await a.memberId()));
  await runSteps(a, await examine(a, '--compare'));
  await site.assertHealthy();
});

test('replaces the first leader of a member that has joined', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = site.nodes;
  assert.equal((await runReplace(c, '--yes --copy-from b')).code, 0);
  await b.stop();
  wipe(b);
  await a.untilServing();
  const report = await examine(b);
  assert.equal(report.cause?.id, 'data-wiped', report.json);
  await runSteps(b, report);
  await site.assertHealthy();
});

test('gives up writes that the others lack only with --copy-from', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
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
  // Only the WAL then shows those writes.
  rmSync(databaseOf(a));
  record('a WAL that is ahead of its leader', await examine(a), a);
  const refused = await runReplace(a, '--yes');
  assert.equal(refused.code, 4, refused.output);
  assert.match(unwrapped(refused.output), /it is at index \d+, and its leader only at/);
  assert.equal((await runReplace(a, '--yes --copy-from b')).code, 0);
  await site.assertHealthy();
  assert.equal(readdirSync(a.dataDir).filter((name) => name.startsWith('member.old-')).length, 1);
});

test('makes the member of --copy-from the leader, which sends the data', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  const { code, output } = await runReplace(a, '--yes --copy-from c');
  assert.equal(code, 0, output);
  const { members } = await examine(a);
  assert.equal(members.find(({ state }) => state === 'leader')?.name, 'c');
  await site.assertHealthy();
});

test('needs the login of root before it changes anything', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = site.nodes;
  await succeeded(b.etcdctl('user', 'add', 'root:secret'));
  await succeeded(b.etcdctl('auth', 'enable'));
  await a.stop();
  wipe(a);
  a.configure({ 'initial-cluster': site.initialCluster });
  const before = await stateOf(a, b);
  const denied = await runReplace(a, '--yes');
  assert.deepEqual([denied.code, await stateOf(a, b)], [1, before], denied.output);
  assert.match(denied.output, /ETCDCTL_USER/);
  const { code, output } = await runReplace(a, '--yes', { ETCDCTL_USER: 'root:secret' });
  assert.equal(code, 0, output);
  await site.assertHealthy();
});

test('keeps a standby a learner, and promotes it on request', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await a.stop();
  assert.equal((await runReplace(a, '--yes --standby')).code, 0);
  await assertNoAlarm(a, ['two-voters', 'learner']);
  await a.stop();
  wipe(a);
  const report = await examine(a);
  record('a wiped standby', report, a);
  await runSteps(a, report);
  await assertNoAlarm(a, ['two-voters', 'learner']);
  assert.equal((await runReplace(a, '--yes')).code, 0);
  await site.assertHealthy();
});

test('joins with a vote beside another learner', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = site.nodes;
  await b.changeMembers('add', 'd', '--learner', '--peer-urls=https://127.0.0.1:1');
  await a.stop();
  const { code, output } = await runReplace(a, '--yes');
  assert.equal(code, 0, output);
  await site.assertHealthy();
});

test('moves a WAL directory of its own aside', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6', { 'wal-dir': '/var/lib/etcd/log' });
  const [a] = site.nodes;
  await a.stop();
  rmSync(databaseOf(a));
  await runSteps(a, await examine(a));
  await site.assertHealthy();
  assert.equal(readdirSync(a.dataDir).filter((name) => name.includes('.old-')).length, 2);
});
