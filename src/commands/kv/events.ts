/** `kv events`: reconstructs watch events from the stored records. */
import { Pacer } from '../../base/work/pacer.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import { keyFilter } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { flagText } from '../../ui/flags.ts';
import { type RangeOptions, selectRange } from '../../ui/key-range.ts';
import type { ItemOptions } from '../../ui/options.ts';
import { shownKeyParts, type ShownKey } from '../../inspect/keys/shown-key.ts';
import { decodeHead, PreviousRecords } from './previous.ts';
import { type KeyReadOptions, readInputHistory } from '../../ui/state-options.ts';

/** The options of `kvEvents`. */
export interface KvEventsOptions extends KeyReadOptions, RangeOptions {
  /** The key, or the start of a range. By default all keys are selected. */
  key?: string | undefined;
  /** First revision. Defaults to the oldest that is retained. */
  fromRev?: number | undefined;
  /** Last revision. Defaults to the latest. */
  toRev?: number | undefined;
  /** A backup, a folder or an `s3://` prefix. The compacted events are taken from it, and from the WAL of the input. */
  backups?: string | undefined;
}

/** An event, modelled on mvccpb.Event. */
export interface ShownEvent {
  type: 'PUT' | 'DELETE';
  /** The new version. For a deletion, only the key and revision are set. */
  kv: ShownKey;
  /** The previous version, or undefined if the key did not exist or that version was compacted. */
  previous: ShownKey | undefined;
}

/** Passes on each event in revision order. Throws `mvcc.compacted` or `mvcc.future`. */
export async function kvEvents(
  path: string,
  options: KvEventsOptions & ItemOptions<ShownEvent>,
  context: Context,
): Promise<void> {
  const { key, fromRev: from, toRev: to, onItem } = options;
  if (from && to && from > to)
    throw new UsageError('usage', `${flagText('from-rev')} ${from} lies behind ${flagText('to-rev')} ${to}`);
  const range = key === undefined ? {} : scanOf(selectRange(key, options));
  let isFirst = true;
  await readInputHistory(path, { ...options, shown: range }, context, async ({ state, ...part }) => {
    const { rows, compactRevision, report } = state;
    const held = {
      current: part.isLast ? state.revision : Infinity,
      compactRevision: isFirst ? compactRevision : -1,
    };
    assertHeldRevision(from ?? 0, { ...held, flag: '--from-rev' });
    assertHeldRevision(to ?? 0, { ...held, flag: '--to-rev' });
    isFirst = false;
    const first = Math.max(from ?? 0, part.first, compactRevision);
    const last = Math.min(to || Infinity, part.last);
    const isWanted = keyFilter(range);
    const previous = new PreviousRecords(state);
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
    let isRead = true as boolean | Promise<boolean>;
    await eachRecord(
      rows,
      { pacer, report },
      (record, row) => {
        if (record.isEmpty || !isWanted(row.value, record.keyStart, record.keyEnd)) return true;
        const { main, sub, isTombstone, createRevision, valueStart, valueEnd } = record;
        const value = row.value.subarray(valueStart, valueEnd);
        if (main >= first) {
          state.shown.see({ modRevision: main, sub }, value);
          const isHeld = main > compactRevision && createRevision !== main;
          isRead = onItem({
            type: isTombstone ? 'DELETE' : 'PUT',
            kv: {
              ...decodeHead(record, row.value),
              modRevision: main,
              valueSize: value.length,
              value: shownKeyParts(value),
            },
            previous: isHeld ? previous.before(record, row) : undefined,
          });
        }
        previous.note(record, row);
        return isRead;
      },
      { to: encodeRevision(last + 1, 0) },
    );
    return (await isRead) && last < (to || Infinity);
  });
}
