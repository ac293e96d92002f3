/** Finds the database for a path: the path itself, or the database of a data directory or member directory. */
import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { isFile, isThere, listNames } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { openFile } from '../base/fs/source.ts';
import { argument } from '../base/text/shell.ts';
import { ToolError } from '../errors.ts';
import { hasMagic } from '../format/bolt/meta.ts';
import { isLevelDirectory } from '../format/level-current.ts';
import { engineAt } from '../store/backend/engine-name.ts';

const PLACES = [join('member', 'snap', 'db'), join('snap', 'db')];

/** Returns the path of LevelDB's lock file. No such file exists if `path` is a bbolt file. */
export const levelLockPath = (path: string): string => join(path, 'LOCK');

/**
 * Returns the LevelDB directory for a path, or undefined if the database is a file or cannot be examined. A directory
 * at a member's `snap/db` always counts as a LevelDB, even if it is damaged.
 */
export function findLevelDatabase(path: string): string | undefined {
  try {
    const inside = PLACES.map((place) => join(path, place)).find((at) => engineAt(at) === 'level');
    return inside ?? (isLevelDirectory(path) ? path : undefined);
  } catch {
    return undefined;
  }
}

/**
 * Returns the path of the database. Throws `io.not-found`, or `kind.unknown` if `path` is a directory that contains no
 * database.
 */
export function locateDatabase(path: string): string {
  try {
    if (!statSync(path).isDirectory()) return path;
  } catch (error) {
    throw ioError(error, { operation: 'stat', path });
  }
  const inside = PLACES.map((place) => join(path, place)).find(isThere);
  if (inside !== undefined) return inside;
  if (isLevelDirectory(path)) return path;
  throw (
    mistakenDirectory(path) ??
    new ToolError('kind.unknown', `${path} is a directory without a database at ${PLACES[0]}`, {
      where: { file: path },
      hint: 'pass the data directory of etcd, which contains member/',
    })
  );
}

/** Its hint names only the right path, because any command can meet it. */
export class MistakenDirectoryError extends ToolError {
  readonly advice: string;
  /** The path to pass. */
  readonly instead: string;

  constructor(message: string, { path, advice, instead }: Record<'path' | 'advice' | 'instead', string>) {
    super('kind.unknown', message, {
      where: { file: path },
      hint: `${advice}: ${argument(instead)}`,
      affects: 'path',
    });
    this.name = 'ToolError';
    this.advice = advice;
    this.instead = instead;
  }
}

/**
 * Returns an error if `path` is a kind of directory that is commonly mistaken for a data directory. Otherwise returns
 * undefined.
 */
export function mistakenDirectory(path: string): ToolError | undefined {
  const mistaken = (what: string, advice: string, instead: string): ToolError =>
    new MistakenDirectoryError(`${path} is ${what}, not a data directory`, { path, advice, instead });
  if (isMemberPart(path)) {
    const what = `the ${basename(resolve(path))} directory of a member`;
    return mistaken(what, 'use the member directory', join(path, '..'));
  }
  const files = listNames(path).map((file) => join(path, file));
  const backup = files.findLast(isBackup);
  return backup === undefined ? undefined : mistaken('a directory of backups', 'name one file', backup);
}

/** Returns whether `path` is the `wal` or `snap` directory of a member. */
export function isMemberPart(path: string): boolean {
  return ['wal', 'snap'].includes(basename(resolve(path))) && isThere(join(path, '..', 'snap', 'db'));
}

/** Recognises a compressed backup by its name, and a plain one by its first page. */
export function isBackup(path: string): boolean {
  if (!isFile(path)) return false;
  if (/\.db\.(?:gz|zst|zip)$/.test(path)) return true;
  try {
    using source = openFile(path);
    return hasMagic(source);
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}

/** Returns the member directory around a `snap/db`, if it has a WAL. That WAL can hold writes that the database lacks. */
export function memberAround(path: string): string | undefined {
  const memberDir = join(path, '..', '..');
  const isDatabase = resolve(path) === resolve(memberDir, 'snap', 'db');
  return isDatabase && isThere(join(memberDir, 'wal')) ? memberDir : undefined;
}
