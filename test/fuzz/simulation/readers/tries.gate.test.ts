/** Asks the readers about simulated clusters, and compares each answer with the true history. */
import { test } from 'node:test';
import { readerBatches } from '../fixed-tries.ts';

for (const batch of readerBatches('gate')) test(...batch);
