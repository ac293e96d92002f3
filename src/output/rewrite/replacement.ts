/**
 * Staging options for the files of a stopped member. Up to three files are committed in this order, so that a server
 * starts from the old or the new state after a crash at any point:
 *
 * 1. The .snap file. No server reads it without a record in the WAL. If a file of that name exists, so does its
 *    record, and the new file differs only in the cluster version. 3.6 and 3.7 do not read that version there. For 3.5
 *    it is unchanged, since it would only be changed for a target below 3.5.
 * 2. The WAL segment. Its new record makes servers start from that .snap file, at the last entry that the old database
 *    applied. The old version sees its own data with one more raft snapshot, and all entries are still there.
 * 3. The database. This rename switches to the new state.
 *
 * The WAL precedes the database because the new database with the old WAL can crash the target server. A rollback
 * passes through the same states in reverse.
 */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { listNames } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { type FileAttributes, readFileAttributes } from '../../base/fs/ownership.ts';
import { type StageOptions } from '../../base/fs/staging.ts';
import { newMark, temporaryPath } from '../../base/fs/temporary-name.ts';
import { kindOfPath } from '../../format/datadir.ts';
import { invalidateAfter } from '../../store/backend/replaced-file.ts';

const LEFTOVER_IN_SNAP = /^(?:db\.tmp|tmp)\.etcdkit-/;
const LEFTOVER_IN_WAL = /^etcdkit-.+\.tmp$/;

/**
 * Returns a unique path next to `path`. It is used for the staged file or, with the suffix `.old`, for the replaced
 * file. The name is chosen so that a leftover file is harmless: etcd removes `tmp*` and `db.tmp*` in snap/, and ignores
 * `*.tmp` in wal/.
 */
function sparePath(path: string, end: '' | '.old' = ''): string {
  const kind = kindOfPath(path);
  const mark = newMark() + end;
  if (kind === 'database') return join(dirname(path), `db.tmp.${mark}`);
  if (kind === 'snapshot') return join(dirname(path), `tmp.${mark}`);
  if (kind === 'segment') return join(dirname(path), `${mark}.tmp`);
  return temporaryPath(path);
}

/** Returns the staging options for a file that replaces `path`. Owner and mode default to those of the old file. */
export function replacementOptions(
  disk: Disk,
  path: string,
  attributes: FileAttributes = readFileAttributes(path),
): StageOptions {
  return {
    ...attributes,
    temporary: sparePath(path),
    rollbackPath: sparePath(path, '.old'),
    invalidateAfter:
      kindOfPath(path) === 'database' ? (name, unlink) => invalidateAfter(disk, name, unlink) : undefined,
  };
}

/** Removes temporary files left by killed runs. The caller must hold the database lock and have checked the member. */
export function removeLeftovers(disk: Disk, { snapDir, walDir }: { snapDir: string; walDir: string }): void {
  for (const name of readdirSync(snapDir)) if (LEFTOVER_IN_SNAP.test(name)) disk.remove(join(snapDir, name));
  for (const name of readdirSync(walDir)) if (LEFTOVER_IN_WAL.test(name)) disk.remove(join(walDir, name));
}

/**
 * Removes the staged databases left by killed runs. The caller must hold the database lock. Old databases (`.old`) are
 * kept, because the current database has not been checked yet.
 */
export function removeUnfinished(disk: Disk, database: string): void {
  // Clean up only for a member's own database. Leftovers next to any other file may belong to a different one.
  if (kindOfPath(database) !== 'database') return;
  const directory = dirname(database);
  for (const name of listNames(directory))
    if (LEFTOVER_IN_SNAP.test(name) && !name.endsWith('.old')) disk.remove(join(directory, name));
}
