/** `db iterate-bucket`: lists the rows of a bucket in reverse order, raw or decoded. */
import { CorruptError, findingOf } from '../../errors.ts';
import { ELEMENT_BUCKET } from '../../format/bolt/layout.ts';
import type { Context } from '../../context.ts';
import type { WithItems } from '../../ui/operation.ts';
import { type DecodedRow, decodeRow, rawRow } from './decoded-row.ts';
import { findBucket } from './lookup.ts';
import { readDatabase } from '../../inspect/pages/reading.ts';
import type { DbOptions } from './options.ts';

/** The options of `dbIterateBucket`. */
export interface DbIterateBucketOptions extends DbOptions {
  /** Lists at most this many rows. 0 means no limit. */
  limit?: number | undefined;
  /** Decodes the rows of etcd's buckets. */
  decode?: boolean | undefined;
}

/** A row. Its bytes are valid until the next row is read. */
export interface IteratedRow extends DecodedRow {
  key: Uint8Array;
  value: Uint8Array;
}

const NOTHING = new Uint8Array();

/**
 * Passes on each row of the bucket, whose names start with the outermost. A malformed row is reported as damage and passed on undecoded. Throws
 * `bolt.not-found` if the bucket does not exist.
 */
export async function iterateBucket(
  path: string,
  bucket: string | readonly string[],
  { onFinding: report, limit = 0, decode, onItem }: WithItems<DbIterateBucketOptions, IteratedRow>,
  context: Context,
): Promise<void> {
  const bucketPath = [bucket].flat();
  await readDatabase(path, { report }, context, async (reading) => {
    const { bolt, pacer } = reading;
    const decoder = decode && bucketPath.length === 1 ? bucketPath[0]! : '';
    const leaves = bolt.leaves(findBucket(bolt, bucketPath), { direction: 'backward' });
    let left = limit === 0 ? Infinity : limit;
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (let i = leaf.count - 1; i >= 0; i--) {
        const key = leaf.key(i);
        const value = leaf.elementFlags(i) === ELEMENT_BUCKET ? NOTHING : leaf.value(i);
        let row: DecodedRow;
        try {
          row = decodeRow(decoder, key, value);
        } catch (error) {
          if (!(error instanceof CorruptError)) throw error;
          const offset = leaf.fileOffset(leaf.keyStart(i));
          const where = { file: bolt.source.name, offset, page: leaf.id };
          reading.report({ ...findingOf(error), where });
          row = rawRow(key, value);
        }
        if (!(await onItem({ text: row.text, fields: row.fields, key, value })) || --left === 0) return;
      }
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}
