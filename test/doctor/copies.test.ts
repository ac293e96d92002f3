/** Puts several copies of its data on a host of real etcd. The remedies must keep the one with the last writes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { skipReason } from '../oracle/cache.ts';
import { doctorOf, examine, printedOn, runAsPrinted, withConditionsMet } from '../oracle/doctor-runs.ts';
import { type Node, Site } from '../oracle/host-site.ts';
import { succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.6');

const rename = ({ dataDir }: Node, { from = 'member', to = 'member' }): void =>
  renameSync(join(dataDir, from), join(dataDir, to));

test('returns to the data that was put back under a running, empty cluster', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  for (const node of site.nodes) await node.stop('SIGTERM');
  for (const node of site.nodes) {
    rename(node, { to: 'wanted' });
    node.start();
  }
  for (const node of site.nodes) await node.untilServing();
  for (const node of site.nodes) {
    rename(node, { to: 'empty' });
    rename(node, { from: 'wanted' });
  }
  for (const node of site.nodes) {
    const printed = await printedOn(node);
    assert.match(printed, /Do not restore that backup.*it has no keys/);
    await runAsPrinted(node, withConditionsMet(printed).split('Show the remaining steps')[0]!);
    assert.equal(node.isRunning, false);
  }
  for (const node of site.nodes) await runAsPrinted(node, await printedOn(node));
  await site.assertHealthy();
});

test('starts an old copy only under a condition if its original lies nearby', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'systemd', '3.6');
  const [a] = nodes;
  await a.restartAfter(() => cpSync(join(a.dataDir, 'member'), join(a.dataDir, 'copy'), { recursive: true }));
  await a.untilServing();
  await succeeded(a.etcdctl('put', 'last', 'acknowledged'));
  for (const node of nodes) await node.stop('SIGTERM');
  assert.match(await printedOn(a), /^ +systemctl start/m);
  rename(a, { to: 'original' });
  rename(a, { from: 'copy' });
  assert.match(await printedOn(a), /original\s+has\s+its\s+revision.*# systemctl start/s);
});

test('starts a member beside a cluster that was founded anew only under a condition', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = nodes;
  for (const value of 'abcd') await succeeded(a.etcdctl('put', 'key', value));
  await succeeded(a.etcdctl('compact', '5', '--physical'));
  for (const node of nodes) await node.stop('SIGTERM');
  for (const node of [b, c]) rename(node, { to: 'wanted' });
  for (const node of [b, c]) node.start();
  for (const node of [b, c]) await node.untilServing();
  await succeeded(c.etcdctl('put', 'key', 'other'));
  await b.stop();
  rename(b, { to: 'other' });
  rename(b, { from: 'wanted' });
  // A leader notices its lost quorum only after an election timeout.
  await c.untilLogged(/lost leader/);
  assert.match(await printedOn(b), /cannot be compared with the running.*# systemctl start/s);
});

test('gives a member its vote beside a wiped peer only under a condition', { skip }, async (t) => {
  const { nodes, initialCluster } = await Site.start(t, 'systemd', '3.6');
  const [a, , c] = nodes;
  for (const node of nodes) await node.stop('SIGTERM');
  rename(a, { to: 'wiped' });
  a.configure({ 'initial-cluster': initialCluster });
  a.start();
  await a.untilLogged(/is starting a new election/);
  const condition = /wiped\s+or\s+restored:\s+a\s+has\s+never\s+seen.*# systemctl start/s;
  const { stdout } = await c.shell(doctorOf(c));
  assert.match(stdout, condition);
  assert.doesNotMatch(stdout, /first\s+start|founded\s+anew/);
  // The etcd that waits for the lock would vote as soon as its holder ends.
  const holder = spawn('flock', [join(c.dataDir, 'member/snap/db'), '-c', 'echo; exec cat']);
  t.after(() => holder.stdin.end());
  await once(holder.stdout, 'data');
  c.start();
  await c.untilLogged(/flocked/);
  const printed = await printedOn(c);
  assert.match(printed, condition);
  assert.match(printed, /# kill/);
});

test('names the lost quorum on a learner whose only voter has begun anew', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = nodes;
  for (const node of [b, c]) await node.stop();
  await a.restartAfter(() => rename(a, { to: 'first' }));
  rename(b, { to: 'first' });
  await succeeded(a.etcdctl('member', 'add', 'b', '--learner', `--peer-urls=${b.peerUrl}`));
  b.configure({ 'initial-cluster': `a=${a.peerUrl},b=${b.peerUrl}`, 'initial-cluster-state': 'existing' });
  b.start();
  await b.untilLogged(/ready to serve client requests/);
  await succeeded(a.etcdctl('put', 'only', 'copy'));
  await until(async () => (await b.etcdctl('get', 'only', '--consistency=s')).stdout !== '');
  await a.restartAfter(() => rename(a, { to: 'second' }));
  assert.equal((await examine(b)).causes[0], 'no-quorum');
});
