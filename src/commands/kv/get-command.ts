/** The `kv get` command. */
import { UsageError } from '../../errors.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { ANSWER_PRINTERS } from '../../ui/print/key-answer.ts';
import { toStoredKey } from '../../inspect/keys/stored-key.ts';

const FLAGS = {
  'range-end': { kind: 'text', position: 2, text: 'End the range before this key' },
  prefix: SHARED_FLAGS.prefix,
  'from-key': SHARED_FLAGS['from-key'],
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  limit: SHARED_FLAGS.limit,
  order: { kind: 'text', words: ['ASCEND', 'DESCEND'], text: 'Set the sort order (default: ASCEND)' },
  'sort-by': {
    kind: 'text',
    words: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
    text: 'Sort by this field (default: KEY)',
  },
  'keys-only': { kind: 'boolean', text: 'Print only the keys' },
  'count-only': { kind: 'boolean', isCommandOnly: true, text: 'Print only the number of keys' },
  'print-value-only': {
    kind: 'boolean',
    isCommandOnly: true,
    text: 'Print only the values; requires the simple output format',
  },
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

export const kvGetCommand = defineListing({
  name: 'kv get',
  summary: 'Print keys and values, as etcdctl get does',
  detail: [
    'Reads a backup, a database, or a data directory including its WAL. Flags and output match `etcdctl get` on a server with the same data.',
    '-w jsonl prints one line per key, and -w table a summary of each.',
    'The input is not changed. A SHA-256 mismatch is damage (exit code 3).',
  ],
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
  load: async () => (await import('./get.ts')).kvGet,
  inputCount: 2,
  skipsDamage: true,
  toItem: toStoredKey,
  printer(call) {
    const { hex: isHex, 'print-value-only': isValueOnly, 'count-only': countOnly } = call.flags;
    const format = chooseFormat(call);
    if (isValueOnly && format !== 'simple')
      throw new UsageError('usage', `${flagText('print-value-only')} needs the output format simple`);
    return { ...ANSWER_PRINTERS[format]({ isHex, isValueOnly, isCountOnly: countOnly }, call), countOnly };
  },
});

/** Yields the live keys, by default in byte order. Throws `mvcc.compacted`, `mvcc.future`, `CorruptError` and `io.` errors. */
export const kvGet = kvGetCommand.call;
