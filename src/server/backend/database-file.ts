/** Creates the file of the bbolt backend, and stages its defragmented replacement. */
import { lstatSync } from 'node:fs';
import type { Disk } from '../../base/fs/disk.ts';
import type { Source } from '../../base/fs/source.ts';
import { type StagedFile, stageFile } from '../../base/fs/staging.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { BulkWriter } from '../../format/bolt/bulk.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { boltTarget } from '../../store/new-file.ts';
import { boltSource, rewrite } from '../../store/rewrite.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';

/** Creates an empty database with the buckets that every server creates. Throws `io.exists` if the file exists. */
export function makeDatabase(disk: Disk, path: string): void {
  const staged = stageFile(disk, path);
  try {
    const writer = new BulkWriter(staged);
    for (const label of BUCKETS) {
      writer.beginBucket(Buffer.from(label));
      writer.endBucket();
    }
    writer.finish();
    staged.commitNew();
  } catch (error) {
    staged.discard();
    throw error;
  }
}

/** Stages a packed copy of `source` that replaces the database at `path`. The copy is verified and sealed. */
export async function stagePacked(disk: Disk, path: string, source: Source): Promise<StagedFile> {
  const { mode, uid, gid } = lstatSync(path);
  const isOwner = uid === process.geteuid?.() && gid === process.getegid?.();
  const owner = isOwner ? undefined : { uid, gid };
  const staged = stageFile(disk, path, { mode: mode & 0o777, owner });
  try {
    await rewrite(boltSource(new BoltFile(source)), undefined, boltTarget(staged.file), new Pacer());
    staged.seal();
    return staged;
  } catch (error) {
    staged.discard();
    throw error;
  }
}
