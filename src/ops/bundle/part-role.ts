/** Classifies the parts of an archive by name and first bytes. */
import { posix } from 'node:path';
import { containerOfStart } from '../../format/archive/container.ts';
import { kindOfPath } from '../../format/datadir.ts';
import { parseSegmentName } from '../../format/wal/name.ts';
import { isDatabase, isLevelFile } from '../../input/file-type.ts';
import { MANIFEST_NAME } from '../../input/manifest.ts';

/**
 * Role of a file in an archive. `log` is a WAL segment or a raft snapshot. `packed` is a nested archive, and `level` is
 * a LevelDB file; `bundle verify` does not open either. Files with the role `other` only count towards the size.
 */
export type PartRole = 'manifest' | 'database' | 'log' | 'packed' | 'level' | 'other';

export function roleOf(name: string, head: Uint8Array): PartRole {
  const folder = posix.basename(posix.dirname(name));
  const file = posix.basename(name);
  if (name === MANIFEST_NAME) return 'manifest';
  if (isMemberDatabase(name)) return 'database';
  if (isLevelFile(name)) return 'level';
  if (parseSegmentName(file) || file.endsWith('.snap')) return 'log';
  // etcd's temporary and received databases are not checked. A backup in a folder of the same name is.
  if ((folder === 'snap' || folder === 'wal') && kindOfPath(name) !== 'foreign') return 'other';
  if (containerOfStart(head)) return 'packed';
  return file.endsWith('.db') || isDatabase(head) ? 'database' : 'other';
}

/** Returns whether `name` ends in `snap/db`. */
export function isMemberDatabase(name: string): boolean {
  return posix.basename(name) === 'db' && posix.basename(posix.dirname(name)) === 'snap';
}
