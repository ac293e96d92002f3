/** The `db keys` command; the output matches `bbolt keys`. */
import type { KeyRow } from '../../../ops/inspect/db/keys.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import type { Flags } from '../../../library/flags.ts';
import { formatBytes, formatText } from '../../print/byte-format.ts';
import { DamageReport } from '../../print/damage.ts';
import { openRows } from '../../print/rows.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';

const FLAGS = {
  format: SHARED_FLAGS.format,
} as const satisfies Flags;

export const keys = defineCommand({
  name: 'db keys',
  summary: 'List the keys of a bucket or nested bucket',
  operands: { usage: '<file> <bucket>...', min: 2, max: Infinity, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db keys backup.db members', 'list the keys of a bucket in order'],
    ['db keys some.db outer inner --format hex', 'list the keys of a nested bucket in hex'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const [path, ...bucketPath] = call.operands;
  const { format } = call.flags;
  const rows = openRows<KeyRow>(call, {
    *text({ key }) {
      yield* formatBytes(key, format);
      yield '\n';
    },
    entry: ({ key, isBucket, valueSize, pageId, index }) => [
      { json: 'key', field: 'Key', column: 'key', value: formatText(key, format) },
      { json: 'isBucket', field: 'Is a bucket', column: 'bucket', value: isBucket },
      { json: 'valueSize', field: 'Value size', column: 'value size', value: valueSize },
      { json: 'page', field: 'Page', column: 'page', value: pageId },
      { json: 'item', field: 'Item', column: 'item', value: index },
    ],
  });
  const damage = new DamageReport();
  const options = { report: damage.sink, bucketPath, onKey: (row: KeyRow) => rows.add(row) };
  const { listKeys } = await import('../../../ops/inspect/db/keys.ts');
  await listKeys(path!, options, await call.context());
  rows.end();
  return damage.finish(path!, 'db check');
}
