/** The settings that `test/run.mjs` passes to every test. A file that runs on its own gets those of the gate. */

/** True in `npm run test:full`. */
export const isFull = process.env['ETCDKIT_FULL'] === '1';

/** The `skip` option of a test that is too slow for the gate, or whose result depends on the machine's load. */
export const fullOnly: string | false = !isFull && 'only in test:full';

/** Returns the number of rounds of a fuzzer: `count` in `test:full`, and a tenth of it in the gate. */
export function rounds(count: number): number {
  return isFull ? count : Math.ceil(count / 10);
}
