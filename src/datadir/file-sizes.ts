/** Accounts for every file of a member by its use. It opens no file. */
import { realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { isWithin, pathExists, treeSize } from '../base/fs/directory.ts';
import { type EntryKind, listDataDir } from '../format/datadir.ts';

/** `unused` is a leftover, or a file that etcd has not written. */
export type FileUse = 'database' | 'wal' | 'snapshots' | 'received' | 'unused';

/** The files that have one use, or unused ones with one name or pattern. */
export interface FileGroup {
  /** A fixed name, or the path of an unused entry from the directory that was listed. */
  name: string;
  use: FileUse;
  /** Path of one of the files. */
  path: string;
  sizeBytes: number;
}

const USED: Partial<Record<EntryKind, Pick<FileGroup, 'name' | 'use'>>> = {
  database: { name: 'database', use: 'database' },
  segment: { name: 'WAL', use: 'wal' },
  'next-segment': { name: 'WAL', use: 'wal' },
  snapshot: { name: 'raft snapshots', use: 'snapshots' },
  'received-database': { name: 'databases from the leader (*.snap.db)', use: 'received' },
};

/** The leftovers that accumulate, with the shell pattern that names them together. */
const PATTERNS: Partial<Record<EntryKind, string>> = {
  'defrag-rest': 'db.tmp*',
  'receive-rest': 'tmp*',
  'broken-segment': '*.wal.broken',
  'broken-snapshot': '*.snap.broken',
};

/**
 * Returns the groups of a data directory or a member directory that take space, largest first. `walDir` is the value of
 * `--wal-dir`. Throws like `listDataDir`.
 */
export function groupMemberFiles(directory: string, walDir: string | undefined): FileGroup[] {
  const { entries, databasePath, snapPath, walPath } = listDataDir(
    directory,
    walDir === undefined ? {} : { walDir },
  );
  const usedPaths = [snapPath, walPath, databasePath].filter(pathExists).map((path) => realpathSync(path));
  const groups = new Map<string, FileGroup>();
  for (const { path, kind, isDirectory, sizeBytes } of entries) {
    // A LevelDB is a directory.
    const used = path === databasePath ? USED.database : USED[kind];
    if (!used && leadsTo(path, usedPaths)) continue;
    const pattern = PATTERNS[kind];
    const name = used?.name ?? relative(directory, pattern ? join(dirname(path), pattern) : path);
    const key = `${used?.use}: ${name}`;
    const group = groups.getOrInsert(key, { name, use: used?.use ?? 'unused', path, sizeBytes: 0 });
    group.sizeBytes += isDirectory || !used ? treeSize(path) : sizeBytes;
  }
  const taking = [...groups.values()].filter(({ sizeBytes }) => sizeBytes > 0);
  return taking.sort((a, b) => b.sizeBytes - a.sizeBytes);
}

/** Returns whether an entry is one of these real paths, or holds one. A link can give it any name. */
function leadsTo(entry: string, paths: readonly string[]): boolean {
  const real = pathExists(entry) && realpathSync(entry);
  return real !== false && paths.some((path) => path === real || isWithin(path, real));
}
