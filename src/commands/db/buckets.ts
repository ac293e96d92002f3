/** `db buckets`: lists the top-level buckets of a database. */
import type { FindingSink } from '../../errors.ts';
import { type Bucket, bucketsIn } from '../../format/bolt/file.ts';
import type { Context } from '../../context.ts';
import { readDatabase, type Sink } from './reading.ts';

/** Calls `onBucket` for each top-level bucket, in name order. */
export async function listBuckets(
  path: string,
  { report, onBucket }: { report: FindingSink; onBucket: Sink<Bucket> },
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, ({ bolt }) => {
    const leaves = bolt.leaves(bolt.root);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next())
      for (const bucket of bucketsIn(leaf, bolt.checker)) if (!onBucket(bucket)) return;
  });
}
