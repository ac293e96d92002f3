/** `defrag` of a LevelDB: rewrites it without deleted and overwritten rows. */
import { ownedDisk, readOwner } from '../../base/fs/ownership.ts';
import { commit, stageDirectory, stagedList } from '../../base/fs/staging.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { LevelView } from '../../store/backend/level-files.ts';
import { levelDryRun, levelSource, levelTarget, verifyWrittenLevel } from '../../store/level-copy.ts';
import { type Converted, rewrite, type RowSource } from '../../store/rewrite.ts';
import { assertAbsent } from '../../output/path.ts';
import { assertNoWriter } from '../../output/rewrite/exclusive.ts';
import { rebuildLevel } from '../../output/rewrite/level-rebuild.ts';

export interface DefragPlan {
  path: string;
  /** Path of the result. It equals `path` for an in-place run; otherwise it must not exist. */
  output: string;
  isDryRun: boolean;
}

/** Result of a defragmentation on either engine. */
export interface Defragmented {
  sizeBeforeBytes: number;
  sizeInUseBytes: number;
  sizeAfterBytes: number;
  /** Bytes that a compaction at the last revision would free in addition. Set only by a dry run on bbolt. */
  historyBytes?: number;
  /** CRC-32C over all buckets, the same before and after. */
  hash: number;
  recordCount: number;
}

export async function defragmentLevel(
  { path, output, isDryRun }: DefragPlan,
  pacer: Pacer,
  context: Context,
): Promise<Defragmented> {
  if (!isDryRun && path === output) return await inPlace(path, pacer, context);
  using view = LevelView.open(path);
  const source = levelSource(view.directory);
  const written = isDryRun
    ? await rewrite(source, undefined, levelDryRun(), pacer)
    : await toNew({ path, output, source }, pacer, context);
  return toDefragmented(view.directory.sizeBytes, written);
}

function toDefragmented(sizeBeforeBytes: number, { sizeBytes, hash, recordCount }: Converted): Defragmented {
  return { sizeBeforeBytes, sizeInUseBytes: sizeBytes, sizeAfterBytes: sizeBytes, hash, recordCount };
}

async function toNew(
  { path, output, source }: { path: string; output: string; source: RowSource },
  pacer: Pacer,
  context: Context,
): Promise<Converted> {
  const disk = ownedDisk(context.disk, readOwner(path));
  using staged = stageDirectory(disk, output);
  const written = await rewrite(source, undefined, levelTarget(disk, staged.temporary), pacer);
  pacer.check();
  assertAbsent(output);
  staged.commit();
  return written;
}

async function inPlace(path: string, pacer: Pacer, { disk, log }: Context): Promise<Defragmented> {
  const { current, written, sizeBeforeBytes } = await rebuildLevel(disk, path, { pacer });
  using _ = stagedList(current);
  const verify = async (): Promise<void> => {
    assertNoWriter(path, undefined);
    await verifyWrittenLevel(path, written, pacer);
  };
  pacer.check();
  await commit([current], { log, verify });
  return toDefragmented(sizeBeforeBytes, written);
}
