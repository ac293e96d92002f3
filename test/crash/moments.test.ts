/**
 * Kills a process at random times while it works on a large database. Meanwhile another process keeps checking that the
 * database exists.
 */
import assert from 'node:assert/strict';
import { closeSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { startVictim } from './child.ts';
import { kindOf, CrashCase } from './judge.ts';
import { LARGE_CASES } from './large.ts';
import { Tally } from './tally.ts';

const KILL_COUNT = 102;
const TRIAL_COUNT = 3;
/** Number of kills after which the operation is rerun to completion. */
const REPEAT_EVERY = 3;
const DURATIONS_KEPT = 5;
/** Some kills deliberately come late, to cover the very end of the run. */
const OVERRUN = 1.02;

const META_MAGIC = 0xed0cdaed;
const MAGIC_AT = 16;

const phases = new Tally('kills at random moments, by what had begun', ['old', 'between', 'new']);

/** Fails if the database is missing or has an invalid header. */
function look(path: string): void {
  const start = Buffer.alloc(MAGIC_AT + 4);
  const fd = openSync(path, 'r');
  try {
    readSync(fd, start, 0, start.length, 0);
  } finally {
    closeSync(fd);
  }
  assert.equal(start.readUInt32LE(MAGIC_AT), META_MAGIC, `${path} is not a database`);
}

/** Checks the database in a loop until `ending` settles, and returns the number of checks. */
async function watch(path: string, ending: Promise<unknown>): Promise<number> {
  const state = { hasEnded: false };
  void ending.then(() => (state.hasEnded = true));
  let looks = 0;
  for (; !state.hasEnded; looks++) {
    look(path);
    await nextTurn();
  }
  return looks;
}

/** Estimates the duration of an uninterrupted run. It varies with machine load, so it is measured repeatedly. */
class Durations {
  readonly #latestMs: number[] = [];

  add(ms: number | undefined): void {
    if (ms !== undefined) this.#latestMs.push(ms);
    if (this.#latestMs.length > DURATIONS_KEPT) this.#latestMs.shift();
  }

  get shortestMs(): number {
    return Math.min(...this.#latestMs);
  }
}

async function measure(crashCase: CrashCase, durations: Durations): Promise<void> {
  for (let i = 0; i < TRIAL_COUNT; i++) {
    const root = crashCase.plant();
    const { code, stderr, tookMs } = await startVictim({ case: crashCase.case.name, root }).ending;
    durations.add(tookMs);
    assert.equal(code, 0, stderr);
    rmSync(root, { recursive: true });
  }
}

/** Returns the last traced operation, such as `write db.tmp.#`, or the phase before the first one. */
function phaseOf(trace: readonly string[]): string {
  const last = trace.at(-1)!;
  if (last === 'go') return 'reading, before any change';
  if (last.startsWith('done')) return 'done';
  const [operation = '', name = ''] = last.split(' ');
  return `${operation} ${kindOf(name)}`;
}

/** Kills one run, and returns the number of times the database was checked. */
async function kill(
  crashCase: CrashCase,
  share: number,
  durations: Durations,
  isRepeated: boolean,
): Promise<number> {
  const root = crashCase.plant();
  const { child, hasBegun, ending } = startVictim({ case: crashCase.case.name, root });
  const { swapped } = crashCase.case;
  const looking = swapped === undefined ? undefined : watch(join(root, swapped), ending);
  await hasBegun;
  await Promise.race([ending, sleep(share * durations.shortestMs * OVERRUN)]);
  child.kill('SIGKILL');
  const { trace, stderr, tookMs } = await ending;
  durations.add(tookMs);
  assert.equal(stderr, '');
  const looks = (await looking) ?? 0;

  const judgement = await crashCase.judge(root);
  const { stage } = judgement;
  if (isRepeated) await crashCase.runAgain(root, judgement);
  phases.add(
    `${crashCase.case.name}: ${phaseOf(trace)}`,
    stage === 0 ? 'old' : stage === crashCase.units.length ? 'new' : 'between',
  );
  rmSync(root, { recursive: true });
  return looks;
}

describe('a process is killed at a random moment', () => {
  after(() => phases.print());
  for (const [number, of] of LARGE_CASES.entries()) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      const durations = new Durations();
      await measure(crashCase, durations);
      const moments = Array.from({ length: Math.ceil(KILL_COUNT / LARGE_CASES.length) }, (_, i) => i);
      const problems: string[] = [];
      let looks = 0;
      // Runs sequentially, because checking one result would delay the next kill.
      for (const i of moments) {
        const share = randomFor(SEED, number, i).below(1e6) / 1e6;
        try {
          looks += await kill(crashCase, share, durations, i % REPEAT_EVERY === 0);
        } catch (error) {
          problems.push(`ETCDKIT_SEED=${SEED} #${i} after ${share} of the time: ${(error as Error).message}`);
        }
      }
      t.diagnostic(
        `takes ${durations.shortestMs.toFixed(0)} ms; looked ${looks} times whether the database is there`,
      );
      assert.equal(problems.join('\n'), '');
    });
  }
});
