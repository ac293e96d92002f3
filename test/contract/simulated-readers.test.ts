/** Asks the readers about simulated clusters. The later tiers run more tries, in `test/fuzz/simulation/readers`. */
import { test } from 'node:test';
import { readerBatches } from '../fuzz/simulation/fixed-tries.ts';

for (const batch of readerBatches('fast')) test(...batch);
