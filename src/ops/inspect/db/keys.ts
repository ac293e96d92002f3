/** `db keys`: lists the keys of one bucket. */
import type { FindingSink } from '../../../errors.ts';
import { ELEMENT_BUCKET } from '../../../format/bolt/layout.ts';
import type { Context } from '../../../input/context.ts';
import { findBucket } from './lookup.ts';
import { readDatabase, type Sink } from './reading.ts';

export interface KeyRow {
  /** Key bytes, valid only during the callback. */
  key: Uint8Array;
  isBucket: boolean;
  valueSize: number;
  /** Page that holds the element, either directly or in an inline bucket. */
  pageId: number;
  index: number;
}

export interface KeysOptions {
  report: FindingSink;
  /** Bucket names, outermost first. */
  bucketPath: readonly string[];
  onKey: Sink<KeyRow>;
}

/**
 * Calls `onKey` for each key of the bucket in order, including the names of nested buckets. Throws `bolt.not-found` if
 * the bucket does not exist.
 */
export async function listKeys(
  path: string,
  { report, bucketPath, onKey }: KeysOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async ({ bolt, pacer }) => {
    const leaves = bolt.leaves(findBucket(bolt, bucketPath));
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (let index = 0; index < leaf.count; index++) {
        const isBucket = leaf.elementFlags(index) === ELEMENT_BUCKET;
        const place = { pageId: leaf.id, index };
        const row = { key: leaf.key(index), isBucket, valueSize: leaf.valueSize(index), ...place };
        if (!onKey(row)) return;
      }
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}
