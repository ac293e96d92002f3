/** `kv events`: reconstructs watch events from the stored records. */
import { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../replay/state.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import { keyFilter } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { headOf, PreviousRecords } from './previous.ts';
import { shownKeyParts, type ShownKey } from '../../ui/shown-key.ts';

export interface EventOptions {
  /** Key range. Undefined bounds are open. */
  range: ScanRange;
  /** First and last revision. Defaults to the whole stored history. */
  from: number | undefined;
  to: number | undefined;
  walDir: string | undefined;
  report: FindingSink;
}

/** An event, modelled on mvccpb.Event. */
export interface KeyEvent {
  type: 'PUT' | 'DELETE';
  /** The new version. For a deletion, only the key and revision are set. */
  kv: ShownKey;
  /** The previous version, or undefined if the key did not exist or that version was compacted. */
  previous: ShownKey | undefined;
}

/** Calls `take` for each event in revision order until it returns false. Throws `mvcc.compacted` or `mvcc.future`. */
export async function listEvents(
  path: string,
  { range, from, to, walDir, report }: EventOptions,
  context: Context,
  take: (event: KeyEvent) => boolean | Promise<boolean>,
): Promise<void> {
  const { signal } = context;
  await readState(path, { walDir, report }, context, async (state) => {
    const { rows, revision: current, compactRevision } = state;
    assertHeldRevision(from ?? 0, { current, compactRevision, flag: '--from-rev' });
    assertHeldRevision(to ?? 0, { current, compactRevision, flag: '--to-rev' });
    const isWanted = keyFilter(range);
    const previous = new PreviousRecords(state);
    const pacer = new Pacer({ signal });
    const end = { to: encodeRevision((to || current) + 1, 0) };
    await eachRecord(
      rows,
      { pacer, report },
      (record, row) => {
        if (record.isEmpty || !isWanted(row.value, record.keyStart, record.keyEnd)) return true;
        const { main, isTombstone, createRevision, valueStart, valueEnd } = record;
        let isRead: ReturnType<typeof take> = true;
        if (main >= Math.max(from ?? 0, compactRevision)) {
          const value = row.value.subarray(valueStart, valueEnd);
          const isHeld = main > compactRevision && createRevision !== main;
          isRead = take({
            type: isTombstone ? 'DELETE' : 'PUT',
            kv: {
              ...headOf(record, row.value),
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
      end,
    );
  });
}
