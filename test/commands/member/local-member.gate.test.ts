/** Proves that every start passes the gate, and that one `member` command runs at a time. The members are real etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { NEEDS } from '../../../src/host/doctor/gate.ts';
import { skipReason } from '../../oracle/cache.ts';
import { type Node, Site } from '../../oracle/host-site.ts';
import { succeeded } from '../../oracle/tools.ts';
import { type CommandResult, runCommand } from '../../support/command.ts';
import { projectRoot } from '../../support/project.ts';
import { member } from '../../oracle/site-commands.ts';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const skip = skipReason('3.6');

/** Makes a need fail that only the gate of a start has. */
const closeGate = (t: TestContext): void => void t.mock.method(NEEDS, 'ownData', () => 'the gate is closed');

function assertHeld(node: Node, { exitCode, stderr }: CommandResult): void {
  assert.match(stderr, /cannot start this member: the gate is closed/);
  assert.deepEqual([exitCode, existsSync(node.path(MANIFEST)), node.isRunning], [4, false, false]);
}

test('only the gated start and the gated advice of doctor have the commands that start etcd', () => {
  const folder = join(projectRoot(), 'src');
  const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.ts'),
  );
  const usesOf = (pattern: RegExp): string[] =>
    sources
      .flatMap((path) => Array.from(readFileSync(join(folder, path), 'utf8').matchAll(pattern), () => path))
      .sort();
  assert.deepEqual(usesOf(/\bstartCommands\(/g), ['commands/member/local-member.ts', 'host/doctor/steps.ts']);
  assert.deepEqual(
    [...new Set(usesOf(/\brunServiceCommands\(/g))],
    ['commands/member/local-member.ts', 'host/api-server.ts', 'host/service.ts'],
  );
});

test(
  'start and replace start nothing while the gate is closed, also in a second run',
  { skip },
  async (t) => {
    const site = await Site.start(t, 'kubeadm', '3.6');
    const [a] = site.nodes;
    assert.equal((await member(a, 'stop')).exitCode, 0);
    closeGate(t);
    assertHeld(a, await member(a, 'start'));
    assertHeld(a, await member(a, 'replace', '--copy-from=b'));
    assertHeld(a, await member(a, 'replace'));
    t.mock.restoreAll();
    assert.equal((await member(a, 'replace')).exitCode, 0);
    await site.assertHealthy();
  },
);

test('a failed replacement does not start the old data while the gate is closed', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  closeGate(t);
  t.mock.method(NEEDS, 'canJoin', () => !a.isRunning && 'it fails after the stop');
  assertHeld(a, await member(a, 'replace', '--copy-from=b'));
});

test('install starts nothing while the gate is closed, also in a second run', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = site.nodes;
  const [backup, out] = [join(site.folder, 'backup.db'), join(site.folder, 'out')];
  await succeeded(a.etcdctl('snapshot', 'save', backup));
  await Promise.all([b.stop(), c.stop()]);
  assert.equal(
    (await runCommand(['restore', backup, '--all-members', out, '--bump-revision=1000', '--mark-compacted']))
      .exitCode,
    0,
  );
  closeGate(t);
  assertHeld(a, await member(a, 'install', join(out, 'a.etcd')));
  assertHeld(a, await member(a, 'install', join(out, 'a.etcd')));
});

test('refuses a command while another one runs on the host', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  mkdirSync(a.path('/run/etcdkit'), { recursive: true });
  using _ = await lockExclusive(a.path('/run/etcdkit'), { timeoutMs: 0 });
  for (const words of [['stop'], ['start'], ['replace', '--copy-from=b']]) {
    const { exitCode, stderr } = await member(a, ...words);
    assert.match(stderr, /another member command runs here/);
    assert.deepEqual([exitCode, a.isRunning], [4, true]);
  }
  assert.equal((await member(a, 'stop', '--dry-run')).exitCode, 0);
});

test('starts a member whose stop has no record, as after the first release', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  writeFileSync(a.path('/etc/kubernetes/manifests/kube-scheduler.yaml'), 'kind: Pod\n');
  assert.equal((await member(a, 'stop')).exitCode, 0);
  rmSync(a.path('/var/lib/etcdkit'), { recursive: true });
  const { stdout } = await runCommand(['doctor', '--root', a.root, '--timeout=15s', '--json']);
  assert.equal(JSON.parse(stdout).cause.id, 'member-stopped');
  assert.equal((await member(a, 'start')).exitCode, 0);
  assert.deepEqual(readdirSync(a.path('/etc/kubernetes/stopped')), []);
  await site.assertHealthy();
});
