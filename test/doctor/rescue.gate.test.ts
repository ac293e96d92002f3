/** A restore drops no newer data, and leaves no old cluster alive. The members are real etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { memberInstall } from '../../src/index.ts';
import { skipReason } from '../oracle/cache.ts';
import { Site } from '../oracle/host-site.ts';
import { succeeded } from '../oracle/tools.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import {
  assertDone,
  diagnose,
  KUBELET_POLL_MS,
  member,
  restore,
  startSite,
} from '../oracle/site-commands.ts';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const RECORD = 'member/restore-source.json';
const skip = skipReason('3.6');

function assertRefused({ exitCode, stderr }: CommandResult, reason: RegExp): void {
  assert.match(stderr, reason);
  assert.equal(exitCode, 4);
}

/** Returns a stopped cluster whose member a has missed three writes. */
async function withLaggard(t: TestContext, version: '3.4' | '3.6'): Promise<Site> {
  const site = await Site.start(t, 'kubeadm', version);
  const [a, b, c] = site.nodes;
  await succeeded(b.etcdctl('snapshot', 'save', join(site.folder, 'backup.db')));
  await succeeded(a.etcdctl('get', 'any'));
  await a.stop('SIGTERM');
  for (const key of ['x', 'y', 'z']) await succeeded(c.etcdctl('put', `/acknowledged/${key}`, '1'));
  await Promise.all([b.stop(), c.stop()]);
  return site;
}

for (const version of ['3.4', '3.6'] as const)
  test(
    `refuses a rescue from a member of ${version} that was behind`,
    { skip: skipReason(version) },
    async (t) => {
      const site = await withLaggard(t, version);
      const [a, , c] = site.nodes;
      const { commands } = await restore(a, a.dataDir, '--keep-tail');
      assert.deepEqual(commands, [`etcdkit member restore --root ${a.root}`]);
      assertDone(await member(a, 'stop', '--restored=out/a.etcd'));
      assertRefused(await member(c, 'install', 'out/c.etcd'), /has 3 writes that the restore lacks/);
      const stopped = await member(c, 'stop', `--restored=out/a.etcd/${RECORD}`);
      assertRefused(stopped, /is stopped, but the rescue must not go on/);
      assert.ok(!existsSync(c.path(MANIFEST)));

      const [, printed] = /etcdkit (recover .*)/.exec(stopped.stderr)!;
      assert.ok(!printed!.includes(a.dataDir) && printed!.includes(c.dataDir));
      await runCommand(printed!.split(' '), { directory: site.folder });
      await restore(c, 'rescued.db');
      for (const node of site.nodes) {
        const { exitCode, stderr } = await member(node, 'install', `out/${node.name}.etcd`, '--dry-run');
        assert.equal(exitCode, 0, stderr);
      }
      const keys = await runCommand(['kv', 'ls', 'out/a.etcd', '/acknowledged/'], { directory: site.folder });
      assert.equal(keys.stdout.match(/acknowledged/g)!.length, 3);
    },
  );

test('tells a rescue from a return to an earlier state', { skip }, async (t) => {
  const site = await withLaggard(t, '3.6');
  const [a, , c] = site.nodes;
  const plan = (...flags: string[]): Promise<CommandResult> =>
    member(c, 'install', 'out/c.etcd', '--dry-run', ...flags);
  async function assertGivesUp(count: number, ...flags: string[]): Promise<void> {
    const { exitCode, stdout, stderr } = await plan(...flags);
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout, new RegExp(`gives up ${count} writes`));
  }
  const write = (...words: string[]) => runCommand([...words, '--keep-tail'], { directory: site.folder });
  await write('save', '--data-dir', a.dataDir, '-o', 'saved.db');
  await write('recover', a.dataDir, '-o', 'recovered.db');
  for (const input of ['saved.db', 'recovered.db']) {
    await restore(a, input);
    assertRefused(await plan(), /has 3 writes/);
  }
  await assertGivesUp(3, '--accept-loss');
  const inVolume = ['member', 'install', 'out/c.etcd', '--data-dir', c.dataDir, '--dry-run'];
  assertRefused(await runCommand(inVolume, { directory: site.folder }), /has 3 writes/);

  const { revision, steps } = await restore(a, 'backup.db');
  assert.doesNotMatch(JSON.stringify(steps), /--restored/);
  await assertGivesUp(3);
  await write('recover', a.dataDir, '-o', 'earlier.db', `--until=${revision - 1}`);
  for (const words of [['earlier.db'], [a.dataDir, '--keep-tail', `--until=${revision - 1}`]]) {
    await restore(a, ...words);
    await assertGivesUp(4);
  }

  await restore(a, 'saved.db');
  const record = join(site.folder, 'out/c.etcd', RECORD);
  writeFileSync(record, JSON.stringify({ ...JSON.parse(readFileSync(record, 'utf8')), version: 99 }));
  assert.match((await plan()).stderr, /needs a newer etcdkit/);
  rmSync(record);
  assertDone(await plan());
});

test('accounts for the members that a restore leaves out, also when they return', { skip }, async (t) => {
  const site = await startSite(t);
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', join(site.folder, 'backup.db')));
  await Promise.all([b.stop(), c.stop()]);
  const alone = `--initial-cluster=a=${a.peerUrl}`;
  const { commands, steps: printed } = await restore(a, 'backup.db', alone);
  assert.match(
    printed.at(-1)!.text,
    /member stop on every other old host.* --gone NAME .* for (?:b and c|c and b)/,
  );
  assert.doesNotMatch(commands.join(), /--gone/);
  assertRefused(await member(a, 'install', 'out/a.etcd'), /leaves out (?:b and c|c and b)/);
  assertRefused(await member(a, 'install', 'out/a.etcd', '--gone=b'), /leaves out c/);
  assertDone(await member(a, 'install', 'out/a.etcd', '--gone=b', '--gone=c'));
  assert.equal((await diagnose(a)).verdict, 'healthy');

  for (const node of [b, c]) node.start();
  await b.untilServing();
  await c.untilServing();
  const { cause, steps } = await diagnose(a);
  assert.equal(cause?.id, 'old-cluster');
  assert.match(steps[0]!.text, /member stop on the hosts of (?:b and c|c and b)/);
  assert.deepEqual(steps[0]!.commands, []);
  // The data of this host no longer lists them, and the backup alone gives no command.
  assert.doesNotMatch(JSON.stringify((await restore(a, 'backup.db', alone)).steps), /member stop/);
});

test('an unfinished install is not healthy, whatever cluster runs', { skip }, async (t) => {
  const site = await startSite(t);
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', join(site.folder, 'backup.db')));
  await Promise.all([b.stop(), c.stop()]);
  await restore(a, 'backup.db', `--initial-cluster=a=${a.peerUrl}`);
  const kubelet = setInterval(() => void a.syncPod(), KUBELET_POLL_MS);
  const install = memberInstall(join(site.folder, 'out/a.etcd'), {
    root: a.root,
    gone: ['b', 'c'],
    yes: true,
    timeout: 15_000,
    onStep: ({ id }) => assert.notEqual(id, 'put-in-place'),
  });
  await assert.rejects(install, { code: 'ERR_ASSERTION' });
  clearInterval(kubelet);
  await a.syncPod();
  renameSync(a.path('/etc/kubernetes/stopped/etcd.yaml'), a.path('/etcd.yaml'));
  a.configure({ 'initial-cluster': `a=${a.peerUrl}` });
  a.start();
  await a.untilServing();
  await succeeded(a.etcdctl('put', 'first', 'write'));

  const { cause, risks, steps } = await diagnose(a);
  assert.equal(cause?.id, 'restore-unfinished');
  assert.ok(risks.every(({ id }) => id !== 'unused-restore'));
  assertRefused(await member(a, 'start'), /an unfinished install expects cluster/);
  assertDone(await member(a, 'stop'));
  assertRefused(await member(a, 'start'), /an unfinished install expects cluster/);
  const [, , ...words] = steps[0]!.commands[0]!.split(' ');
  assertDone(await member(a, ...words.filter((word) => word !== '--root' && word !== a.root)));
  assert.equal((await diagnose(a)).verdict, 'healthy');
  assert.equal((await a.etcdctl('get', 'first')).stdout, '');
});
