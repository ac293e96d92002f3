/**
 * Expands a directory of backups to its files. Files are skipped by name and never by content, because an empty or
 * overwritten backup must be reported as damaged.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { entryAt, isDirectory, listNames } from '../bytes/disk/directory.ts';
import { ToolError } from '../errors.ts';
import { containerOf } from '../format/archive/container.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { isBackup, isMemberPart } from '../member/locate.ts';
import { findMemberDir, recogniseWal } from '../member/paths.ts';
import { isLevelFile } from './file-type.ts';
import { isLocalDirectory } from './operand.ts';

export interface SkippedFile {
  path: string;
  reason: string;
}

export interface BackupList {
  /** Paths to verify, sorted by name. */
  paths: string[];
  skipped: SkippedFile[];
}

const SKIPPED_NAMES: ReadonlyArray<readonly [pattern: RegExp, reason: string]> = [
  [/\.(?:part|partial|tmp|temp)$/i, 'temporary file'],
  [/^\./, 'hidden file'],
  [/\.(?:md5|sha\d*)(?:sum)?$|\.(?:asc|sig)$|^(?:md5|sha\d+)sums$/i, 'checksum or signature'],
  [/\.(?:html|json|lock|log|md|prom|sh|txt|ya?ml)$|^README$/i, 'not named like a backup'],
];

/** Returns the reason why a file of this name beside backups is not one itself, if there is any. */
export function reasonToSkip(name: string): string | undefined {
  return SKIPPED_NAMES.find(([pattern]) => pattern.test(name))?.[1];
}

/**
 * Lists a directory of backups, without its subdirectories. Returns undefined if `path` is a single input, such as a
 * file or a data directory, or if it cannot be listed. Verifying the path then reports the reason.
 */
export function listBackups(path: string): BackupList | undefined {
  let names: string[];
  try {
    if (!isLocalDirectory(path) || isMemberPart(path)) return undefined;
    names = listNames(path);
    if (isOneInput(path, names)) return undefined;
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
  const list: BackupList = { paths: [], skipped: [] };
  for (const name of names) {
    const file = join(path, name);
    const reason = isDirectory(file) ? 'directory' : reasonToSkip(name);
    if (reason === undefined) list.paths.push(file);
    else list.skipped.push({ path: file, reason });
  }
  return list;
}

/** Returns whether a listed file was deleted since, as a retention job does. A dangling link still exists. */
export function isRemoved(path: string): boolean {
  // A name that is not UTF-8 cannot be opened by its decoded form, although the file exists.
  if (path.includes('\ufffd')) return false;
  try {
    return entryAt(path) === undefined;
  } catch {
    return false;
  }
}

/** Returns whether a directory is a data directory, a member directory, a WAL or a LevelDB. */
function isOneInput(path: string, names: readonly string[]): boolean {
  if (names.some((name) => isLevelFile(name) || parseSegmentName(name))) return true;
  return findMemberDir(path) !== undefined;
}

/** Returns the backups in a directory that holds a WAL, but not the database of a member. */
export function backupsBesideWal(path: string): string[] {
  try {
    if (!isLocalDirectory(path) || recogniseWal(path).database !== undefined) return [];
    return listNames(path)
      .map((name) => join(path, name))
      .filter(isBackup);
  } catch (error) {
    if (error instanceof ToolError) return [];
    throw error;
  }
}

/** Returns the number of backups in a directory and the one modified last. Returns undefined if there is none. */
export function findNewestBackup(operand: string): { path: string; count: number } | undefined {
  try {
    const backups = (listBackups(operand)?.paths ?? []).map((path) => ({
      path,
      timeMs: statSync(path).mtimeMs,
    }));
    if (!backups.some(({ path }) => isBackup(path) || containerOf(path))) return undefined;
    const newest = backups.sort((a, b) => a.timeMs - b.timeMs).at(-1);
    return newest && { path: newest.path, count: backups.length };
  } catch {
    // The directory is unreadable, or it changed.
    return undefined;
  }
}
