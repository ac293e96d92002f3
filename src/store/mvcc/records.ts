/** Reads the records of bucket `key` in revision order, and decodes each in place. */
import type { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import type { BackendView, Pair, ScanRange } from '../backend/backend.ts';
import { RecordView } from './record.ts';

/** Number of records between two checks of the pacer. */
const RECORDS_A_LOOK = 256;

/** The consequence of lost records, for messages. */
export const STALE_KEYS = 'keys changed there may be missing, show an old value, or appear although deleted';

interface RecordsOptions {
  pacer: Pacer;
  /**
   * Receives a finding for each malformed record, which is then skipped. If it is omitted, a malformed record throws.
   */
  report?: FindingSink | undefined;
}

/**
 * A callback that receives a decoded record and its row. The positions in the record are indexes into the row's value.
 * The record and the row are valid only during the call. The callback returns `false` to stop the scan, and a
 * promise to pause it.
 */
export type TakeRecord = (record: RecordView, row: Pair) => boolean | void | Promise<boolean>;

/** Calls `take` for each record. The bounds of `range` are revision keys; see `encodeRevision`. */
export async function eachRecord(
  rows: Pick<BackendView, 'scan'>,
  { pacer, report }: RecordsOptions,
  take: TakeRecord,
  range?: ScanRange,
): Promise<void> {
  const record = new RecordView();
  let count = 0;
  for (const row of rows.scan('key', range)) {
    const { key, value, at } = row;
    const problem = record.decodeRevision(key, 0, key.length) ?? record.decodeValue(value, 0, value.length);
    if (problem) {
      const error = malformedRecord(problem, at);
      if (!report) throw error;
      const lost = record.decodeRevision(key, 0, key.length) ? 'a revision' : `revision ${record.main}`;
      report({ ...findingOf(error), message: `${problem}; ${lost} is lost: ${STALE_KEYS}` });
    } else {
      const result = take(record, row);
      if (typeof result === 'object' ? !(await result) : result === false) return;
    }
    if (++count % RECORDS_A_LOOK === 0 && pacer.isDue()) await pacer.yieldIfDue(count, 0, 'records');
  }
}

/** Returns the error for a malformed record. `at` is the file offset of its value. */
export function malformedRecord(problem: string, at?: number): CorruptError {
  return new CorruptError('mvcc.value', problem, {
    where: { bucket: 'key', ...(at === undefined || at < 0 ? {} : { offset: at }) },
  });
}
