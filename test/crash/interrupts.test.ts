/** Sends Ctrl-C to the program at random times. The operation must be atomic and leave no temporary files. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { CASES } from './cases.ts';
import { startProgram } from './child.ts';
import { CrashCase } from './judge.ts';
import { LARGE_CASES } from './large.ts';
import { Tally } from './tally.ts';

const INTERRUPT_COUNT = 21;
const INTERRUPTED = 130;
/** Fraction of the total duration. Before this point the program is still loading. */
const EARLIEST = 0.25;
const LATEST = 1.02;

const endings = new Tally('Ctrl-C, by how the program ended', ['old', 'new']);

interface Interrupted {
  ending: 'exit 130' | 'exit 0' | 'before it listened';
  tookMs: number;
}

/** Returns the duration of an uninterrupted run in milliseconds. */
async function measure(crashCase: CrashCase): Promise<number> {
  const root = crashCase.plant();
  const { code, stderr, tookMs } = await startProgram(crashCase.case.args!(root)).ending;
  assert.equal(code, 0, stderr);
  assert.equal((await crashCase.judge(root)).stage, crashCase.units.length);
  rmSync(root, { recursive: true });
  return tookMs;
}

async function interrupt(crashCase: CrashCase, delayMs: number): Promise<Interrupted> {
  const root = crashCase.plant();
  const { child, ending } = startProgram(crashCase.case.args!(root));
  await Promise.race([ending, sleep(delayMs)]);
  try {
    process.kill(-child.pid!, 'SIGINT');
  } catch (error) {
    assert.equal(
      (error as NodeJS.ErrnoException).code,
      'ESRCH',
      'only a process that is gone cannot be interrupted',
    );
  }
  const { code, signal, stderr, tookMs } = await ending;
  const { stage, leftovers } = await crashCase.judge(root);
  const state = stage === 0 ? 'old' : 'new';
  assert.deepEqual(leftovers, []);
  rmSync(root, { recursive: true });

  if (signal === 'SIGINT') {
    // Node stops handling signals while it exits.
    assert.ok(
      stage === 0 || stage === crashCase.units.length,
      `was left half-way, ${stage} of ${crashCase.units.length}`,
    );
    const ending = stage === 0 ? 'before it listened' : 'exit 0';
    endings.add(`${crashCase.case.name}: ${stage === 0 ? ending : 'at its exit'}`, state);
    return { ending, tookMs };
  }
  assert.ok(code === 0 || code === INTERRUPTED, `exit code ${code}: ${stderr}`);
  assert.equal(stage, code === 0 ? crashCase.units.length : 0, `exit code ${code}`);
  if (code === INTERRUPTED) assert.match(stderr, /^Error: .*interrupted/m);
  endings.add(`${crashCase.case.name}: exit ${code}`, state);
  return { ending: code === 0 ? 'exit 0' : 'exit 130', tookMs };
}

/** A flock wrapper that sends Ctrl-C to its process group on the first call, and runs the real flock afterwards. */
const INTERRUPTED_FLOCK = `#!/bin/sh
PATH=\${PATH#*:}
if mkdir "$0.was-here" 2>/dev/null; then kill -INT 0; sleep 10; fi
exec flock "$@"
`;

test('Ctrl-C that also reaches flock(1)', async (t) => {
  const folder = scratch(t);
  writeFileSync(join(folder, 'flock'), INTERRUPTED_FLOCK, { mode: 0o755 });
  const of = CASES.find(({ args }) => args)!;
  const crashCase = await CrashCase.of(join(folder, 'worlds'), of);
  const root = crashCase.plant();
  const { code, stderr } = await startProgram(of.args!(root), { PATH: `${folder}:${process.env['PATH']}` })
    .ending;
  assert.equal(code, INTERRUPTED, stderr);
  assert.deepEqual(await crashCase.judge(root), { stage: 0, leftovers: [] });
});

describe('Ctrl-C', () => {
  after(() => endings.print());
  for (const [number, of] of LARGE_CASES.entries()) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      let shortestMs = Math.min(await measure(crashCase), await measure(crashCase));
      const counts = { 'exit 130': 0, 'exit 0': 0, 'before it listened': 0 };
      for (let i = 0; i < INTERRUPT_COUNT / LARGE_CASES.length; i++) {
        const share = EARLIEST + ((LATEST - EARLIEST) * randomFor(SEED, number, i).below(1e6)) / 1e6;
        const { ending, tookMs } = await interrupt(crashCase, share * shortestMs);
        counts[ending]++;
        if (ending === 'exit 0') shortestMs = Math.min(shortestMs, tookMs);
      }
      t.diagnostic(`takes ${shortestMs.toFixed(0)} ms; ${JSON.stringify(counts)}`);
    });
  }
});
