/** Answers questions about an operand without opening it. A stream has none of the properties of a local file. */
import { existsSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isNamedAsBackup } from '../backups/layouts.ts';
import { PIECES_FOLDER } from '../backups/piece-name.ts';
import { isDirectory, isFile } from '../base/fs/directory.ts';
import { isLockedByOther } from '../base/fs/lock.ts';
import { RefusedError } from '../errors.ts';
import { locateDatabase, findLevelDatabase, levelLockPath } from '../datadir/locate.ts';
import { splitArchivePath } from './archive.ts';
import { isS3Url } from './s3/url.ts';
import { toLocalPath, findStreamSource } from './sources.ts';

/** Returns whether the operand names an existing local file or directory. */
export function existsLocally(operand: string): boolean {
  const path = toLocalPath(operand);
  return path !== undefined && existsSync(path);
}

export function isLocalDirectory(operand: string): boolean {
  const path = toLocalPath(operand);
  return path !== undefined && isDirectory(path);
}

/** Returns false if the operand is certainly not a destination of `backup --follow`. */
export function mayHavePieces(operand: string): boolean {
  return isS3Url(operand) ? !isNamedAsBackup(operand) : isLocalDirectory(join(operand, PIECES_FOLDER));
}

/** Returns whether two operands name the same existing file or directory, or the same stream. */
export function isSameInput(a: string, b: string): boolean {
  if (findStreamSource(a)) return a === b;
  return existsLocally(a) && existsLocally(b) && realpathSync(a) === realpathSync(b);
}

/** Returns whether the operand is a LevelDB that another process has locked. */
export function isLockedLevel(operand: string): boolean {
  const level = findStreamSource(operand) ? undefined : findLevelDatabase(operand);
  return level !== undefined && isLockedByOther(levelLockPath(level));
}

/** Returns the status of the file, of the archive around it, or of a directory's database. Never throws. */
export function statInput(operand: string): Stats | undefined {
  const path = toLocalPath(operand);
  try {
    return path === undefined ? undefined : statSync(splitArchivePath(path)?.path ?? locateDatabase(path));
  } catch {
    return undefined;
  }
}

/** Returns the absolute path of a directory, or of the directory around a file. A stream keeps its operand. */
export function operandDirectory(operand: string): string {
  const path = toLocalPath(operand);
  if (path === undefined) return operand.replace(/\/$/, '');
  return resolve(isFile(path) ? dirname(path) : path);
}

/**
 * Returns the local path for an operation that changes its input. Throws `RefusedError` for an archive or a stream.
 * `doing` is the name of the operation.
 */
export function requireLocalPath(operand: string, doing: string): string {
  const stream = findStreamSource(operand);
  if (!stream && !splitArchivePath(operand)) return operand;
  const other = `${operand} is ${stream ? 'not on this host' : 'an archive'}`;
  const what = stream?.label ? `${stream.label} is a stream` : other;
  throw new RefusedError('kind.packed', `${what}, and ${doing} changes files in place`, {
    where: { file: operand },
    hint: stream ? 'write it to a file first' : 'unpack it first',
  });
}
