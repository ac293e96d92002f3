/** The `kv get` command. */
import { UsageError } from '../../errors.ts';
import { type RangeRequest, SORT_ORDER, SORT_TARGET } from '../../format/proto/rpcpb.ts';
import { KV_GET_FLAGS } from './get-options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { contradiction, keyRangeOf } from '../../ui/key-range.ts';
import { writeNotice } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { ANSWER_PRINTERS } from './print-key-answer.ts';
import { formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

const FLAGS = {
  ...KV_GET_FLAGS,
  limit: SHARED_FLAGS.limit,
  order: { kind: 'text', words: ['ASCEND', 'DESCEND'], text: 'Set the sort order (default: ASCEND)' },
  'sort-by': {
    kind: 'text',
    words: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
    text: 'Sort by this field (default: KEY)',
  },
  'keys-only': { kind: 'boolean', text: 'Print only the keys' },
  'count-only': { kind: 'boolean', text: 'Print only the number of keys' },
  'print-value-only': { kind: 'boolean', text: 'Print only the values; requires the simple output format' },
  'min-mod-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Select keys modified at or after this revision',
  },
  'max-mod-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Select keys last modified at or before this revision',
  },
  'min-create-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Select keys created at or after this revision',
  },
  'max-create-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Select keys created at or before this revision',
  },
  hex: SHARED_FLAGS.hex,
} as const satisfies Flags;

type GetCall = CommandCall<typeof FLAGS>;

export const get = defineCommand({
  name: 'kv get',
  summary: 'Print keys and values, as etcdctl get does',
  detail:
    'Reads a backup, a database, or a data directory including its WAL. Flags and output match `etcdctl get` on a server with the same data. -w jsonl prints one line per key, and -w table a summary of each. The input is not changed. Its SHA-256 is not checked; verify does that.',
  operands: { usage: '<file|dir> <key> [range_end]', min: 2, max: 3, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv get backup.db promotion/global_discount', 'print one key'],
    ["kv get backup.db '' --prefix -w json", 'print all keys as JSON'],
    [
      'kv get backup.db /registry/pods/ --prefix --keys-only --rev 1200',
      'list the keys that existed at revision 1200',
    ],
  ],
  run,
});

async function run(call: GetCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const path = operands[0]!;
  const format = formatOf(call);
  const request = requestOf(call);
  if (flags['print-value-only'] && format !== 'simple')
    throw new UsageError('usage', `${flagText('print-value-only')} needs the output format simple`);
  const options = {
    isHex: flags.hex,
    isValueOnly: flags['print-value-only'],
    isCountOnly: flags['count-only'],
  };
  const printer = ANSWER_PRINTERS[format](options, call);
  const damage = new DamageReport();
  const { getKeys } = await import('./get.ts');
  await getKeys(
    path,
    { request, until: readUntil(flags, writeNotice), walDir: flags['wal-dir'], report: damage.sink },
    await call.context(),
    printer,
  );
  return damage.finish(path);
}

const ORDERS: Readonly<Record<string, number>> = { ASCEND: SORT_ORDER.ascend, DESCEND: SORT_ORDER.descend };
const TARGETS: Readonly<Record<string, number>> = {
  CREATE: SORT_TARGET.create,
  KEY: SORT_TARGET.key,
  MODIFY: SORT_TARGET.mod,
  VALUE: SORT_TARGET.value,
  VERSION: SORT_TARGET.version,
};

/** Builds the request that etcdctl would send. */
function requestOf({ flags, operands }: GetCall): RangeRequest {
  const order = wordOf('order', flags.order, ORDERS) ?? SORT_ORDER.none;
  const target = wordOf('sort-by', flags['sort-by'], TARGETS) ?? SORT_TARGET.key;
  if (flags['keys-only'] && flags['count-only']) throw contradiction('keys-only', 'count-only');
  return {
    ...keyRangeOf({ key: operands[1]!, end: operands[2] }, flags),
    limit: BigInt(flags.limit),
    revision: BigInt(flags.rev),
    // Keys are already read in ascending order. Skipping the sort lets the scan stop as soon as it reaches the limit.
    sortOrder: target === SORT_TARGET.key && order === SORT_ORDER.ascend ? SORT_ORDER.none : order,
    sortTarget: target,
    serializable: true,
    keysOnly: flags['keys-only'],
    countOnly: flags['count-only'],
    minModRevision: BigInt(flags['min-mod-rev']),
    maxModRevision: BigInt(flags['max-mod-rev']),
    minCreateRevision: BigInt(flags['min-create-rev']),
    maxCreateRevision: BigInt(flags['max-create-rev']),
  };
}

/** Looks up a flag value case-insensitively, as etcdctl does. */
function wordOf(
  name: 'order' | 'sort-by',
  text = '',
  words: Readonly<Record<string, number>>,
): number | undefined {
  const word = text.toUpperCase();
  if (word === '' || Object.hasOwn(words, word)) return words[word];
  throw new UsageError(
    'usage',
    `${flagText(name)} takes ${Object.keys(words).join(', ')}, not ${JSON.stringify(text)}`,
  );
}
