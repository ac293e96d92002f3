/** Downloads a data directory that is stored as separate objects. */
import { ToolError } from '../../errors.ts';
import { problemOfName } from '../../format/archive/entry-name.ts';
import type { Context } from '../../context.ts';
import { childPath, type FolderEntry } from '../folder-entry.ts';
import type { Folder } from '../folder.ts';
import { PartFiles } from '../part-files.ts';
import { listPrefix, readObject } from './read.ts';

const DIRECTORY_MODE = 0o700;

/** Copies all objects below a prefix to a new directory, and returns their size in bytes. */
export async function downloadMember(root: Folder, directory: string, context: Context): Promise<number> {
  context.disk.makeDirectory(directory, DIRECTORY_MODE);
  const files = new PartFiles(directory, context.disk);
  let sizeBytes = 0;
  const copy = async (prefix: string, entries: readonly FolderEntry[]): Promise<void> => {
    for (const { name, isDirectory, modifiedMs = Date.now() } of entries) {
      const inner = prefix + name;
      const url = childPath(root.path, inner);
      // A key can be any text, and must not lead out of the directory.
      const problem = name === '.' ? 'its name is a dot' : problemOfName(inner);
      if (problem !== undefined) throw new ToolError('s3.failed', `cannot download ${url}: ${problem}`);
      if (isDirectory) {
        await copy(`${inner}/`, await listPrefix(url, context));
        continue;
      }
      const file = files.create(inner, new Date(modifiedMs));
      try {
        for await (const chunk of readObject(url, context)) {
          file.append(chunk);
          sizeBytes += chunk.length;
        }
      } finally {
        file.close();
      }
    }
  };
  await copy('', root.entries);
  return sizeBytes;
}
