/** Checks the simulation itself, and recovers its ordinary cases. `simulation/` has the random tries. */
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
import { SCENARIOS } from './simulation/tries.ts';

const VERIFIED_HISTORY_COUNT = isFull ? 100 : 6;
const NIGHT_COUNT = 14;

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
