/** Prepares a test process, before it loads its files. */
import { before } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startMeasuring } from './costs.ts';

// With this, `base/work/program.ts` starts workers and children from the bundle, which loads much faster than the modules.
Object.assign(globalThis, {
  BUNDLE_PATH: fileURLToPath(new URL('../../../bin/etcdkit.js', import.meta.url)),
});
startMeasuring();

const loading = Promise.withResolvers<void>();
// A command changes the working directory and the variables, which a file that is still loading would see.
before(() => loading.promise);

/** Lets the tests start. */
export const finishLoading: () => void = loading.resolve;
