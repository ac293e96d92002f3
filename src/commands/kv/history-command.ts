/** The `kv history` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { REVISION_RANGE_FLAGS } from './flags.ts';
import { openHistory, toHistoryItem } from './history-print.ts';

const FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  diff: { kind: 'boolean', text: 'Show the changes from the previous version' },
  ...REVISION_RANGE_FLAGS,
  rev: {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Show the history as of this revision; 0 is the latest',
  },
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const kvHistoryCommand = defineListing({
  name: 'kv history',
  summary: 'Show the retained history of a key',
  detail: [
    'Lists every version in revision order, with size and lease: created (+), updated (~), deleted (-).',
    'Before the last compaction, only the latest version of each live key is retained; --backups adds the others. The input is not changed.',
  ],
  operands: { usage: '<file|dir> <key>', min: 2, max: 2, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv history backup.db /registry/deployments/shop/web', 'show the history of one key'],
    ['kv history backup.db /registry/deployments/shop/web --diff', 'include the changes between versions'],
    ["kv history backup.db '' --prefix --from-rev 1200 --to-rev 1210", 'show all keys in a revision range'],
  ],
  load: async () => (await import('./history.ts')).kvHistory,
  inputCount: 2,
  skipsDamage: true,
  toItem: toHistoryItem,
  printer: openHistory,
});

/** Yields the retained versions and deletions of a key in the order of their revisions. Throws like `kvGet`. */
export const kvHistory = kvHistoryCommand.call;
