/**
 * Rewrites a LevelDB inside its own directory. The new tables are unused until `CURRENT` names their manifest.
 * `CURRENT` is staged like any other file, so one rename commits the new state and one rename rolls it back.
 */
import { join } from 'node:path';
import type { Disk } from '../../base/fs/disk.ts';
import { readFileAttributes, ownedDisk } from '../../base/fs/ownership.ts';
import { readResolved } from '../../base/fs/resolution.ts';
import { type StagedFile, stageFile } from '../../base/fs/staging.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { RefusedError } from '../../errors.ts';
import { LevelView, numberedFiles } from '../../store/backend/level-files.ts';
import { levelSource, levelTablesTarget } from '../../store/level-copy.ts';
import { type Converted, type Edits, rewrite } from '../../store/rewrite.ts';
import { replacementOptions } from './replacement.ts';

export interface LevelRebuild {
  /** The staged `CURRENT` file. Committing it removes the old tables, and discarding it removes the new ones. */
  current: StagedFile;
  written: Converted;
  /** Size of the old database. */
  sizeBeforeBytes: number;
}

/**
 * Writes new tables and stages the `CURRENT` file. If a failure leaves files behind, LevelDB removes them the next time
 * it opens the database.
 */
export async function rebuildLevel(
  disk: Disk,
  path: string,
  { edits, pacer }: { edits?: Edits; pacer: Pacer },
): Promise<LevelRebuild> {
  const before = readCurrentFile(path);
  const isMoved = (): boolean => readCurrentFile(path) !== before;
  const firstNumber = 1 + Math.max(0, ...numberedFiles(path).map(({ number }) => number));
  const remove = (isOurs: (number: number) => boolean): string[] => removeFiles(disk, path, isOurs);
  const discard = (): void => {
    // Keep the new files if another process has opened the database, because that process may be using the same file
    // numbers. LevelDB removes unneeded files itself.
    if (!isMoved()) remove((number) => number >= firstNumber);
  };
  using view = LevelView.open(path);
  let current: StagedFile | undefined;
  try {
    const target = levelTablesTarget(diskLike(disk, path), path, firstNumber);
    const { current: content, ...written } = await rewrite(levelSource(view.directory), edits, target, pacer);
    if (isMoved())
      throw new RefusedError('lock.held', `${path} was opened by another process meanwhile`, {
        where: { file: path },
        hint: 'stop that process, then run this again',
      });
    const currentPath = join(path, 'CURRENT');
    const dependents = { finish: () => remove((number) => number < firstNumber), discard };
    current = stageFile(disk, currentPath, { ...replacementOptions(disk, currentPath), dependents });
    current.write(content, 0);
    current.seal();
    return { current, written, sizeBeforeBytes: view.directory.sizeBytes };
  } catch (error) {
    if (current) current.discard();
    else discard();
    throw error;
  }
}

/**
 * Returns the content of the `CURRENT` file, or undefined if it is unreadable. The content changes whenever LevelDB
 * opens the directory.
 */
function readCurrentFile(path: string): string | undefined {
  try {
    return readResolved(join(path, 'CURRENT')).toString('latin1');
  } catch {
    return undefined;
  }
}

/** Returns a disk that creates files and directories with the owner and the modes of the LevelDB at `path`. */
function diskLike(disk: Disk, path: string): Disk {
  const { owner, mode } = readFileAttributes(path);
  return ownedDisk(disk, owner, { file: readFileAttributes(join(path, 'CURRENT')).mode, directory: mode });
}

/**
 * Removes the files whose numbers `isWanted` selects. Returns the files that could not be removed, which LevelDB
 * removes later.
 */
function removeFiles(disk: Disk, path: string, isWanted: (number: number) => boolean): string[] {
  const left: string[] = [];
  for (const { name, number } of numberedFiles(path)) {
    if (!isWanted(number)) continue;
    try {
      disk.remove(join(path, name));
    } catch {
      left.push(join(path, name));
    }
  }
  return left;
}
