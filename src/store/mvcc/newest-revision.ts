/** Finds the revision at which the records of a store end. */
import { CorruptError } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import type { BackendView } from '../backend/backend.ts';
import { compactRevisionOf, readMarks } from './marks.ts';
import { encodeRevision, RecordView, REVISION_SIZE } from './record.ts';

/** Revision of a store that was never written to. */
export const EMPTY_STORE_REVISION = 1;
const HUGE_HIGH_WORD_MIN = 2 ** (53 - 32);

/**
 * Returns the main revision of the last record of a file, or 0 if there is none. A malformed revision key is passed to
 * `onMalformed`, and then skipped.
 */
export function lastRecordRevision(
  bolt: BoltFile,
  onMalformed: (problem: string) => void = () => {},
): number {
  const bucket = bolt.bucket('key');
  const leaves = bucket && bolt.leaves(bucket, { direction: 'backward' });
  const record = new RecordView();
  for (let leaf = leaves?.next(); leaf; leaf = leaves!.next()) {
    for (let i = leaf.count - 1; i >= 0; i--) {
      const problem = record.decodeRevision(leaf.bytes, leaf.keyStart(i), leaf.keySize(i));
      if (!problem) return record.main;
      onMalformed(problem);
    }
  }
  return 0;
}

/**
 * Returns the revision that a server would continue from, or 0 for an empty file. Throws `CorruptError`. etcdutl
 * ignores the compaction revision, so its bump starts too low if a compaction has deleted the newest record.
 */
export function newestRevision(bolt: BoltFile): number {
  const last = lastRecordRevision(bolt, (problem) => {
    throw new CorruptError('mvcc.revision-key', problem, {
      where: { file: bolt.source.name, bucket: 'key' },
    });
  });
  return Math.max(last, compactRevisionOf(readMarks(bolt)));
}

/** Returns the main revision of the newest record, or `floor` if that is higher. */
export function findNewestRevision(rows: BackendView, floor: number): number {
  const hasRecordFrom = (revision: number): boolean => {
    for (const _ of rows.scan('key', { from: encodeRevision(revision, 0) })) return true;
    return false;
  };
  // A view cannot be scanned backwards, so the newest revision is found by an exponential search.
  let newest = floor;
  let step = 1;
  while (Number.isSafeInteger(newest + step) && hasRecordFrom(newest + step)) step *= 2;
  for (step /= 2; step >= 1; step /= 2) if (hasRecordFrom(newest + step)) newest += step;
  return newest;
}

/** Returns whether a restore has raised the revision above 2^53, which etcd allows. Damage changes only single records. */
export function hasHugeRevision(rows: BackendView): boolean {
  let previousHigh: number | undefined;
  for (const { key, value } of rows.scan('key', { from: encodeRevision(Number.MAX_SAFE_INTEGER, 0) })) {
    const high = key.length >= REVISION_SIZE ? Buffer.from(key).readUInt32BE() : undefined;
    if (high === undefined || high < HUGE_HIGH_WORD_MIN || high >= 2 ** 31) return false;
    if (value.length === 0 || high === previousHigh) return true;
    previousHigh = high;
  }
  return false;
}

/** A revision above this came from a clock. */
export const CLOCK_REVISION_MIN = 1e12;
