/** `db buckets`: lists the top-level buckets of a database. */
import { type Bucket, bucketsIn } from '../../format/bolt/file.ts';
import type { Context } from '../../context.ts';
import type { WithItems } from '../../ui/operation.ts';
import { readDatabase } from '../../inspect/pages/reading.ts';
import type { DbOptions } from './options.ts';

/** Passes on each top-level bucket, in name order. */
export async function listBuckets(
  path: string,
  { onFinding: report, onItem }: WithItems<DbOptions, Bucket>,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async ({ bolt }) => {
    const leaves = bolt.leaves(bolt.root);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next())
      for (const bucket of bucketsIn(leaf, bolt.checker)) if (!(await onItem(bucket))) return;
  });
}
