/** Accounts for the files of a directory that no check reads. */
import { dirname, join } from 'node:path';
import { entrySize, listNames, treeSize } from '../base/fs/directory.ts';
import type { ByteLine } from '../input/byte-line.ts';
import type { InputPaths } from '../datadir/paths.ts';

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

/** Returns the size of all files outside `snap` and the WAL directory. */
export function accountOthers({ kind, memberDir, walDir }: InputPaths): ByteLine[] {
  const known = new Set([join(memberDir!, 'snap'), walDir, memberDir]);
  const directories = kind === 'data directory' ? [dirname(memberDir!), memberDir!] : [memberDir!];
  const others = directories
    .flatMap((directory) => listNames(directory).map((name) => join(directory, name)))
    .filter((path) => !known.has(path));
  const bytes = others.reduce((sum, path) => sum + treeSize(path), 0);
  return bytes > 0 ? [{ what: 'other files', bytes, status: 'skipped' }] : [];
}
