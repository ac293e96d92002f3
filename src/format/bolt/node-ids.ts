/** Lists the branches and leaves of a database without reading the leaves of its buckets. */
import { CorruptError } from '../../errors.ts';
import type { BoltFile } from './file.ts';
import { TREE_DEPTH_MAX } from './layout.ts';
import { Page } from './page.ts';

/**
 * Returns the id of the first page of each branch and leaf. It reads every branch, and one leaf of each. It checks
 * nothing, but throws `CorruptError` if the branches do not form a tree. Nested buckets are left out.
 */
export function listNodeIds(bolt: BoltFile): number[] {
  const page = new Page();
  const ids: number[] = [];
  const isBranch = (id: number): boolean => {
    bolt.pages.load(id, page);
    return page.isBranch;
  };
  const visit = (id: number, depth: number): void => {
    if (depth > TREE_DEPTH_MAX || ids.push(id) > bolt.live.highWaterMark)
      throw new CorruptError('bolt.page.depth', `the branches above page ${id} form a cycle`);
    if (!isBranch(id)) return;
    const children = Array.from({ length: page.count }, (_, i) => page.childId(i));
    // All leaves of a tree have the same depth.
    if (!isBranch(children[0] ?? 0)) ids.push(...children);
    else for (const child of children) visit(child, depth + 1);
  };
  for (const { root } of [bolt.root, ...bolt.buckets()]) if (root !== 0) visit(root, 1);
  return ids;
}
