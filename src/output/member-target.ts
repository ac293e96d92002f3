/** The target directories of a restore, and the checks that they are empty, writable and have enough space. */
import { accessSync, constants, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { entryAt, isWithin, nearestExisting } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { freeSpace } from '../base/fs/staging.ts';
import { isTemporaryName } from '../base/fs/temporary-name.ts';
import { RefusedError, ToolError, UsageError } from '../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import { SEGMENT_SIZE } from '../format/wal/layout.ts';
import { DEFAULT_NAME } from '../datadir/cluster-plan.ts';

/** Final directories of one member. */
export interface MemberTarget {
  dataDir: string;
  /** WAL directory, or undefined if the WAL is inside the data directory. */
  walDir: string | undefined;
}

/** The members to restore and their directories. */
export type RestoreTarget =
  | {
      /** Member name. Defaults to `default`. */
      name?: string | undefined;
      /** Defaults to `<name>.etcd`. */
      dataDir?: string | undefined;
      /** Defaults to `member/wal` in the data directory. */
      walDir?: string | undefined;
      /** This member's peer URLs, separated by commas. */
      peerUrls?: string | undefined;
    }
  /** Every member, each in `<directory>/<name>.etcd`. */
  | { allMembers: string };

/** Returns the directories of one member. For `allMembers`, the default name stands in for the real ones. */
export function pickFirstTarget(target: RestoreTarget): MemberTarget {
  if ('allMembers' in target) return { dataDir: join(target.allMembers, DEFAULT_NAME), walDir: undefined };
  return { dataDir: target.dataDir || `${target.name ?? DEFAULT_NAME}.etcd`, walDir: target.walDir };
}

export function locateSnapDir({ dataDir }: MemberTarget): string {
  return join(dataDir, MEMBER_DIRECTORY, SNAP_DIRECTORY);
}

export function locateWalDir({ dataDir, walDir }: MemberTarget): string {
  return walDir ?? join(dataDir, MEMBER_DIRECTORY, WAL_DIRECTORY);
}

/** Throws `restore.target-exists` unless the data directory and the WAL directory are absent or empty. */
export function assertFree(target: MemberTarget): void {
  const { dataDir, walDir } = target;
  if (!isEmpty(dataDir)) {
    throw new RefusedError(
      'restore.target-exists',
      `data-dir ${JSON.stringify(dataDir)} not empty or could not be read`,
      {
        where: { file: dataDir },
        hint: 'move the old directory away and keep it until the new member runs',
      },
    );
  }
  if (walDir === undefined) return;
  const wal = resolve(walDir);
  if (resolve(dataDir) === wal || isWithin(resolve(dataDir), wal)) {
    throw new UsageError('usage.arguments', `wal-dir ${JSON.stringify(walDir)} cannot hold the data-dir`);
  }
  if (!isEmpty(walDir)) {
    throw new RefusedError('restore.target-exists', `wal-dir ${JSON.stringify(walDir)} exists`, {
      where: { file: walDir },
      hint: 'move the old WAL away, or use an empty directory',
    });
  }
}

/** The files that killed runs have left do not count. An unreadable directory is not empty. */
function isEmpty(directory: string): boolean {
  if (!entryAt(directory)) return true;
  try {
    return readdirSync(directory).every((name) => name === 'lost+found' || isTemporaryName(name));
  } catch {
    return false;
  }
}

/** Needed and available space on one file system. */
export interface SpaceNeed {
  /** An existing directory on the file system. */
  path: string;
  /** Space for the databases and the first WAL segments. */
  neededBytes: number;
  /** Space that is available. */
  freeBytes: number;
}

/** Returns the space that the members need on each file system, including the WAL segment that etcd fills at start. */
export function spaceNeeds(
  members: ReadonlyArray<{ target: MemberTarget }>,
  databaseBytes: number,
): SpaceNeed[] {
  const needs = new Map<number, SpaceNeed>();
  const add = (path: string, bytes: number): void => {
    const at = nearestExisting(path);
    const { dev } = statSync(at);
    const need = needs.getOrInsertComputed(dev, () => ({
      path: at,
      neededBytes: 0,
      freeBytes: freeSpace(at),
    }));
    need.neededBytes += bytes;
  };
  for (const { target } of members) {
    add(target.dataDir, databaseBytes);
    add(locateWalDir(target), SEGMENT_SIZE);
  }
  return [...needs.values()];
}

export const isShort = ({ neededBytes, freeBytes }: SpaceNeed): boolean => neededBytes > freeBytes;

/** Throws `restore.space` if a file system has too little free space. */
export function assertSpace(needs: readonly SpaceNeed[]): void {
  const short = needs.find(isShort);
  if (!short) return;
  const message = `${short.neededBytes} bytes are needed in ${short.path}, but only ${short.freeBytes} are free`;
  throw new ToolError('restore.space', message, {
    where: { file: short.path },
    hint: 'free space, or restore to another disk',
  });
}

/** Throws if this user cannot create `path`. */
export function assertWritable(path: string): void {
  const at = nearestExisting(path);
  try {
    accessSync(at, constants.W_OK | constants.X_OK);
  } catch (error) {
    throw ioError(error, { operation: 'mkdir', path: at });
  }
}
