/** `db iterate-bucket`: lists the rows of a bucket in reverse order, raw or decoded. */
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import { ELEMENT_BUCKET } from '../../format/bolt/layout.ts';
import type { Context } from '../../context.ts';
import { type DecodedRow, decodeRow, rawRow } from './decoded-row.ts';
import { findBucket } from './lookup.ts';
import { readDatabase, type Sink } from './reading.ts';

export interface RowsOptions {
  report: FindingSink;
  /** Bucket names, outermost first. */
  bucketPath: readonly string[];
  /** Maximum number of rows, or 0 for no limit. */
  limit: number;
  isDecoded: boolean;
  onRow: Sink<DecodedRow>;
}

const NOTHING = new Uint8Array();

/**
 * Calls `onRow` for each row of the bucket. A malformed row is reported as damage and passed on undecoded. Throws
 * `bolt.not-found` if the bucket does not exist.
 */
export async function iterateBucket(
  path: string,
  { report, bucketPath, limit, isDecoded, onRow }: RowsOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async (reading) => {
    const { bolt, pacer } = reading;
    const decoder = isDecoded && bucketPath.length === 1 ? bucketPath[0]! : '';
    const leaves = bolt.leaves(findBucket(bolt, bucketPath), { direction: 'backward' });
    let left = limit === 0 ? Infinity : limit;
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (let i = leaf.count - 1; i >= 0; i--) {
        const value = leaf.elementFlags(i) === ELEMENT_BUCKET ? NOTHING : leaf.value(i);
        let row: DecodedRow;
        try {
          row = decodeRow(decoder, leaf.key(i), value);
        } catch (error) {
          if (!(error instanceof CorruptError)) throw error;
          const offset = leaf.fileOffset(leaf.keyStart(i));
          const where = { file: bolt.source.name, offset, page: leaf.id };
          reading.report({ ...findingOf(error), where });
          row = rawRow(leaf.key(i), value);
        }
        if (!onRow(row) || --left === 0) return;
      }
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}
