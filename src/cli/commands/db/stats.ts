/** The `db stats` command; the output matches `bbolt stats`. */
import type { BucketStats } from '../../../ops/inspect/db/stats.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { DamageReport } from '../../print/damage.ts';
import { chooseRowPrinter } from '../../print/rows.ts';
import { statsEntry, statsText } from './stats-printer.ts';

export const stats = defineCommand({
  name: 'db stats',
  summary: 'Print page counts and page usage of buckets',
  operands: { usage: '<file> [prefix]', min: 1, max: 2, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db stats backup.db', 'sum over all buckets'],
    ['db stats backup.db key', 'sum over the buckets whose names start with key'],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const [path, prefix = ''] = call.operands;
  const print = chooseRowPrinter<BucketStats>(call, { text: (sums) => [statsText(sums)], entry: statsEntry });
  const damage = new DamageReport();
  const { bucketStats } = await import('../../../ops/inspect/db/stats.ts');
  print(await bucketStats(path!, { report: damage.sink, prefix }, await call.context()));
  return damage.finish(path!, 'db check');
}
