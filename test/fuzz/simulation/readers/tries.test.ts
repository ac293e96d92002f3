/** The remaining tries of the readers. */
import { test } from 'node:test';
import { readerBatches } from '../fixed-tries.ts';

for (const batch of readerBatches('full')) test(...batch);
