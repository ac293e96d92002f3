/** The `db page-item` command; the output matches `bbolt page-item`. */
import { UsageError } from '../../../errors.ts';
import type { RawElement } from '../../../format/bolt/raw-pages.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { formatBytes, formatText } from '../../print/byte-format.ts';
import { DamageReport } from '../../print/damage.ts';
import { chooseRowPrinter } from '../../print/rows.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { readNumber } from './page-ids.ts';

const FLAGS = {
  'key-only': { kind: 'boolean', text: 'Print only the key' },
  'value-only': { kind: 'boolean', text: 'Print only the value' },
  format: SHARED_FLAGS.format,
} as const satisfies Flags;

export const pageItem = defineCommand({
  name: 'db page-item',
  summary: 'Print the key and value of one item in a leaf page',
  operands: { usage: '<file> <page> <item>', min: 3, max: 3, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db page-item backup.db 5 0', 'print the first item of page 5'],
    ['db page-item backup.db 5 0 --value-only --format bytes > value', 'write a value unchanged to a file'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const [path, page, item] = call.operands;
  const { 'key-only': isKeyOnly, 'value-only': isValueOnly, format } = call.flags;
  if (isKeyOnly && isValueOnly)
    throw new UsageError('usage', `give ${flagText('key-only')} or ${flagText('value-only')}, not both`);
  const print = chooseRowPrinter<RawElement>(call, {
    *text({ key, value }) {
      if (!isValueOnly) {
        yield* formatBytes(key, format);
        yield '\n';
      }
      if (isKeyOnly) return;
      yield* formatBytes(value, format);
      yield '\n';
    },
    entry: ({ key, value }) => [
      ...(isValueOnly ? [] : [{ json: 'key', field: 'Key', column: 'key', value: formatText(key, format) }]),
      ...(isKeyOnly
        ? []
        : [{ json: 'value', field: 'Value', column: 'value', value: formatText(value, format) }]),
    ],
  });
  const damage = new DamageReport();
  const place = { pageId: readNumber(page!, 'page'), index: readNumber(item!, 'item') };
  const { pageItem: readItem } = await import('../../../ops/inspect/db/page-item.ts');
  print(await readItem(path!, { report: damage.sink, ...place }, await call.context()));
  return damage.finish(path!, 'db check');
}
