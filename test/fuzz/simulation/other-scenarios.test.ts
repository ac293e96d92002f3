/** The other half of the random tries. It is a file of its own, so that it runs on another core. */
import { test } from 'node:test';
import { batchesOf } from './fixed-tries.ts';
import { SCENARIOS } from './tries.ts';

for (const batch of batchesOf(SCENARIOS.slice(1))) test(...batch);
