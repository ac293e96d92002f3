/** Determines the kind of input that a path names. */
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { entryAt, isDirectory, isFile, isThere, listNames } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { ToolError } from '../errors.ts';
import { hasTrailer } from '../format/backup/trailer.ts';
import { kindOfPath, MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { isBackup, isMemberPart, mistakenDirectory } from './locate.ts';

/** A `log directory` holds only WAL segments. */
export type InputKind = 'backup' | 'database' | 'data directory' | 'member directory' | 'log directory';

export interface InputPaths {
  kind: InputKind;
  /** Path of the database file. */
  database: string;
  /** Directory that holds `snap` and usually `wal`; undefined for a single file. */
  memberDir: string | undefined;
  walDir: string | undefined;
}

/** A WAL directory, with the member directory and the database if they exist. */
export interface WalPaths {
  kind: InputKind;
  database: string | undefined;
  memberDir: string | undefined;
  walDir: string;
}

export interface RecogniseOptions {
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /** Path of a bbolt copy of the member's LevelDB. If it is set, the copy is read instead of the LevelDB. */
  databaseCopy?: string | undefined;
}

/** Returns the path of the database in a member directory. Unlike `InputPaths.database`, it never refers to a copy. */
export const memberDatabasePath = (memberDir: string): string => join(memberDir, 'snap', 'db');

/** Returns whether the path is a WAL on its own, as on a separate disk: segments, and no other file. */
export function isSeparateWal(path: string): boolean {
  let names;
  try {
    names = isMemberPart(path) ? [] : readdirSync(path).filter((name) => name !== 'lost+found');
  } catch {
    // The caller opens the path, and reports the error then.
    return false;
  }
  const isOfWal = (name: string): boolean => kindOfPath(join(WAL_DIRECTORY, name)) !== 'foreign';
  return names.some((name) => parseSegmentName(name)) && names.every(isOfWal);
}

/** Returns the WAL input for a data directory, a member directory or a directory of segments. */
export function recogniseWal(path: string, options: RecogniseOptions = {}): WalPaths {
  if (isDirectory(path) && listNames(path).some((name) => parseSegmentName(name)))
    return { kind: 'log directory', database: undefined, memberDir: undefined, walDir: path };
  const hint = 'pass the data directory (it contains member/) or the directory of the *.wal files';
  const where = { file: path };
  try {
    const { kind, database, memberDir, walDir } = recognise(path, options);
    if (walDir !== undefined)
      return { kind, database: isThere(database) ? database : undefined, memberDir, walDir };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code !== 'kind.unknown') throw error;
    throw new ToolError('kind.unknown', `${path} is a directory without a WAL`, { where, hint });
  }
  throw new ToolError('io.not-a-directory', `${path} is a file, but a WAL is a directory`, { where, hint });
}

/**
 * Determines the kind of input at `path`. Throws an `io.*` error if the path is unreadable, and `kind.unknown` for a
 * directory that etcd did not create.
 */
export function recognise(path: string, options: RecogniseOptions = {}): InputPaths {
  let stat;
  try {
    stat = statSync(path);
  } catch (error) {
    throw ioError(error, { operation: 'stat', path });
  }
  if (stat.isFile()) {
    return {
      kind: hasTrailer(stat.size) ? 'backup' : 'database',
      database: path,
      memberDir: undefined,
      walDir: undefined,
    };
  }
  if (!stat.isDirectory()) {
    throw new ToolError('io.not-a-file', `${path} is neither a file nor a directory`, {
      where: { file: path },
      ...(stat.isFIFO() ? { hint: 'a pipe can be read only once: write it to a file first' } : {}),
    });
  }
  const memberDir = findMemberDir(path);
  if (memberDir !== undefined) {
    return {
      kind: memberDir === path ? 'member directory' : 'data directory',
      database: options.databaseCopy ?? memberDatabasePath(memberDir),
      memberDir,
      walDir: options.walDir ?? join(memberDir, WAL_DIRECTORY),
    };
  }
  const what =
    listNames(path).length === 0
      ? 'an empty directory'
      : 'a directory, but neither a data directory nor a member directory';
  throw (
    mistakenDirectory(path) ??
    new ToolError('kind.unknown', `${path} is ${what}`, {
      where: { file: path },
      hint: 'pass the --data-dir of etcd, which contains member/',
    })
  );
}

/**
 * Returns the member directory that `directory` is or contains. A member that has lost all its files is still one,
 * unless there are backups instead: their folder can have a subfolder of the same name.
 */
export function findMemberDir(directory: string): string | undefined {
  const filesIn = (path: string): string[] =>
    isDirectory(path) ? listNames(path).map((name) => join(path, name)) : [];
  return [join(directory, MEMBER_DIRECTORY), directory].find((memberDir) => {
    const parts = [SNAP_DIRECTORY, WAL_DIRECTORY].map((name) => join(memberDir, name)).filter(isThere);
    if (parts.length === 0) return false;
    if (isThere(memberDatabasePath(memberDir))) return true;
    const files = parts.flatMap(filesIn);
    if (files.some((file) => kindOfPath(file) !== 'foreign')) return true;
    return ![...files, ...filesIn(directory)].some(isBackup);
  });
}

/** Paths of a member's files. */
export interface MemberPaths {
  dataDir: string;
  memberDir: string;
  snapDir: string;
  walDir: string;
  database: string;
}

const PROXY_NAME = 'proxy';
const PROBE_NAME = '.touch';

/** The names beside `member` that {@link findStrayEntry} can find. */
export const STRAY_NAMES = [PROXY_NAME, PROBE_NAME];

/** Returns whether an input of this kind is a directory. */
export function isDirectoryKind(kind: InputKind | 'unknown'): boolean {
  return kind === 'data directory' || kind === 'member directory' || kind === 'log directory';
}

/**
 * Returns a directory entry at which etcd exits before it reads the data. Source: etcd v3.6 server/etcdmain/etcd.go,
 * server/etcdserver/api/snap/snapshotter.go.
 */
export function findStrayEntry(
  memberDir: string,
  walDir: string,
): { path: string; obstacle: string } | undefined {
  const proxy = join(memberDir, '..', PROXY_NAME);
  if (basename(memberDir) === MEMBER_DIRECTORY && isThere(proxy))
    return { path: proxy, obstacle: 'the data directory also holds that of a proxy' };
  const snapDir = join(memberDir, SNAP_DIRECTORY);
  const probes = [dirname(memberDir), memberDir, snapDir, walDir].map((folder) => join(folder, PROBE_NAME));
  const probe = probes.find((path) => entryAt(path) !== undefined && !isFile(path));
  if (probe !== undefined) return { path: probe, obstacle: 'etcd cannot write its test file .touch' };
  const path = listNames(snapDir)
    .flatMap((name) => (name.startsWith('db.tmp') ? join(snapDir, name) : []))
    .find((temporary) => isDirectory(temporary) && listNames(temporary).length > 0);
  return path === undefined ? undefined : { path, obstacle: `etcd cannot remove ${basename(path)}` };
}
