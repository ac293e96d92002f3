/** Recovers random files of simulated clusters, and compares each verdict with the true history. */
import { test } from 'node:test';
import { batchesOf } from './fixed-tries.ts';
import { SCENARIOS } from './tries.ts';

for (const batch of batchesOf(SCENARIOS.slice(0, 1))) test(...batch);
