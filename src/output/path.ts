/** Checks the path of a target before a command writes to it. */
import { dirname, join, resolve } from 'node:path';
import { entryAt, isFile, listNames, nearestExisting } from '../base/fs/directory.ts';
import { readFileIdentity } from '../base/fs/open-file-holders.ts';
import { RefusedError, UsageError } from '../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';

/** An input, and the directories of a member below it. Each of them can be a link to another disk. */
const MEMBER_PARTS = ['', MEMBER_DIRECTORY].flatMap((folder) =>
  ['', SNAP_DIRECTORY, WAL_DIRECTORY].map((name) => join(folder, name)),
);

/** Throws `restore.target-exists` if the path exists, and `usage` if it is empty. */
export function assertAbsent(path: string, hint = 'choose a path that does not exist yet'): void {
  assertNamed(path);
  if (!entryAt(path)) return;
  throw new RefusedError('restore.target-exists', `${path} exists`, {
    where: { file: path },
    hint,
  });
}

/** Rejects an empty path. It usually comes from an unset variable, and some calls treat it as the current directory. */
function assertNamed(path: string): void {
  if (path === '') throw new UsageError('usage', 'the path of the output is empty');
}

/** Throws `usage` if the output is an input or inside one, including through links and mounts. */
export function assertOutside(output: string, ...inputs: readonly string[]): void {
  assertNamed(output);
  const read = new Map(
    inputs.flatMap((input) =>
      MEMBER_PARTS.map((part) => [identify(part === '.' ? input : `${input}/${part}`), input] as const),
    ),
  );
  read.delete(undefined);
  if (isFile(output) && read.has(identify(output)))
    throw new UsageError('usage', `${output} is an input`, { hint: 'choose another path' });
  let last: string | undefined;
  for (let above = nearestExisting(dirname(resolve(output))); ; above += '/..') {
    const here = identify(above);
    // Stop at the root directory, which is its own parent.
    if (here === undefined || here === last) return;
    const input = read.get(here);
    if (input !== undefined)
      throw new UsageError('usage', `${output} is inside the input ${input}`, {
        hint: 'choose a path outside the input',
      });
    last = here;
  }
}

/** Returns the device and inode of a file. Returns undefined on error; opening the file reports that error later. */
function identify(path: string): string | undefined {
  try {
    const file = readFileIdentity(path);
    return file && `${file.dev} ${file.ino}`;
  } catch {
    return undefined;
  }
}

/** Like {@link assertAbsent}, but accepts an empty directory. */
export function assertAbsentOrEmpty(path: string): void {
  if (entryAt(path)?.isDirectory() && listNames(path).length === 0) return;
  assertAbsent(path);
}
