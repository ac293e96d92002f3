// Real etcd starts from a directory that our server left when killed during its first start. Neither server starts on a
// directory that the other is using.
// @needs etcd
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { treeOf } from '../support/member-copy.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { assertSound, flagsAt, serveInChild } from '../support/served.ts';
import { SEED } from '../support/tier.ts';
import { ask, freeMemberPorts, getAll, skipReason, startEtcd } from './etcd.ts';
import { untilStorageVersion } from './healthy.ts';
import { ownServerSkip, startSubject } from './subject.ts';

const KILLS = 12;
const STAGES = ['', 'member/snap/db', 'member/wal'];
const skip = skipReason('3.6') || ownServerSkip;

test('real etcd starts after our server was killed during its first start', { skip }, async (t) => {
  t.diagnostic(`ETCDKIT_SEED=${SEED}`);
  const random = randomFor(SEED, 7);
  const root = scratch(t);
  let withLog = 0;
  for (let i = 0; i < KILLS; i++) {
    const dataDir = join(root, `${i}`);
    const ports = await freeMemberPorts();
    const peer = `http://127.0.0.1:${ports.peer}`;
    const flags = flagsAt(
      dataDir,
      '--name=m1',
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=m1=${peer}`,
    );
    const first = await serveInChild(t, flags, { isWaited: false });
    const stage = join(dataDir, STAGES[i % STAGES.length]!);
    for (let wait = 0; !existsSync(stage) && wait < 5000; wait++) await delay(1);
    await delay(random.below(10));
    first.child.kill('SIGKILL');
    await first.ended;
    if (existsSync(join(dataDir, 'member/wal'))) withLog++;
    // Every second time, our server first cleans up and is killed again.
    if (i % 2 === 1) {
      const second = await serveInChild(t, flags);
      second.child.kill('SIGKILL');
      await second.ended;
    }
    const server = await startEtcd('3.6', { dataDir, ports, name: 'm1' });
    t.after(() => server.kill());
    await ask(server, ['put', 'key', `${i}`]);
    const { kvs } = await getAll(server);
    assert.deepEqual(
      kvs.map(({ key }) => key.toString()),
      ['key'],
    );
    await server.stop();
    await assertSound(dataDir);
  }
  t.diagnostic(`${withLog} of ${KILLS} were killed when there was a log`);
  assert.ok(withLog > 0);
});

/** Waits until a server has committed all its changes. */
async function untilAtRest(dataDir: string): Promise<void> {
  for (let before: unknown; ;) {
    const now = treeOf(dataDir);
    if (isDeepStrictEqual(now, before)) return;
    before = now;
    await delay(500);
  }
}

test('neither server starts on a directory that the other is using', { skip }, async (t) => {
  const root = scratch(t);
  const [theirs, ours] = [join(root, 'theirs'), join(root, 'ours')];
  const etcd = await startEtcd('3.6', { dataDir: theirs });
  t.after(() => etcd.kill());
  await ask(etcd, ['put', 'key', 'value']);
  // This is etcd's last write that no client causes.
  await untilStorageVersion(etcd, '3.6.0');
  await untilAtRest(theirs);
  const before = treeOf(theirs);
  const refused = await serveInChild(t, flagsAt(theirs));
  assert.equal((await refused.ended).code, 4, refused.log());
  assert.match(refused.log(), /is locked/);
  assert.deepEqual(treeOf(theirs), before);
  await ask(etcd, ['put', 'key', 'again']);
  await etcd.stop();
  const next = await serveInChild(t, flagsAt(theirs));
  next.child.kill('SIGTERM');
  assert.equal((await next.ended).code, 0, next.log().slice(-2000));

  const serving = await startSubject({ dataDir: ours });
  t.after(() => serving.kill());
  await assert.rejects(startEtcd('3.6', { dataDir: ours, timeoutMs: 4000 }));
  await ask(serving, ['put', 'key', 'value']);
  await serving.stop();
  await assertSound(ours);
});
