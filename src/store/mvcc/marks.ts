/** The compaction marks in bucket `meta`: the revisions of the last scheduled and the last finished compaction. */
import { CorruptError } from '../../errors.ts';
import type { LeafSource } from '../backend/leaf-source.ts';
import { encodeRevision, RecordView, REVISION_SIZE } from './record.ts';

export const SCHEDULED_KEY = 'scheduledCompactRev';
export const FINISHED_KEY = 'finishedCompactRev';

export interface CompactionMarks {
  /** Revision of the last scheduled compaction, or undefined if no compaction was ever scheduled. */
  scheduled: number | undefined;
  finished: number | undefined;
}

/** Reads both marks. Throws `CorruptError` when one is malformed. */
export function readMarks(file: LeafSource): CompactionMarks {
  return { scheduled: readMark(file, SCHEDULED_KEY), finished: readMark(file, FINISHED_KEY) };
}

function readMark(file: LeafSource, key: string): number | undefined {
  const meta = file.bucket('meta');
  const value = meta && file.get(meta, Buffer.from(key));
  if (!value) return undefined;
  return decodeMark(value, key, file.source.name);
}

/** Decodes the revision in the mark `key`. Throws `CorruptError`. */
export function decodeMark(value: Uint8Array, key: string, file = 'the database'): number {
  const record = new RecordView();
  const problem =
    value.length === REVISION_SIZE
      ? record.decodeRevision(value, 0, value.length)
      : `it has ${value.length} bytes`;
  if (problem || record.sub !== 0) {
    throw new CorruptError(
      'mvcc.compaction',
      `${key} is malformed: ${problem ?? `its sub revision is ${record.sub}`}`,
      {
        where: { file, bucket: 'meta', field: `key ${key}` },
      },
    );
  }
  return record.main;
}

export function encodeMark(revision: number): Uint8Array {
  return encodeRevision(revision, 0);
}

/**
 * Returns the compacted revision as a starting server sees it: the higher of both marks, because the server resumes a
 * scheduled compaction. Returns −1 if the store was never compacted.
 */
export function compactRevisionOf({ scheduled, finished }: CompactionMarks): number {
  return Math.max(scheduled ?? -1, finished ?? -1);
}
