/** Repeats the tries that have once failed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFull } from '../../support/tier.ts';
import { assertKept, REGRESSIONS } from './fixed-tries.ts';
import { runTries } from './tries.ts';

/** The gate runs one in this many tries. */
const GATE_STRIDE = 3;

for (const { seed, number, digest } of REGRESSIONS.filter((_, at) => isFull || at % GATE_STRIDE === 0)) {
  test(`keeps the promise of the verdict in try ${number} of seed ${seed}`, async () => {
    for await (const report of runTries(1, number, seed)) {
      assert.equal(report.digest, digest, `the try now has the digest ${report.digest}; see regressions.txt`);
      assertKept(report, seed);
    }
  });
}
