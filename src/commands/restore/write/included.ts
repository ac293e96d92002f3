/** Unpacks the files of `backup --include`. They go below the output, never to their places on the host. */
import { basename, dirname, join } from 'node:path';
import { entryAt } from '../../../base/fs/directory.ts';
import { type Disk, writeSynced } from '../../../base/fs/disk.ts';
import { type StagedDirectory, stageWithin } from '../../../base/fs/staging.ts';
import { RefusedError } from '../../../errors.ts';
import { INCLUDED_DIRECTORY } from '../../../format/archive/entry-name.ts';
import type { IncludedFiles } from '../../../input/included-files.ts';

const FILE_MODE = 0o600;

/** The included files of an input, and the output that receives them. */
export interface IncludedOutput {
  folder: string;
  files: IncludedFiles;
}

export const listIncludedPaths = ({ folder, files }: IncludedOutput): string[] =>
  [...files.keys()].map((name) => join(folder, name));

/** Throws `restore.target-exists` if the output has such a folder, or a link of its name. */
export function assertIncludedFree({ folder, files }: IncludedOutput): void {
  const path = join(folder, INCLUDED_DIRECTORY);
  if (files.size === 0 || !entryAt(path)) return;
  throw new RefusedError('restore.target-exists', `${path} exists`, {
    where: { file: path },
    hint: 'restore to another directory',
  });
}

/** Writes the files to a staged folder. They belong to the caller, not to the owner of the members. */
export function stageIncluded(
  disk: Disk,
  staged: StagedDirectory[],
  { folder, files }: IncludedOutput,
): void {
  for (const [name, bytes] of files) {
    const directory = stageWithin(disk, staged, dirname(join(folder, name)), undefined);
    writeSynced(disk, join(directory, basename(name)), bytes, FILE_MODE);
  }
}
