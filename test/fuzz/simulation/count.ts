/**
 * Runs tries without stopping at a fault, and prints the counts by class. It also prints the tries of one class, or `all`.
 *
 *     node dist/test/fuzz/simulation/count.js [COUNT] [START|readers] [CLASS]
 */
import { ONLY_TRY, READERS_START, runTries, Tally } from './tries.ts';

const [count = '500', start = '0', shownKind] = process.argv.slice(2);
const first = start === 'readers' ? READERS_START : Number(start);
const tally = new Tally();
for await (const report of runTries(Number(count), first)) {
  tally.add(report);
  const isShown = report.faults.some(
    ({ kind, excuse }) => !excuse && (shownKind === 'all' || kind === shownKind),
  );
  if (isShown || ONLY_TRY !== undefined) process.stdout.write(`${report.describe()}\n\n`);
}
process.stdout.write(`${tally.lines().join('\n')}\n`);
