/** Prepares a test process, before it loads its files. */
import { readFileSync } from 'node:fs';
import { before } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startMeasuring } from './costs.ts';

// With these, `base/work/program.ts` starts workers and children from their bundles, which load much faster than the modules.
Object.assign(globalThis, {
  PROGRAM_PATH: fileURLToPath(new URL('../../../bin/etcdkit.js', import.meta.url)),
  EMBEDDED_WORKERS: readFileSync(new URL('../victim/workers.json', import.meta.url), 'utf8'),
});
startMeasuring();

const loading = Promise.withResolvers<void>();
// A command changes the working directory and the variables, which a file that is still loading would see.
before(() => loading.promise);

/** Lets the tests start. */
export const finishLoading: () => void = loading.resolve;
