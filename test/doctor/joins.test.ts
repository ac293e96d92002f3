/** Makes the usual mistakes while a cluster grows, and runs the commands of `doctor` on real etcd. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { fullOnly } from '../support/tier.ts';
import { skipReason } from '../oracle/cache.ts';
import { assertNoAlarm, examine, printedOn, runAsPrinted } from '../oracle/doctor-runs.ts';
import { wipe } from '../oracle/host-faults.ts';
import { type Node, Site } from '../oracle/host-site.ts';
import { succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.6');

/** Returns a single member with one key, and a stopped host without data. */
async function startSingle(t: TestContext): Promise<[Node, Node]> {
  const { nodes } = await Site.start(t, 'systemd', '3.6');
  const [a, b] = nodes;
  await Promise.all(nodes.map((node) => node.stop()));
  await a.restartAfter(() => nodes.forEach(wipe));
  await succeeded(a.etcdctl('put', 'key', 'kept'));
  b.configure({ 'initial-cluster': `a=${a.peerUrl},b=${b.peerUrl}` });
  return [a, b];
}

test('names a clone of a single member on both hosts', { skip }, async (t) => {
  const [a, b] = await startSingle(t);
  await a.restartAfter(() => cpSync(a.dataDir, b.dataDir, { recursive: true }));
  await succeeded(a.etcdctl('member', 'add', 'b', '--learner', `--peer-urls=${b.peerUrl}`));
  assert.deepEqual((await examine(b)).causes, ['duplicate-member']);
  b.start();
  await b.untilServing();
  assert.deepEqual((await examine(b)).causes, ['duplicate-member']);
  await assertNoAlarm(a, ['peer-down']);
});

test('joins a second voter that has founded a cluster of its own', { skip }, async (t) => {
  const [a, b] = await startSingle(t);
  await b.restartAfter(() => b.configure({ 'initial-cluster': `b=${b.peerUrl}` }));
  await succeeded(a.etcdctl('member', 'add', 'b', `--peer-urls=${b.peerUrl}`));
  await a.untilLogged(/lost leader/);
  b.configure({ 'initial-cluster': `a=${a.peerUrl},b=${b.peerUrl}` });
  await runAsPrinted(b, await printedOn(b));
  await b.untilServing();
  assert.match((await succeeded(b.etcdctl('get', 'key'))).stdout, /kept/);
});

test('names the scheme and the CA that a join lacks', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [, b, c] = site.nodes;
  await c.stop();
  wipe(c);
  await succeeded(b.etcdctl('member', 'remove', await c.memberId()));
  await succeeded(b.etcdctl('member', 'add', 'c', '--learner', `--peer-urls=${c.peerUrl}`));
  const plain = site.initialCluster.replaceAll(/([ab])=https/g, '$1=http');
  c.configure({ 'initial-cluster': plain, 'initial-cluster-state': 'existing' });
  await c.failToStart(/could not retrieve cluster information/);
  assert.match(await printedOn(c), /^CAUSE FOUND.*http and https/s);
  c.configure({ 'initial-cluster': site.initialCluster, 'peer-trusted-ca-file': undefined });
  await c.failToStart(/unknown authority/);
  assert.match((await examine(c)).text, /peer-trusted-ca-file is not set/);
});
