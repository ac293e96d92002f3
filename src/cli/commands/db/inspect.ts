/** The `db inspect` command; the output matches `bbolt inspect`. */
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { DamageReport } from '../../print/damage.ts';
import { openList } from '../../print/list.ts';
import { formatOf } from '../../print/printer.ts';
import { BucketTreePrinter, inspectedEntry } from './inspect-printer.ts';

export const inspect = defineCommand({
  name: 'db inspect',
  summary: 'Print the bucket tree with key counts as JSON',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db inspect backup.db', 'print the bucket tree'],
    ['db inspect backup.db -w table', 'print one row per bucket'],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const format = formatOf(call);
  const isTree = format === 'simple' || format === 'json';
  const tree = new BucketTreePrinter({ isIndented: format === 'simple' });
  const list = openList(call);
  const damage = new DamageReport();
  const { inspectBuckets } = await import('../../../ops/inspect/db/inspect.ts');
  await inspectBuckets(
    path,
    {
      report: damage.sink,
      onBucket: (bucket) => (isTree ? tree.add(bucket) : list.add(inspectedEntry(bucket))),
    },
    await call.context(),
  );
  if (isTree) tree.end();
  else list.end();
  return damage.finish(path, 'db check');
}
