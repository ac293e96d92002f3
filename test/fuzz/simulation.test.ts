/** Recovers random files of simulated clusters, and compares each verdict with the true history. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { isFull, SEED } from '../support/tier.ts';
import type { Moment } from './simulation/cluster.ts';
import { addDamage } from './simulation/draw.ts';
import { describeInput, type Input, writeInput } from './simulation/files.ts';
import { drawHistory, flush, simulate, write } from './simulation/history.ts';
import { describeRecovery, runRecovery } from './simulation/recovery.ts';
import { isSameState } from './simulation/state.ts';
import { ONLY_TRY, runTries, SCENARIOS, Tally } from './simulation/tries.ts';

/** Tries of the first scenario, and of each other one. */
const [TRY_COUNT, OTHER_TRY_COUNT] = isFull ? [20_000, 2000] : [500, 100];
/** Tries in one test. The runner ends a process that is silent for too long. */
const BATCH_SIZE = 500;
const VERIFIED_HISTORY_COUNT = isFull ? 100 : 6;
const NIGHT_COUNT = 14;

for (const { name, start: first } of ONLY_TRY === undefined ? SCENARIOS : SCENARIOS.slice(0, 1)) {
  describe(`keeps the promise of each verdict, and the five properties, with ${name}`, () => {
    const tally = new Tally();
    const end = ONLY_TRY === undefined ? first + (first === 0 ? TRY_COUNT : OTHER_TRY_COUNT) : 1;
    for (let start = first; start < end; start += BATCH_SIZE) {
      test(`in the tries from ${ONLY_TRY ?? start}`, async (t) => {
        for await (const report of runTries(Math.min(BATCH_SIZE, end - start), start)) {
          tally.add(report);
          if (report.faults.some(({ excuse }) => !excuse)) assert.fail(report.describe());
          if (ONLY_TRY !== undefined) t.diagnostic(report.describe());
        }
        if (start + BATCH_SIZE >= end) for (const line of tally.lines()) t.diagnostic(line);
      });
    }
  });
}

/** Tries that have failed, by seed. A change of the generator makes them draw other cases. */
const FIXED_TRIES: Record<number, number[]> = {
  1: [3_000_727],
  13: [26, 68, 70, 92, 172, 763, 903, 1505, 1711, 1739],
  21: [756, 835, 942, 1290, 1490, 1913, 2201, 2338, 2455, 2622, 2647, 2787, 2953],
  22: [1506, 1565, 1576, 2229, 2873, 2940],
  23: [223, 1770, 2174, 2291, 2310, 2568],
  24: [152, 1994, 2280, 2827],
  25: [824, 1461, 3334, 5776, 5808, 5962],
  26: [209, 1594, 2091, 5372, 8656],
  27: [1402, 3085, 3745],
  28: [196, 871, 1691, 2027, 4330],
  29: [914],
  30: [1838],
  31: [1235],
  32: [4062],
  33: [828, 1211],
  34: [589],
  36: [1052],
  40: [1_000_210],
  41: [2038, 2304],
  4301: [453, 1_001_174, 1_001_582, 2_001_614, 2_001_615],
  4302: [6116],
  4303: [2507, 6834, 9817, 12755, 16771, 1_000_404],
  4502: [519, 2271, 10493, 10727, 11204, 12945, 13921, 14698, 14878, 15738, 16316],
  4603: [2330, 14573],
  4701: [4609],
  4702: [2685, 4682, 6921, 10839, 12154, 13799, 13997, 14938],
  4801: [8354, 12728, 13111, 2_001_329],
  4902: [3744, 5195, 7602, 8048, 10471, 11377, 14984, 18859, 1_001_554, 1_001_911, 2_001_797],
  5004: [2373],
  5005: [3_000_550, 3_003_560, 3_003_563, 3_004_870],
  1102117773: [2609, 6821, 6979, 9859, 11_999, 19_680, 19_983, 2_000_242],
  1265126051: [11_362, 17_664, 19_110, 1_001_369],
  397345995: [
    1169, 2445, 3028, 3970, 4286, 6026, 8209, 9106, 9986, 10031, 10721, 11425, 11817, 12259, 12610, 14250,
    15213, 16104, 16884, 17605, 18922,
  ],
  4270773930: [1789],
  2902948134: [11_736],
  1747892283: [2667, 11_368],
  20261230: [3454, 4183, 9207, 12_346, 13_356, 15_843, 1_000_178, 1_000_915, 1_001_406, 3_000_947],
  574492171: [2099, 2901, 4235, 5926, 10709],
  1793044464: [5529, 8648, 9348, 14355, 15594, 1_000_037, 1_000_518, 1_001_127, 1_001_723],
};

for (const [seed, numbers] of ONLY_TRY === undefined ? Object.entries(FIXED_TRIES) : []) {
  test(`keeps them in the tries of seed ${seed} that have failed`, async () => {
    for (const number of numbers)
      for await (const report of runTries(1, number, Number(seed)))
        assert.ok(
          report.faults.every(({ excuse }) => excuse),
          report.describe(),
        );
  });
}

test('simulates files that are GOOD for verify', async (t) => {
  for (let history = 0; history < VERIFIED_HISTORY_COUNT; history++) {
    const { workload } = SCENARIOS[history % SCENARIOS.length]!;
    const { directories, archive, steps } = (await drawHistory(randomFor(SEED, 0, history), workload)).at(
      -1,
    )!;
    const folder = scratch(t);
    for (const [i, input] of [...directories, ...archive].entries()) {
      writeInput(join(folder, `${i}`), input);
      const { findings } = await verify(join(folder, `${i}`), {});
      const damage = findings.filter(({ severity }) => severity !== 'note').map(({ message }) => message);
      const lines = [`seed ${SEED}, history ${history}`, ...steps, describeInput(input), ...damage];
      assert.equal(damage.length, 0, lines.join('\n'));
    }
  }
});

/** Asserts that the first directory and `others` give the acknowledged state, with exit code 0. */
async function assertRecovers(t: TestContext, moment: Moment, others: readonly Input[]): Promise<void> {
  const recovery = await runRecovery(scratch(t), [moment.directories[0]!, ...others], { keepsTail: false });
  const { result } = recovery;
  const isRight =
    result && result.verdict !== 'PARTIAL' && isSameState(result.state, moment.acknowledged.state);
  assert.ok(isRight, describeRecovery(recovery));
}

describe('exits with 0', () => {
  test('for one stopped member of three', async (t) => {
    const [moment] = await simulate(randomFor(SEED, 2), async (cluster, random) => {
      await cluster.start(3);
      await write(cluster, random, 40);
      await flush(cluster.members);
      cluster.capture('stopped');
    });
    await assertRecovers(t, moment!, []);
  });

  test('for a member with 14 nightly backups, one of them zeroed', async (t) => {
    const [moment] = await simulate(randomFor(SEED, 3), async (cluster, random) => {
      await cluster.start(1);
      for (let night = 0; night < NIGHT_COUNT; night++) {
        await cluster.backUp(cluster.members[0]!);
        await write(cluster, random, 5);
        await cluster.members[0]!.snapshot();
        cluster.members[0]!.purge();
      }
      cluster.capture('stopped');
    });
    const backup = moment!.archive[6]!;
    const file = backup.files[0]!;
    const zeroed = addDamage(backup, file, {
      kind: 'zeroed',
      offset: 0,
      bytes: new Uint8Array(file.bytes.length),
    });
    await assertRecovers(t, moment!, moment!.archive.with(6, zeroed));
  });

  for (const hasNewToken of [true, false]) {
    test(`for a member with backups from before its restore with ${hasNewToken ? 'a new' : 'the same'} token`, async (t) => {
      const backups: Input[] = [];
      const [moment] = await simulate(randomFor(SEED, 4), async (cluster, random) => {
        await cluster.start(1);
        for (let night = 0; night < 3; night++) {
          await write(cluster, random, 15);
          backups.push(await cluster.backUp(cluster.members[0]!));
        }
        await cluster.start(1, { backup: backups.at(-1)!, hasNewToken });
        await write(cluster, random, 10);
        await flush(cluster.members);
        cluster.capture('stopped');
      });
      await assertRecovers(t, moment!, backups);
    });
  }
});
