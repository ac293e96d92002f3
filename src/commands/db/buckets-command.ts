/** The `db buckets` command; the output matches `bbolt buckets`. */
import type { Bucket } from '../../format/bolt/file.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { formatText } from './byte-format.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openRows } from '../../ui/print/rows.ts';

export const buckets = defineCommand({
  name: 'db buckets',
  summary: 'List the top-level buckets',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db buckets backup.db', 'print one name per line'],
    ['db buckets backup.db -w table', 'include the root page and sequence of each bucket'],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const rows = openRows<Bucket>(call, {
    text: ({ name }) => [name, '\n'],
    entry: ({ name, root, sequence, inline }) => [
      { json: 'name', field: 'Name', column: 'name', value: formatText(name, 'auto') },
      {
        json: 'root',
        field: 'Root page',
        column: 'root',
        value: root,
        ...(inline ? { cell: 'inline' } : {}),
      },
      { json: 'sequence', field: 'Sequence', column: 'sequence', value: sequence },
    ],
  });
  const damage = new DamageReport();
  const { listBuckets } = await import('./buckets.ts');
  await listBuckets(path, { report: damage.sink, onBucket: (row) => rows.add(row) }, await call.context());
  rows.end();
  return damage.finish(path);
}
