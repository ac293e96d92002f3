/** Accounts for the files of a directory that no check reads. */
import { dirname, join } from 'node:path';
import { entrySize, isFile, isRealDirectory, listNames } from '../bytes/disk/directory.ts';
import { ToolError } from '../errors.ts';
import type { ByteLine } from '../input/byte-line.ts';
import { readManifest } from '../input/manifest-check.ts';
import { MANIFEST_NAME } from '../input/manifest.ts';
import type { InputPaths } from '../member/paths.ts';

/** Returns the sizes of the WAL and the raft snapshots. Used when the layer `log` is skipped. */
export function accountUnread({ memberDir, walDir, database }: InputPaths): ByteLine[] {
  const sum = (directory: string): number =>
    listNames(directory)
      .map((name) => join(directory, name))
      .reduce((total, path) => total + (path === database ? 0 : entrySize(path)), 0);
  const lines: ByteLine[] = [
    { what: 'log', bytes: sum(walDir!), status: 'skipped' },
    { what: 'raft snapshots and other files', bytes: sum(join(memberDir!, 'snap')), status: 'skipped' },
  ];
  return lines.filter(({ bytes }) => bytes > 0);
}

/** Returns the size of all files outside `snap` and the WAL directory. `openInput` has checked a manifest. */
export function accountOthers({ kind, memberDir, walDir }: InputPaths): ByteLine[] {
  const manifest = kind === 'data directory' ? manifestIn(dirname(memberDir!)) : undefined;
  const known = new Set([join(memberDir!, 'snap'), walDir, memberDir, manifest]);
  const directories = kind === 'data directory' ? [dirname(memberDir!), memberDir!] : [memberDir!];
  const others = directories
    .flatMap((directory) => listNames(directory).map((name) => join(directory, name)))
    .filter((path) => !known.has(path));
  const bytes = others.reduce((sum, path) => sum + treeSize(path), 0);
  const lines: ByteLine[] = [
    { what: 'manifest', bytes: manifest === undefined ? 0 : entrySize(manifest), status: 'checked' },
    { what: 'other files', bytes, status: 'skipped' },
  ];
  return lines.filter((line) => line.bytes > 0);
}

/** Returns the path of the directory's manifest, if it has a valid one. */
function manifestIn(directory: string): string | undefined {
  const path = join(directory, MANIFEST_NAME);
  try {
    return isFile(path) && readManifest(path, () => {}) ? path : undefined;
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Returns the size of a file or a directory tree. Does not follow links. */
function treeSize(path: string): number {
  if (!isRealDirectory(path)) return entrySize(path);
  return listNames(path).reduce((sum, name) => sum + treeSize(join(path, name)), 0);
}
