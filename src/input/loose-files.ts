/** Builds a data directory of symbolic links from separate files of one member, which are identified by name. */
import { mkdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { isThere } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { makeTemporaryDirectory } from '../base/fs/temporary-directory.ts';
import { UsageError } from '../errors.ts';
import { containerOf } from '../format/archive/container.ts';
import { hasTrailer } from '../format/backup/trailer.ts';
import { parseSnapName } from '../format/snap/file.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { splitArchivePath } from './archive.ts';
import type { DisplayNames } from '../base/text/display-names.ts';
import { findStreamSource } from './sources.ts';

export interface LinkedMember {
  /** The data directory. */
  path: string;
  remove(): void;
}

/** Links the files. Throws `usage.arguments` unless exactly one is a database and the rest are WAL or snap files. */
export function linkLooseFiles(paths: readonly string[], names: DisplayNames): LinkedMember {
  const places = new Map<string, string>();
  for (const path of paths) {
    const stream = findStreamSource(path);
    if (stream) throw new UsageError('usage.arguments', `${stream.label ?? path} must be bundled by itself`);
    if (splitArchivePath(path)?.inner)
      throw new UsageError('usage.arguments', `${path} is in an archive, which must be bundled by itself`);
    const place = pathInDataDir(path);
    const other = places.get(place);
    if (other !== undefined) {
      const message = `${other} and ${path} cannot both be ${place} of one member`;
      throw new UsageError('usage.arguments', message, {
        hint: 'bundle one member, or one backup, at a time',
      });
    }
    places.set(place, path);
  }
  assertDatabase(places.get(DATABASE));
  const target = makeTemporaryDirectory('links');
  const remove = (): void => rmSync(target, { recursive: true, force: true });
  try {
    for (const name of ['snap', 'wal']) mkdirSync(join(target, 'member', name), { recursive: true });
    for (const [place, path] of places) symlinkSync(resolve(path), join(target, place));
  } catch (error) {
    remove();
    throw ioError(error, { operation: 'link', path: target });
  }
  for (const [place, path] of places) names.add(join(target, place), path);
  names.add(target, '.');
  return { path: target, remove };
}

const DATABASE = join('member', 'snap', 'db');

/**
 * Returns where a file belongs in a data directory. WAL segments and snapshots are recognised by name; any other file
 * is assumed to be the database.
 */
function pathInDataDir(path: string): string {
  const name = basename(path);
  if (parseSegmentName(name)) return join('member', 'wal', name);
  return parseSnapName(name) ? join('member', 'snap', name) : DATABASE;
}

function assertDatabase(path: string | undefined): void {
  if (path === undefined) {
    throw new UsageError('usage.arguments', 'there is no database among these files', {
      hint: 'add the database, member/snap/db',
    });
  }
  const stat = isThere(path) ? statSync(path) : undefined;
  if (stat?.isDirectory())
    throw new UsageError('usage.arguments', `${path} is a directory and must be bundled by itself`);
  if (stat && containerOf(path))
    throw new UsageError('usage.arguments', `${path} is an archive and must be bundled by itself`);
  if (stat && hasTrailer(stat.size))
    throw new UsageError('usage.arguments', `${path} is a backup and must be bundled by itself`);
}
