/** The `kv events` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { EVENT_PRINTERS } from './events-print.ts';
import { type StoredKey, toStoredKey } from '../../inspect/keys/stored-key.ts';
import { REVISION_RANGE_FLAGS } from './flags.ts';

/** One change of a key. */
export interface KeyEvent {
  /** Whether the key was written or deleted. */
  type: 'PUT' | 'DELETE';
  /** The new version. A deletion has only `key` and `modRevision`. */
  kv: StoredKey;
  /** The version before it. Null if the key did not exist, or that version is compacted. */
  previous: StoredKey | null;
}

const FLAGS = {
  key: { kind: 'text', position: 1, text: 'Select this key' },
  'range-end': { kind: 'text', position: 2, text: 'End the range before this key' },
  ...REVISION_RANGE_FLAGS,
  prefix: SHARED_FLAGS.prefix,
  'from-key': SHARED_FLAGS['from-key'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  hex: SHARED_FLAGS.hex,
  'write-out': { ...GLOBAL_FLAGS['write-out'], isCommandOnly: true, default: 'jsonl' },
} as const satisfies Flags;

export const kvEventsCommand = defineListing({
  name: 'kv events',
  summary: 'Print changes to keys as watch events',
  detail: [
    'Prints one JSON line per event: the type, the key and value, and in prev_kv the previous value unless it was compacted.',
    'Without a key, prints the events of all keys.',
  ],
  operands: { usage: '<file|dir> [key] [range_end]', min: 1, max: 3, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv events backup.db', 'print all retained events'],
    [
      'kv events backup.db /registry/ --prefix --from-rev 1200 --to-rev 1300',
      'print the events in a revision range',
    ],
    [
      'kv events backup.db promotion/global_discount -w simple',
      'print the events of one key, as `etcdctl watch` does',
    ],
  ],
  load: async () => (await import('./events.ts')).kvEvents,
  skipsDamage: true,
  toItem: ({ type, kv, previous }): KeyEvent => ({
    type,
    kv: toStoredKey(kv),
    previous: previous ? toStoredKey(previous) : null,
  }),
  printer(call) {
    const format = call.given.has('write-out') ? chooseFormat(call) : 'jsonl';
    return EVENT_PRINTERS[format]({ isHex: call.flags.hex }, call);
  },
});

/** Yields the changes of keys in the order of their revisions. Throws like `kvGet`. */
export const kvEvents = kvEventsCommand.call;
