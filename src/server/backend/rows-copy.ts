/** Copies the rows of any backend to an unlinked bbolt file, which disappears when it is closed. */
import { join } from 'node:path';
import type { Disk } from '../../base/fs/disk.ts';
import { FileSource } from '../../base/fs/source.ts';
import { temporaryPath } from '../../base/fs/temporary-name.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { BackendView, DurableView } from '../../store/backend/backend.ts';
import { GatheredLeaves, type GatheredLeavesOptions } from '../../store/backend/gathered-leaves.ts';
import { FileView, packPages } from './views.ts';

const FILE_MODE = 0o600;

export interface RowsCopyOptions extends GatheredLeavesOptions {
  pageSize?: number | undefined;
  /** Directory in which the file is created. */
  directory: string;
}

/** Copies the rows and returns a view of the copy. The rows must not change until the copy is complete. */
export async function copyOfRows(
  disk: Disk,
  rows: BackendView,
  options: RowsCopyOptions,
): Promise<DurableView> {
  const path = temporaryPath(join(options.directory, 'view'));
  const fd = disk.create(path, FILE_MODE);
  const pacer = new Pacer();
  try {
    try {
      const output = { write: (bytes: Uint8Array, at: number) => disk.write(fd, bytes, at) };
      const leaves = new GatheredLeaves(rows, options);
      for (const _ of packPages(leaves, output, options)) if (pacer.isDue()) await pacer.yieldIfDue();
    } finally {
      disk.close(fd);
    }
    return new FileView(new FileSource(path));
  } finally {
    // An open file stays readable after it is unlinked.
    disk.remove(path);
  }
}
