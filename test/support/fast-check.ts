/** fast-check with the seed of the run. Tests import the package only through this file. */
import { configureGlobal } from 'fast-check';
import { SEED } from './tier.ts';

configureGlobal({ seed: SEED });

export * from 'fast-check';
