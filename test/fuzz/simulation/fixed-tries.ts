/** The tries that the tests run: those that have once failed, and the first ones of each scenario. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../support/project.ts';
import { runTries, SCENARIOS, type TryReport } from './tries.ts';

const TABLE = readFileSync(join(projectRoot(), 'test/fuzz/simulation/regressions.txt'), 'utf8');

export const REGRESSIONS = TABLE.split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split(' '))
  .map(([seed, number, digest]) => ({ seed: Number(seed), number: Number(number), digest }));

/** Number of all tries, with the regressions. */
const TOTAL_COUNT = 5000;
/** Tries of each scenario but the first, which gets the rest. */
const OTHER_COUNT = 800;
const FIRST_COUNT = TOTAL_COUNT - REGRESSIONS.length - (SCENARIOS.length - 1) * OTHER_COUNT;
/** Tries in one test. The runner ends a process that is silent for too long. */
const BATCH_SIZE = 200;

/** Asserts that a try kept the promise of its verdict, and its property. */
export function assertKept(report: TryReport): void {
  if (report.faults.some(({ excuse }) => !excuse)) assert.fail(report.describe());
}

/** Yields the arguments of `test` for each batch of the scenarios. */
export function* batchesOf(
  scenarios: typeof SCENARIOS,
): Generator<[title: string, run: () => Promise<void>]> {
  for (const { name, start } of scenarios) {
    const end = start + (start === 0 ? FIRST_COUNT : OTHER_COUNT);
    for (let first = start; first < end; first += BATCH_SIZE) {
      const run = async (): Promise<void> => {
        for await (const report of runTries(Math.min(BATCH_SIZE, end - first), first)) assertKept(report);
      };
      yield [`keeps the promise of each verdict with ${name}, from try ${first}`, run];
    }
  }
}
