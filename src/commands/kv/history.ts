/** `kv history`: lists the stored versions of a key or of all keys with a prefix. */
import { latin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, type FindingSink } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { readState, type State, type StateOptions } from '../../replay/state.ts';
import type { Pair, ScanRange } from '../../store/backend/backend.ts';
import { keyFilter } from '../../store/mvcc/key-directory.ts';
import { decodeMark, FINISHED_KEY } from '../../store/mvcc/marks.ts';
import { encodeRevision, type RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { ValueChange } from './value-diff/values.ts';
import { PreviousRecords } from './previous.ts';
import { shownKeyParts } from '../../ui/shown-key.ts';

export interface HistoryOptions extends Pick<StateOptions, 'until' | 'encryptionConfig'> {
  /** Key range. Undefined bounds are open. */
  range: ScanRange;
  /** Revision of the state to read, or 0 for the newest. */
  revision: number;
  /** First and last revision to include. */
  from: number;
  to: number;
  /** Whether to report the differences between consecutive versions. */
  hasDiff: boolean;
  walDir: string | undefined;
  report: FindingSink;
}

interface EventBase {
  /** The key, decoded as `latin1`. */
  key: string;
  revision: number;
  /** Sub-revision: the position of the change within its transaction. */
  sub: number;
}

/** A new version or a deletion of a key. */
export type HistoryEvent =
  | (EventBase & { operation: 'delete' })
  | (EventBase & {
      operation: 'create' | 'update';
      createRevision: number;
      version: number;
      /** Size of the value in bytes. */
      size: number;
      /** Lease id, or 0 for none. */
      lease: bigint;
      /** Number of earlier versions removed by compaction. */
      compactedVersions: number;
      /** Differences from the previous version, if they were requested and that version is still stored. */
      values: ValueChange[] | undefined;
    });

export interface HistoryReport {
  eventCount: number;
  /** Compaction revision, or −1 if never compacted. */
  compactRevision: number;
}

/** Calls `take` for each event in revision order until it returns false. Throws the same errors as `readState`. */
export async function readHistory(
  path: string,
  options: HistoryOptions,
  context: Context,
  take: (event: HistoryEvent) => boolean,
): Promise<HistoryReport> {
  const details = options.hasDiff ? (await import('./value-diff/values.ts')).diffValues : undefined;
  return await readState(path, options, context, async (state) => {
    const isWanted = keyFilter(options.range);
    const previous = details && new PreviousRecords(state);
    const compacted = finishedCompaction(state);
    const { from, to } = options;
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
    let eventCount = 0;
    await eachRecord(
      state.rows,
      { pacer, report: state.report },
      (record, row) => {
        if (record.isEmpty || !isWanted(row.value, record.keyStart, record.keyEnd)) return true;
        let isRead = true;
        if (record.main >= from) {
          eventCount++;
          const event = eventOf(record, row, compacted);
          const last = event.operation === 'update' ? previous?.before(record, row) : undefined;
          if (event.operation === 'update' && details && last) {
            const value = row.value.subarray(record.valueStart, record.valueEnd);
            event.values = details(
              { size: last.valueSize, parts: last.value },
              { size: value.length, parts: shownKeyParts(value) },
            );
          }
          isRead = take(event);
        }
        previous?.note(record, row);
        return isRead;
      },
      // Value diffs need the previous version, which may be older than `from`.
      revisionsOf({ from: details ? 0 : from, to }),
    );
    return { eventCount, compactRevision: state.compactRevision };
  });
}

function revisionsOf({ from, to }: Pick<HistoryOptions, 'from' | 'to'>): ScanRange {
  return { from: encodeRevision(from, 0), ...(to < Infinity ? { to: encodeRevision(to + 1, 0) } : {}) };
}

/**
 * Returns the revision of the last finished compaction, or −1 if there is none. At or below that revision, each key has
 * at most one record.
 */
function finishedCompaction({ rows }: State): number {
  try {
    const mark = rows.get('meta', Buffer.from(FINISHED_KEY));
    return mark ? decodeMark(mark, FINISHED_KEY) : -1;
  } catch (error) {
    // The damage was already reported when the state was opened.
    if (error instanceof CorruptError) return -1;
    throw error;
  }
}

function eventOf(record: RecordView, { value }: Pair, compacted: number): HistoryEvent {
  const { main: revision, sub, version, createRevision } = record;
  const base = { key: latin1(value, record.keyStart, record.keyEnd), revision, sub };
  if (record.isTombstone) return { ...base, operation: 'delete' };
  return {
    ...base,
    operation: version === 1 ? 'create' : 'update',
    createRevision,
    version,
    size: record.valueEnd - record.valueStart,
    lease: record.lease,
    compactedVersions: revision <= compacted ? version - 1 : 0,
    values: undefined,
  };
}
