/** Detects concurrent writes to a WAL by the names, inodes, sizes and modification times of a member's files. */
import { type BigIntStats, statSync } from 'node:fs';
import { join } from 'node:path';
import { listNames } from '../base/fs/directory.ts';
import { memberDatabasePath } from './paths.ts';

/** Directories of an input. They are undefined if the input is a single file, whose fingerprint never changes. */
interface Surroundings {
  memberDir: string | undefined;
  walDir: string | undefined;
}

/** Returns a string that changes with every write to the WAL or the raft snapshots. The database is ignored. */
export function readMemberFingerprint({ memberDir, walDir }: Surroundings): string {
  const lines: string[] = [];
  const database = memberDir && memberDatabasePath(memberDir);
  const directories = [walDir, memberDir && join(memberDir, 'snap')];
  for (const directory of directories.filter((path) => path !== undefined)) {
    for (const name of listNames(directory)) {
      const path = join(directory, name);
      const stat = path === database ? undefined : statIfPresent(path);
      if (stat) lines.push(`${path} ${stat.ino} ${stat.size} ${stat.mtimeNs}`);
    }
  }
  return lines.join('\n');
}

/** Returns the status of a file, or undefined if the file was removed in the meantime or is a dangling link. */
function statIfPresent(path: string): BigIntStats | undefined {
  try {
    return statSync(path, { bigint: true });
  } catch {
    return undefined;
  }
}
