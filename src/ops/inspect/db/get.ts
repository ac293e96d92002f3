/** `db get`: reads one value. */
import type { FindingSink } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import { findBucket, findKey } from './lookup.ts';
import { readDatabase } from './reading.ts';

export interface GetRowOptions {
  report: FindingSink;
  /** Bucket names, outermost first. */
  bucketPath: readonly string[];
  key: Uint8Array;
}

/** Returns the value of a key. Throws `bolt.not-found` if it does not exist. */
export async function getValue(
  path: string,
  { report, bucketPath, key }: GetRowOptions,
  context: Context,
): Promise<Uint8Array> {
  return readDatabase(path, { report }, context, ({ bolt }) => {
    const { leaf, index } = findKey(bolt, findBucket(bolt, bucketPath), key);
    return leaf.value(index);
  });
}
