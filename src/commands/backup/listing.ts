/** Lists the destination of `backup` for the catalog. */
import type { ListedFile } from '../../backups/catalog.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { childPath, type FolderEntry } from '../../input/folder-entry.ts';
import { listFolder } from '../../input/folder.ts';
import { assertNoOtherCloud, isS3Url } from '../../input/s3/url.ts';

/** Returns the files among the entries of a folder. */
export function toListedFiles(folder: string, entries: readonly FolderEntry[]): ListedFile[] {
  const files = entries.filter((entry) => !entry.isDirectory);
  return files.map(({ name, sizeBytes }) => ({ path: childPath(folder, name), sizeBytes }));
}

/** Lists a destination that must exist. Throws `io.` and `s3.` errors. */
export async function listDestination(destination: string, context: Context): Promise<FolderEntry[]> {
  assertNoOtherCloud(destination);
  if (!isS3Url(destination) && !isDirectory(destination))
    throw new ToolError('io.not-found', `there is no directory ${destination}`, {
      hint: 'pass the destination of backup: a directory, or s3://BUCKET/PREFIX',
    });
  return await listFolder(destination, context);
}
