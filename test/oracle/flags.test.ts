// Compares auto-compaction, and leases across a restart, between real etcd 3.6 and the server under test.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { scratch } from '../support/scratch.ts';
import { ask, freeMemberPorts, getAll, hashKv, parseEtcdJson, startEtcd } from './etcd.ts';
import type { EtcdServer, StartOptions } from './etcd.ts';
import { startBoth, startSubject, subjectSkip as skip } from './subject.ts';

/** Polls until the condition holds. Returns false on timeout. */
async function becomes(isSo: () => Promise<boolean>, timeoutMs: number): Promise<boolean> {
  const deadline = Date.now() + timeoutMs;
  while (!(await isSo())) {
    if (Date.now() > deadline) return false;
    await delay(150);
  }
  return true;
}

test('periodic auto-compaction removes revisions older than the retention time', { skip }, async (t) => {
  const args = ['--auto-compaction-mode=periodic', '--auto-compaction-retention=2s'];
  const { real, subject } = await startBoth(t, scratch(t), { args });
  const outcome = async (server: EtcdServer): Promise<boolean> => {
    for (let number = 0; number < 5; number++) await ask(server, ['put', 'a', String(number)]);
    return becomes(async () => (await hashKv(server)).compactRevision >= 5, 15_000);
  };
  assert.deepEqual(await Promise.all([real, subject].map(outcome)), [true, true]);
});

/** Half of the TTL passes before the kill. The other half allows for a busy machine. */
const TTL_S = 12;

interface TimeToLive {
  ttl: number;
  granted: number;
  keys: number;
}

async function timeToLive(server: EtcdServer, id: string): Promise<TimeToLive> {
  const { stdout } = await ask(server, ['lease', 'timetolive', id, '--keys', '--write-out=json']);
  const answer = parseEtcdJson(stdout) as { ttl: number; 'granted-ttl': number; keys?: string[] };
  return { ttl: answer.ttl, granted: answer['granted-ttl'] ?? 0, keys: answer.keys?.length ?? 0 };
}

/** Kills and restarts a server that has a lease, and returns the observations. */
async function leaseAcrossKill(
  start: (options: StartOptions) => Promise<EtcdServer>,
  dataDir: string,
): Promise<object> {
  const options = { dataDir, ports: await freeMemberPorts() };
  let server = await start(options);
  try {
    const { stdout } = await ask(server, ['lease', 'grant', String(TTL_S)]);
    const [, id = ''] = /lease ([0-9a-f]+) granted/.exec(stdout) ?? [];
    await ask(server, ['put', 'leased', 'v', `--lease=${id}`]);
    await ask(server, ['put', 'free', 'v']);
    let before = await timeToLive(server, id);
    for (; before.ttl > TTL_S / 2; before = await timeToLive(server, id)) await delay(200);
    await server.kill();
    server = await start(options);
    const asked = Date.now();
    const after = await timeToLive(server, id);
    const count = async (): Promise<number> => (await getAll(server)).kvs.length;
    const isGone = await becomes(async () => (await count()) === 1, 2 * TTL_S * 1000);
    const seconds = (Date.now() - asked) / 1000;
    return {
      before: { ...before, ttl: before.ttl > 0 },
      // As in etcd, the TTL restarts.
      after: { ...after, ttl: after.ttl > before.ttl },
      isGone,
      hasLivedOn: seconds >= after.ttl,
      atLast: await timeToLive(server, id),
    };
  } finally {
    await server.kill();
  }
}

test('a lease survives a kill, restarts its TTL, and then expires', { skip }, async (t) => {
  const folder = scratch(t);
  const [real, subject] = await Promise.all([
    leaseAcrossKill((options) => startEtcd('3.6', options), join(folder, 'real')),
    leaseAcrossKill(startSubject, join(folder, 'subject')),
  ]);
  assert.equal((real as { isGone: boolean }).isGone, true);
  assert.deepEqual(subject, real);
});
