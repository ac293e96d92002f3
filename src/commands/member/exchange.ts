/** Exchanges the data of a member by renames within its file system. The old data is kept. */
import { lstatSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDirectory, isThere, listNames } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { syncTree } from '../../base/fs/staging.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { COPY_SUFFIX } from '../../host/doctor/gather/nearby.ts';
import { type DataPlace, listMemberPaths } from '../../host/host.ts';
import type { Context } from '../../context.ts';
import { copyFile } from '../../store/new-file.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';

/** The folder in the data directory into which `member restore` writes. */
export const STAGING_NAME = `restore${COPY_SUFFIX}`;
/** The unit of `st_blocks`. */
const BLOCK_BYTES = 512;

/** Returns the directories of a member. A WAL is first, because a directory with a database looks complete. */
const listDirectories = ({ dataDir, walDir }: DataPlace): string[] => [
  ...(walDir === undefined ? [] : [walDir]),
  join(dataDir, MEMBER_DIRECTORY),
];

/** Copies a member directory beside the data, and syncs the copy. */
export async function copyBeside(
  memberDir: string,
  place: DataPlace,
  { disk, signal }: Pick<Context, 'disk' | 'signal'>,
): Promise<void> {
  const pacer = new Pacer({ signal });
  const separateWal = place.walDir === undefined ? undefined : join(memberDir, WAL_DIRECTORY);
  const copyTree = async (from: string, to: string): Promise<void> => {
    if (!isDirectory(from)) return await copyFile(disk, from, to, pacer);
    disk.makeDirectory(to, 0o700);
    for (const name of listNames(from))
      if (join(from, name) !== separateWal) await copyTree(join(from, name), join(to, name));
  };
  for (const path of listDirectories(place)) {
    removeTree(disk, path + COPY_SUFFIX);
    await copyTree(path === place.walDir ? separateWal! : memberDir, path + COPY_SUFFIX);
    syncTree(disk, path + COPY_SUFFIX);
  }
}

/** Like {@link copyBeside}, for a directory in the same file system that is not needed afterwards. */
export async function moveBeside(
  memberDir: string,
  { dataDir, walDir }: DataPlace,
  { disk, signal }: Pick<Context, 'disk' | 'signal'>,
): Promise<void> {
  if (walDir !== undefined) {
    const ownWal = join(memberDir, WAL_DIRECTORY);
    removeTree(disk, walDir + COPY_SUFFIX);
    disk.makeDirectory(walDir + COPY_SUFFIX, 0o700);
    for (const name of listNames(ownWal))
      await copyFile(disk, join(ownWal, name), join(walDir + COPY_SUFFIX, name), new Pacer({ signal }));
    syncTree(disk, walDir + COPY_SUFFIX);
    removeTree(disk, ownWal);
    disk.syncDirectory(memberDir);
  }
  const target = join(dataDir, MEMBER_DIRECTORY + COPY_SUFFIX);
  removeTree(disk, target);
  disk.rename(memberDir, target);
  disk.syncDirectory(dataDir);
}

/** Returns the bytes that {@link copyBeside} frees by replacing the copy of an interrupted run. */
export function sizeOfEarlierCopy({ dataDir }: DataPlace): number {
  const copies = [MEMBER_DIRECTORY + COPY_SUFFIX, STAGING_NAME].map((name) => join(dataDir, name));
  const paths = copies
    .filter(isDirectory)
    .flatMap((copy) =>
      readdirSync(copy, { recursive: true, encoding: 'utf8' }).map((name) => join(copy, name)),
    );
  return paths.reduce((sum, path) => sum + lstatSync(path).blocks * BLOCK_BYTES, 0);
}

/** Renames all files of the member to `NAME.old-TIME`, and returns these paths. etcd ignores such names. */
export function moveDataAside(place: DataPlace, time: string, disk: Disk): string[] {
  return listMemberPaths(place)
    .filter(isThere)
    .map((path) => {
      const kept = `${path}.old-${time}`;
      disk.rename(path, kept);
      disk.syncDirectory(dirname(path));
      return kept;
    });
}

/** Renames the result of {@link copyBeside} to the place of the data. */
export function putInPlace(place: DataPlace, disk: Disk): void {
  for (const path of listDirectories(place)) {
    disk.rename(path + COPY_SUFFIX, path);
    disk.syncDirectory(dirname(path));
  }
}
