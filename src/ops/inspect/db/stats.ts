/** `db stats`: measures the page usage of buckets (bbolt v1.5 bucket.go, `Stats`). */
import type { FindingSink } from '../../../errors.ts';
import { BucketWalk } from '../../../format/bolt/bucket-walk.ts';
import { type Bucket, bucketsIn } from '../../../format/bolt/file.ts';
import type { Context } from '../../../input/context.ts';
import { readDatabase, type Reading } from './reading.ts';

/** Totals over the selected buckets and their nested buckets. Sizes are in bytes. */
export interface BucketStats {
  /** Number of top-level buckets selected. */
  topCount: number;
  branchPageCount: number;
  branchOverflowCount: number;
  leafPageCount: number;
  leafOverflowCount: number;
  /** Number of keys, including nested buckets. */
  keyCount: number;
  /** Maximum tree depth, including the levels of nested buckets. */
  depth: number;
  branchSize: number;
  branchUsedSize: number;
  leafSize: number;
  leafUsedSize: number;
  bucketCount: number;
  inlineCount: number;
  inlineUsedSize: number;
}

const NOTHING: BucketStats = {
  topCount: 0,
  branchPageCount: 0,
  branchOverflowCount: 0,
  leafPageCount: 0,
  leafOverflowCount: 0,
  keyCount: 0,
  depth: 0,
  branchSize: 0,
  branchUsedSize: 0,
  leafSize: 0,
  leafUsedSize: 0,
  bucketCount: 0,
  inlineCount: 0,
  inlineUsedSize: 0,
};

/** Returns totals for the top-level buckets whose names begin with `prefix`. */
export async function bucketStats(
  path: string,
  { report, prefix }: { report: FindingSink; prefix: string },
  context: Context,
): Promise<BucketStats> {
  return readDatabase(path, { report }, context, async (reading) => {
    const { bolt } = reading;
    const stats = { ...NOTHING };
    const start = Buffer.from(prefix);
    const leaves = bolt.leaves(bolt.root);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (const bucket of bucketsIn(leaf, bolt.checker)) {
        if (Buffer.compare(bucket.name.subarray(0, start.length), start) !== 0) continue;
        stats.topCount++;
        await addBucket(stats, reading, bucket);
      }
    }
    stats.branchSize = (stats.branchPageCount + stats.branchOverflowCount) * bolt.live.pageSize;
    stats.leafSize = (stats.leafPageCount + stats.leafOverflowCount) * bolt.live.pageSize;
    return stats;
  });
}

async function addBucket(stats: BucketStats, { bolt, pacer }: Reading, start: Bucket): Promise<void> {
  const walk = new BucketWalk(bolt, {
    start,
    onBucket({ bucket }) {
      stats.bucketCount++;
      if (bucket.inline) stats.inlineCount++;
    },
    onBranch({ overflow, usedSize }) {
      stats.branchPageCount++;
      stats.branchOverflowCount += overflow;
      stats.branchUsedSize += usedSize;
    },
  });
  /** Tree depth at each bucket nesting level, including the depths of the enclosing buckets. */
  const depths: number[] = [];
  for (let leaf = walk.next(); leaf; leaf = walk.next()) {
    const { depth } = walk.place;
    depths[depth] = (depths[depth - 1] ?? 0) + walk.levelCount;
    stats.depth = Math.max(stats.depth, depths[depth]);
    stats.keyCount += leaf.count;
    if (leaf.isInline) stats.inlineUsedSize += leaf.usedSize;
    else {
      stats.leafPageCount++;
      stats.leafOverflowCount += leaf.overflow;
      stats.leafUsedSize += leaf.usedSize;
    }
    if (pacer.isDue()) await pacer.yieldIfDue(stats.leafPageCount * bolt.live.pageSize, bolt.sizeBytes);
  }
}
