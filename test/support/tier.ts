/** The settings that the runner passes to every test. A file that runs on its own gets those of the gate. */

const DEFAULT_SEED = '1';

/** Seed of every generator: `ETCDKIT_SEED`, or else the same in every run. */
export const SEED = parseSeed(process.env['ETCDKIT_SEED'] || DEFAULT_SEED);

/** The only limit on time: a step that takes this long hangs. */
export const HANG_MS = 10 * 60_000;

/** True in `npm run test:full`. */
export const isFull = process.env['ETCDKIT_FULL'] === '1';

export const FULL_ONLY_REASON = 'only in test:full';

/** The `skip` option of a test that is too slow for the gate, or whose result depends on the machine's load. */
export const fullOnly: string | false = !isFull && FULL_ONLY_REASON;

/** Returns the number of rounds of a fuzzer: `count` in `test:full`, and a tenth of it in the gate. */
export function rounds(count: number): number {
  return isFull ? count : Math.ceil(count / 10);
}

/** Returns the CPU time of this process in milliseconds. Unlike the clock, it does not count the load of others. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function parseSeed(text: string): number {
  if (/^\d+$/.test(text) && Number(text) < 2 ** 32) return Number(text);
  throw new RangeError(`ETCDKIT_SEED is "${text}", but must be an integer from 0 to ${2 ** 32 - 1}`);
}
