/**
 * Checks that seeded damage brings no value into a report, and no key with `hideKeys`. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { report } from '../../src/commands/report/report.ts';
import { buildDatabase, put } from '../store/database-builder.ts';
import { damage, describeEdit, flipBit, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';

const ROUNDS = rounds(400);
const PAGE_SIZE = 4096;
/** Size of the part of a page that holds its header and its first elements. */
const HEAD_SIZE = 200;

const patternOf = (word: string): RegExp => new RegExp(`${word}|${Buffer.from(word).toString('hex')}`);

test('damage brings no value and no hidden key into a report', async (t) => {
  const folder = scratch(t);
  const [path, output] = [join(folder, 'db'), join(folder, 'report.html')];
  let damagedCount = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const random = randomFor(SEED, 3100, round);
    // Three records fit into the page of the root bucket.
    const records = Array.from({ length: random.pick([3, 80]) }, (_, i) =>
      put(i + 2, `/registry/pods/NAME${i % 7}/NAME${i}`, { value: 'VALUE'.repeat(8) }),
    );
    const sound = buildDatabase({ records });
    const start =
      PAGE_SIZE * random.pick(Array.from({ length: sound.length / PAGE_SIZE - 2 }, (_, i) => i + 2));
    const edit = flipBit(random, sound, { start, end: start + random.pick([HEAD_SIZE, PAGE_SIZE]) });
    writeFileSync(path, damage(sound, edit));
    const hideKeys = random.chance(0.5);
    const { inputs } = await report(path, { output, hideKeys, showKeys: !hideKeys }, plainContext());
    if (inputs[0]!.damageCount > 0) damagedCount++;
    const html = readFileSync(output, 'utf8');
    rmSync(output);
    for (const word of hideKeys ? ['VALUE', 'NAME'] : ['VALUE'])
      assert.ok(
        !patternOf(word).test(html),
        `round ${round}, ${describeEdit(edit)}: ${word} is in the report`,
      );
  }
  assert.ok(damagedCount > ROUNDS / 4, `${damagedCount} damaged files`);
});
