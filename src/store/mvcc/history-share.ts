/** Estimates what a compaction and a defragmentation would leave out. It reads a few leaves, spread over the tree. */
import type { Source } from '../../base/fs/source.ts';
import { BoltFile, type Bucket } from '../../format/bolt/file.ts';
import { TREE_DEPTH_MAX } from '../../format/bolt/layout.ts';
import { Page } from '../../format/bolt/page.ts';
import { readMarks } from './marks.ts';
import { RecordView } from './record.ts';

const SAMPLE_COUNT = 200;
const WHOLE_TREE = { low: undefined, high: undefined };

/** Counts the records that one above the last compaction makes obsolete: its predecessor, and a tombstone itself. */
export function countObsolete({ isTombstone, version }: RecordView): number {
  return isTombstone ? 2 : Number(version > 1);
}

/** Returns a share from 0 to 1. Throws `CorruptError` for a damaged page. */
export function estimateHistoryShare(source: Source): number {
  const bolt = new BoltFile(source, { isReread: true });
  const { finished = -1 } = readMarks(bolt);
  const bucket = bolt.bucket('key');
  if (!bucket || bucket.inline) return 0;
  const record = new RecordView();
  let [count, obsoleteCount] = [0, 0];
  for (let sample = 0; sample < SAMPLE_COUNT; sample++) {
    const leaf = leafAt((sample + 0.5) / SAMPLE_COUNT, bucket, bolt)?.leaf;
    if (!leaf) continue;
    for (let i = 0; i < leaf.count; i++) {
      const [start, size] = [leaf.keyStart(i), leaf.keySize(i)];
      record.decodeRevision(leaf.bytes, start, size);
      record.decodeValue(leaf.bytes, start + size, start + size + leaf.valueSize(i));
      count++;
      if (record.main > finished) obsoleteCount += countObsolete(record);
    }
  }
  return Math.min(1, obsoleteCount / Math.max(1, count));
}

/** Returns the size of bucket `key` after a defragmentation. Throws `CorruptError` for a damaged page. */
export function estimatePackedBytes(source: Source): number {
  const bolt = new BoltFile(source, { isReread: true });
  const bucket = bolt.bucket('key');
  if (!bucket || bucket.inline) return 0;
  let sum = 0;
  for (let sample = 0; sample < SAMPLE_COUNT; sample++) {
    const found = leafAt((sample + 0.5) / SAMPLE_COUNT, bucket, bolt);
    if (!found) continue;
    const { leaf, leafCount } = found;
    // Small records fill their new pages. Large ones leave about as much unused as before.
    sum += leafCount * (leaf.overflow > 0 ? leaf.size : leaf.usedSize);
  }
  return sum / SAMPLE_COUNT;
}

/** Returns the leaf at a position from 0 to 1, and the number of leaves, as if all subtrees of a branch had the same size. */
function leafAt(
  position: number,
  { root }: Bucket,
  { pages, checker }: BoltFile,
): { leaf: Page; leafCount: number } | undefined {
  const page = new Page();
  let leafCount = 1;
  for (let [id, rest, depth] = [root, position, 0]; depth < TREE_DEPTH_MAX; depth++) {
    pages.load(id, page);
    checker.checkNode(page, WHOLE_TREE);
    if (page.isLeaf) return { leaf: page, leafCount };
    leafCount *= page.count;
    id = page.childId(Math.floor(rest * page.count));
    rest = (rest * page.count) % 1;
  }
  return undefined;
}
