/** The tries that the tests run: those that have once failed, and the first ones of each scenario. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../support/project.ts';
import { SEED } from '../../support/tier.ts';
import type { Fault } from './judge.ts';
import { READERS_START, runTries, SCENARIOS, type TryReport } from './tries.ts';

const TABLE = readFileSync(join(projectRoot(), 'test/fuzz/simulation/regressions.txt'), 'utf8');

export const REGRESSIONS = TABLE.split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split(' '))
  .map(([seed, number, digest]) => ({ seed: Number(seed), number: Number(number), digest }));

/** Number of all tries of `recover`, with their regressions. */
const TOTAL_COUNT = 5000;
/** Tries of each scenario but the first, which gets the rest. */
const OTHER_COUNT = 800;
const REGRESSION_COUNT = REGRESSIONS.filter(({ number }) => number < READERS_START).length;
const FIRST_COUNT = TOTAL_COUNT - REGRESSION_COUNT - (SCENARIOS.length - 1) * OTHER_COUNT;
/** The first try of the readers in each tier, and the one after its last, counted from `READERS_START`. */
const READER_TRIES = { fast: [0, 32], gate: [32, 260], full: [260, 5000] } as const;
/** Tries in one test. The runner ends a process that is silent for too long. */
const BATCH_SIZE = 200;

/** The seed for which all excused tries are known. */
const PINNED_SEED = 1;

/** The tries that each excuse covers, by seed. A wider excuse, or a new fault behind one, changes a list. */
const EXCUSED: Record<NonNullable<Fault['excuse']>, Partial<Record<number, number[]>>> = {
  'unprotected-bytes': {
    1: [
      44, 152, 242, 318, 472, 536, 542, 594, 624, 651, 706, 793, 894, 1276, 1329, 1935, 1995, 2237, 2254,
      1000027, 1000110, 1000373, 1000455, 1000483, 1000724, 1000731, 2000237, 2000654, 3000052, 3000450,
      10004052,
    ],
    1102117773: [19680],
    1793044464: [1000037, 1001723],
  },
  'clean-end': { 1: [10000254], 21: [2201] },
  'like-an-ancestor': {
    1: [1192, 1686, 1689, 2179],
    36: [1052],
    40: [1000210],
    20261230: [15843],
    1102117773: [11999],
    1793044464: [14355],
    4270773930: [1789],
  },
  'without-wal': { 1: [10000407] },
};

/** Asserts that a try kept the promise of its verdict, and its property. With `seed`, also compares its excuses. */
export function assertKept(report: TryReport, seed: number | undefined): void {
  if (report.faults.some(({ excuse }) => !excuse)) assert.fail(report.describe());
  if (seed === undefined) return;
  const used = [...new Set(report.faults.map(({ excuse }) => excuse!))].sort();
  const pinned = Object.entries(EXCUSED)
    .filter(([, tries]) => tries[seed]?.includes(report.number))
    .map(([excuse]) => excuse)
    .sort();
  if (used.join() !== pinned.join()) assert.fail(`EXCUSED expects [${pinned.join()}]: ${report.describe()}`);
}

/** The arguments of `test`. */
type Batch = [title: string, run: () => Promise<void>];

function* batchesIn(title: string, [start, end]: readonly [number, number]): Generator<Batch> {
  for (let first = start; first < end; first += BATCH_SIZE) {
    const run = async (): Promise<void> => {
      for await (const report of runTries(Math.min(BATCH_SIZE, end - first), first))
        assertKept(report, SEED === PINNED_SEED ? SEED : undefined);
    };
    yield [`${title}, from try ${first}`, run];
  }
}

/** Yields each batch of the scenarios of `recover`. */
export function* batchesOf(scenarios: typeof SCENARIOS): Generator<Batch> {
  for (const { name, start } of scenarios) {
    const end = start + (start === 0 ? FIRST_COUNT : OTHER_COUNT);
    yield* batchesIn(`keeps the promise of each verdict with ${name}`, [start, end]);
  }
}

/** Yields each batch of the readers' tries that a tier adds to the one before it. */
export function readerBatches(tier: keyof typeof READER_TRIES): Generator<Batch> {
  const [start, end] = READER_TRIES[tier];
  return batchesIn('answers with what the member served', [READERS_START + start, READERS_START + end]);
}
