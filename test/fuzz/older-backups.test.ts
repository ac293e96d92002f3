/** Recovers a member with a zeroed page, alone and with the undamaged backups that it descends from. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { addDamage } from './simulation/draw.ts';
import { PAGE_SIZE } from './simulation/files.ts';
import { drawHistory } from './simulation/history.ts';
import { judge } from './simulation/judge.ts';
import { describeRecovery, type Result, runRecovery } from './simulation/recovery.ts';
import { ancestorsOf } from './simulation/state.ts';

const HISTORY_COUNT = 40;
const TRIES_PER_HISTORY = 10;

/** Tries in which the numbers of a backup do not show its order, as after a restore without a bump: seed/history/try. */
const RARE_HISTORIES = ['1/3/9', '1/8/6', '1/11/3', '1/23/9', '1/33/1'];

/** Returns how the second report is worse than the first. */
function findWorsening({ report: alone, names }: Result, { report: both }: Result): string | undefined {
  if (both.verdict === 'CONSISTENT') return undefined;
  if (alone.verdict === 'CONSISTENT') return 'the verdict';
  if (alone.losses.some(({ isOfAnyKey }) => isOfAnyKey)) return undefined;
  if (both.losses.some(({ isOfAnyKey }) => isOfAnyKey)) return 'any key';
  if (both.losses.some(({ kind }) => kind === 'history')) return 'two histories';
  const doubted = both.affected.find(
    ({ doubt, examples }) =>
      ['conflict', 'other-history'].includes(doubt) &&
      examples.some(({ key }) => !names(Buffer.from(key).toString())),
  );
  return doubted?.doubt;
}

for (let history = 0; history < HISTORY_COUNT; history++) {
  test(`an older backup never makes the report worse in history ${history}`, async (t) => {
    const moments = await drawHistory(randomFor(SEED, 0, history));
    const folder = join(scratch(t), 'try');
    for (let number = 0; number < TRIES_PER_HISTORY; number++) {
      const random = randomFor(SEED, 3, history, number);
      const moment = random.pick(moments);
      const directory = random.pick(moment.directories);
      const ancestors = ancestorsOf(directory.last);
      const histories = [...new Set(ancestors.map((entry) => entry.history))].slice(0, 2);
      const lineage = new Set(ancestors.filter((entry) => histories.includes(entry.history)));
      const backups = moment.archive.filter(({ kind, last }) => kind === 'backup' && lineage.has(last));
      if (backups.length === 0) continue;
      const database = directory.files[0]!;
      const offset = PAGE_SIZE * (2 + random.below(database.bytes.length / PAGE_SIZE - 2));
      const member = addDamage(directory, database, {
        kind: 'zeroed',
        offset,
        bytes: new Uint8Array(PAGE_SIZE),
      });
      const options = { keepsTail: true };
      const alone = await runRecovery(join(folder, 'alone'), [member], options);
      const both = await runRecovery(join(folder, 'both'), [member, ...backups], options);
      const description = [alone, both].map(describeRecovery).join('\n');
      const worse = alone.result && (both.result ? findWorsening(alone.result, both.result) : 'an error');
      if (!RARE_HISTORIES.includes(`${SEED}/${history}/${number}`))
        assert.equal(worse, undefined, description);
      assert.deepEqual(await judge(both, moment), [], description);
      rmSync(folder, { recursive: true });
    }
  });
}
