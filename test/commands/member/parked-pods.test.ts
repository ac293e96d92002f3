import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endPods, type ParkedPods } from '../../../src/commands/member/parked-pods.ts';

interface Behaviour {
  /** The time at which the kubelet removes the pod. */
  removedMs?: number;
  /** The signals that end the process. */
  obeys?: NodeJS.Signals[];
  /** The number of times that the process comes back. */
  returnCount?: number;
}

/** Ends a simulated pod with one process. Returns the effects, each with its second. */
async function simulate({
  removedMs = Infinity,
  obeys = ['SIGTERM'],
  returnCount = 0,
}: Behaviour): Promise<string[]> {
  const effects: string[] = [];
  let [nowMs, pid, isRunning] = [0, 100, true];
  const pods: ParkedPods = {
    listPids: () => (isRunning && nowMs < removedMs ? [pid] : []),
    isEtcdKept: () => nowMs < removedMs,
    restartKubelet: async () => void effects.push(`${nowMs / 1000}: kubelet`),
    kill(target, signal) {
      effects.push(`${nowMs / 1000}: ${signal} ${target}`);
      if (obeys.includes(signal)) isRunning = false;
    },
    async sleep(durationMs) {
      nowMs += durationMs;
      if (!isRunning && returnCount-- > 0) [pid, isRunning] = [pid + 1, true];
    },
  };
  await endPods(pods, undefined);
  return effects;
}

test('leaves the pods to a kubelet that removes them', async () => {
  assert.deepEqual(await simulate({ removedMs: 4000 }), []);
});

test('sends SIGTERM after a short wait, and SIGKILL only if that fails', async () => {
  assert.deepEqual(await simulate({}), ['10: kubelet', '10: SIGTERM 100']);
  assert.deepEqual(await simulate({ obeys: ['SIGKILL'] }), [
    '10: kubelet',
    '10: SIGTERM 100',
    '20: SIGKILL 100',
  ]);
});

test('ends a container that has come back', async () => {
  assert.deepEqual(await simulate({ returnCount: 1 }), ['10: kubelet', '10: SIGTERM 100', '13: SIGTERM 101']);
});

test('fails if the pods do not stay down', async () => {
  for (const behaviour of [{ returnCount: Infinity }, { obeys: [] }])
    await assert.rejects(simulate(behaviour), { code: 'host.service', message: /do not stay down/ });
});
