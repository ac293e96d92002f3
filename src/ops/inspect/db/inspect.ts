/** `db inspect`: lists all buckets, including nested ones, with their key counts. */
import type { FindingSink } from '../../../errors.ts';
import { BucketWalk, type BucketPlace } from '../../../format/bolt/bucket-walk.ts';
import { ELEMENT_BUCKET } from '../../../format/bolt/layout.ts';
import type { Context } from '../../../input/context.ts';
import { readDatabase, type Sink } from './reading.ts';

export interface InspectedBucket {
  place: BucketPlace;
  /** Number of keys, excluding nested buckets. */
  keyCount: number;
  /** Number of direct child buckets. */
  bucketCount: number;
}

/** Calls `onBucket` for every bucket in pre-order, starting with the root. */
export async function inspectBuckets(
  path: string,
  { report, onBucket }: { report: FindingSink; onBucket: Sink<InspectedBucket> },
  context: Context,
): Promise<void> {
  await readDatabase(path, { report }, context, async ({ bolt, pacer }) => {
    /** Buckets not yet passed to `onBucket`. The last one is still being counted. */
    const begun: InspectedBucket[] = [];
    const walk = new BucketWalk(bolt, {
      onBucket: (place) => void begun.push({ place, keyCount: 0, bucketCount: 0 }),
    });
    for (let leaf = walk.next(); leaf; leaf = walk.next()) {
      while (begun.length > 1) if (!onBucket(begun.shift()!)) return;
      let innerCount = 0;
      for (let i = 0; i < leaf.count; i++) if (leaf.elementFlags(i) === ELEMENT_BUCKET) innerCount++;
      begun[0]!.bucketCount += innerCount;
      begun[0]!.keyCount += leaf.count - innerCount;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    for (const last of begun) if (!onBucket(last)) return;
  });
}
