/** The `db get` command; the output matches `bbolt get`. */
import { UsageError } from '../../../errors.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { formatBytes, formatText } from '../../print/byte-format.ts';
import { DamageReport } from '../../print/damage.ts';
import { chooseRowPrinter } from '../../print/rows.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';

const FLAGS = {
  'parse-format': {
    kind: 'choice',
    words: ['ascii-encoded', 'hex'],
    default: 'ascii-encoded',
    text: 'Parse the key argument in this format',
  },
  format: SHARED_FLAGS.format,
} as const satisfies Flags;

export const get = defineCommand({
  name: 'db get',
  summary: 'Print the value of a key in a bucket',
  operands: { usage: '<file> <bucket>... <key>', min: 3, max: Infinity, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db get backup.db cluster clusterVersion', 'print a value, as text if it is printable'],
    ['db get backup.db meta consistent_index --format hex', 'print a value in hex'],
    [
      'db get backup.db key 00000000000000135f0000000000000000 --parse-format hex',
      'look up a revision by its key in hex',
    ],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const text = call.operands.at(-1)!;
  const { format } = call.flags;
  const key = call.flags['parse-format'] === 'hex' ? fromHex(text) : Buffer.from(text);
  if (key.length === 0) throw new UsageError('usage', 'the key is empty');
  const print = chooseRowPrinter<Uint8Array>(call, {
    *text(value) {
      yield* formatBytes(value, format);
      yield '\n';
    },
    entry: (value) => [
      { json: 'key', field: 'Key', column: 'key', value: formatText(key, 'auto') },
      { json: 'size', field: 'Size', column: 'size', value: value.length },
      { json: 'value', field: 'Value', column: 'value', value: formatText(value, format) },
    ],
  });
  const damage = new DamageReport();
  const options = { report: damage.sink, bucketPath: call.operands.slice(1, -1), key };
  const { getValue } = await import('../../../ops/inspect/db/get.ts');
  print(await getValue(path, options, await call.context()));
  return damage.finish(path, 'db check');
}

function fromHex(text: string): Uint8Array {
  if (/^([\da-f]{2})*$/i.test(text)) return Buffer.from(text, 'hex');
  throw new UsageError('usage', `${flagText('parse-format')} hex: ${JSON.stringify(text)} is not hex`);
}
