/** The options of `kv events`, and its library function. */
import { type FindingSink, UsageError } from '../../errors.ts';
import type { EventOptions } from './events.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { callListing } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { keyRangeOf } from '../../ui/key-range.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { type StoredKey, storedKeyOf } from '../../ui/stored-key.ts';

export const KV_EVENTS_FLAGS = {
  'from-rev': SHARED_FLAGS['from-rev'],
  'to-rev': SHARED_FLAGS['to-rev'],
  prefix: SHARED_FLAGS.prefix,
  'from-key': SHARED_FLAGS['from-key'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** The options of {@link kvEvents}. */
export type KvEventsOptions = OptionsOf<typeof KV_EVENTS_FLAGS> & DamageOptions;

/** One change of a key. */
export interface KeyEvent {
  type: 'PUT' | 'DELETE';
  /** The new version. A deletion has only `key` and `modRevision`. */
  kv: StoredKey;
  /** Undefined if the key did not exist, or that version is compacted. */
  previous: StoredKey | undefined;
}

/** Yields the changes of keys in the order of their revisions. Throws like `kvGet`. */
export function kvEvents(input: string, key: string, options: KvEventsOptions = {}): AsyncIterable<KeyEvent> {
  const request = { flags: KV_EVENTS_FLAGS, inputs: [input], words: [key], options };
  return callListing(request, async (call, context, { give, sink }) => {
    const { listEvents } = await import('./events.ts');
    await listEvents(input, readEventsOptions([key], call, sink), context, ({ type, kv, previous }) =>
      give({ type, kv: storedKeyOf(kv), previous: previous && storedKeyOf(previous) }),
    );
  });
}

/** Without a key, selects all keys. */
export function readEventsOptions(
  [key, end]: readonly string[],
  { flags }: FlagCall<typeof KV_EVENTS_FLAGS>,
  report: FindingSink,
): EventOptions {
  const { 'from-rev': from, 'to-rev': to } = flags;
  if (from && to && from > to)
    throw new UsageError('usage', `${flagText('from-rev')} ${from} lies behind ${flagText('to-rev')} ${to}`);
  const range = key === undefined ? {} : scanOf(keyRangeOf({ key, end }, flags));
  return { range, from, to, walDir: flags['wal-dir'], report };
}
