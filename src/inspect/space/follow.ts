/** Measures the pages of a database from the walk of `verify`, instead of reading them again. */
import type { Disk } from '../../base/fs/disk.ts';
import type { WalkFollower } from '../../check/database.ts';
import { ToolError } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import type { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { collectUnsortedKeys, type PageMeasure } from './pages.ts';

/** A function that runs `verify` with a follower. It may also return without a walk. */
export type LeadingWalk = (follower: WalkFollower) => Promise<unknown>;

/**
 * Returns the measured pages and the keys when the walk ends, which can be before `lead` has finished. Returns
 * undefined if pages are damaged or the keys could not be stored. The caller must then walk the file itself.
 */
export async function followWalk(
  lead: LeadingWalk,
  measure: (bolt: BoltFile) => PageMeasure,
  disk: Disk,
): Promise<{ pages: PageMeasure; directory: KeyDirectory } | undefined> {
  const keys = collectUnsortedKeys(disk);
  let pages: PageMeasure | undefined;
  let isFollowing = true;
  const isComplete = await new Promise<boolean>((resolve) => {
    const end = (isIntact: boolean): void => {
      isFollowing = false;
      resolve(isIntact);
    };
    const follower: WalkFollower = {
      begin: (bolt) => void (pages ??= measure(bolt)),
      leaf(bucket, leaf) {
        try {
          if (isFollowing) pages!.take(bucket, leaf, keys);
        } catch (error) {
          // `verify` would report a full temporary directory as an unreadable input.
          if (!(error instanceof ToolError)) throw error;
          end(false);
        }
      },
      end,
    };
    const stop = (): void => end(false);
    lead(follower).then(stop, stop);
  });
  if (isComplete) return { pages: pages!, directory: keys.finish() };
  keys.discard();
  return undefined;
}
