/** Proves the exit codes of `member stop` and `member start` with real etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { ioError } from '../../../src/base/fs/io-error.ts';
import { memberStop } from '../../../src/commands/member/control.ts';
import { plainContext } from '../../../src/context.ts';
import { skipReason } from '../../oracle/cache.ts';
import { type Node, PKI } from '../../oracle/host-site.ts';
import { assertDone, diagnose, KUBELET_POLL_MS, member, startSite } from '../../oracle/site-commands.ts';

const skip = skipReason('3.6');

const listWarnings = async (node: Node): Promise<string[]> =>
  (await diagnose(node)).risks.map(({ id }) => id).filter((id) => /voters|learner/.test(id));

test(
  'fails to start a learner, and warns of it on the other hosts until it has a vote',
  { skip },
  async (t) => {
    const [a, b] = (await startSite(t)).nodes;
    const assertLearner = async (): Promise<void> => {
      const { exitCode, stderr } = await member(a, 'start');
      assert.match(stderr, /a runs, but is a learner[^]*etcdkit member replace/);
      assert.deepEqual([exitCode, a.isRunning], [1, true]);
    };
    assertDone(await member(a, 'replace', '--copy-from=b', '--standby'));
    assert.deepEqual(await listWarnings(b), ['two-voters', 'peer-learner']);
    await assertLearner();
    assertDone(await member(a, 'stop'));
    await assertLearner();
    assertDone(await member(a, 'replace'));
    assertDone(await member(a, 'start'));
    assert.deepEqual(await listWarnings(b), []);
  },
);

test(
  'succeeds for a running member that waits for its peers, but not for one that hangs',
  { skip },
  async (t) => {
    const [a, b, c] = (await startSite(t)).nodes;
    c.signal('SIGSTOP');
    const hung = await member(c, 'start', '--deadline=1s');
    assert.match(hung.stderr, /serves no read[^]*etcdkit doctor/);
    assert.equal(hung.exitCode, 1);
    await Promise.all([b.stop(), c.stop()]);
    const waiting = await member(a, 'start');
    assertDone(waiting);
    assert.match(waiting.stdout, /waits for/);
  },
);

test('stops a member although its record has no room', { skip }, async (t) => {
  const [a] = (await startSite(t)).nodes;
  const context = plainContext();
  t.mock.method(context.disk, 'makeDirectory', (path: string) => {
    throw ioError({ code: 'ENOSPC' }, { operation: 'mkdir', path });
  });
  const kubelet = setInterval(() => void a.syncPod(), KUBELET_POLL_MS);
  const stopping = memberStop({ root: a.root, yes: true, timeout: 15_000 }, context);
  const { state } = await stopping.finally(() => clearInterval(kubelet));
  t.mock.restoreAll();
  assert.deepEqual([state, existsSync(a.path('/var/lib/etcdkit'))], ['stopped', false]);
  assertDone(await member(a, 'start'));
});

test('names a fault of this host before it sends the operator to the others', { skip }, async (t) => {
  const [a, b] = (await startSite(t)).nodes;
  await Promise.all([a.stop(), b.stop()]);
  assert.match((await member(a, 'replace')).stderr, /on the other hosts/);
  rmSync(a.path(`${PKI}/server.key`));
  const { exitCode, stderr } = await member(a, 'replace');
  assert.match(stderr, /cannot replace this member: a certificate or a key is missing/);
  assert.doesNotMatch(stderr, /on the other hosts/);
  assert.equal(exitCode, 4);
});
