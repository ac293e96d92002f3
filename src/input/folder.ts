/** Reads one folder, local or in S3, and decides whether it holds the files of a member or backups. */
import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { listNames, pathExists, resolveLinks } from '../base/fs/directory.ts';
import { MemorySource, openFile, type Source } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { DATABASE_NAME, MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import { ENTRY_TYPE } from '../format/proto/raftpb.ts';
import { isV2Request } from '../format/proto/request.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { isMemberPart } from '../datadir/locate.ts';
import { findMemberDir } from '../datadir/paths.ts';
import { isV2Database, V2_DATABASE_SIZE_MAX } from '../datadir/v2-backup.ts';
import type { Context } from '../context.ts';
import { listSegments } from '../format/wal/reader.ts';
import { isLevelFile } from './file-type.ts';
import { childPath, type FolderEntry } from './folder-entry.ts';
import { type BackupLayout, layoutOfFolder, mayBeKubespray } from '../backups/layouts.ts';
import { isS3Url } from './s3/url.ts';

export interface Folder {
  path: string;
  /** Sorted by name. */
  entries: FolderEntry[];
  /** Whether it is a data directory, a part of one, or a LevelDB. */
  isMember: boolean;
  /** Set if it is a subfolder of a layout. */
  layout: BackupLayout | undefined;
}

const MEMBER_DATABASE = [MEMBER_DIRECTORY, SNAP_DIRECTORY, DATABASE_NAME].join('/');

/** Lists a directory or a prefix. A missing one is empty. Throws `io.` and `s3.` errors. */
export async function listFolder(path: string, context: Context): Promise<FolderEntry[]> {
  if (isS3Url(path)) return await (await import('./s3/read.ts')).listPrefix(path, context);
  return listNames(path).map((name) => readLocalEntry(join(path, name)));
}

/** Returns the entry for a local path. An unreadable one has no size; opening it reports the reason. */
export function readLocalEntry(path: string): FolderEntry {
  const name = basename(path);
  try {
    const stat = statSync(path);
    return {
      name,
      isDirectory: stat.isDirectory(),
      sizeBytes: stat.size,
      modifiedMs: Math.floor(stat.mtimeMs),
    };
  } catch {
    return { name, isDirectory: false };
  }
}

/** Returns the name that all paths of one folder share. */
export const identifyFolder = (path: string): string => (isS3Url(path) ? path : resolveLinks(path));

/** Returns whether an entry of the folder at `path` is a symbolic link. */
export const isLink = (path: string, { name }: FolderEntry): boolean =>
  identifyFolder(childPath(path, name)) !== childPath(identifyFolder(path), name);

/** Returns the reason for skipping a further path of the folder at `first`. */
export const describeSameFolder = (first: string): string => `the same folder as ${first}`;

/** Throws like {@link listFolder}. */
export async function readFolder(path: string, context: Context): Promise<Folder> {
  return await describeFolder(path, await listFolder(path, context), context);
}

/** Like {@link readFolder}, for entries that are already listed. */
export async function describeFolder(
  path: string,
  entries: FolderEntry[],
  context: Context,
): Promise<Folder> {
  const names = entries.map(({ name }) => name);
  const name = basename(resolve(path));
  const isKubespray = mayBeKubespray(names) && (await holdsV2Backup(path, context));
  const isMember = !isKubespray && looksLikeMember(path, entries);
  // A backup that was saved into a real data directory does not make it a folder of backups.
  const layout = isMember ? undefined : layoutOfFolder(name, names);
  return { path, entries, isMember, layout };
}

function looksLikeMember(path: string, entries: readonly FolderEntry[]): boolean {
  if (entries.some(({ name }) => isLevelFile(name) || parseSegmentName(name))) return true;
  if (!isS3Url(path)) return isMemberPart(path) || findMemberDir(path) !== undefined;
  const has = (wanted: string): boolean =>
    entries.some(({ name, isDirectory }) => isDirectory && name === wanted);
  return has(MEMBER_DIRECTORY) || (has(SNAP_DIRECTORY) && has(WAL_DIRECTORY));
}

/** A data directory can have lost its database, or have received that of a v2 backup, so the WAL counts too. */
async function holdsV2Backup(folder: string, context: Context): Promise<boolean> {
  const database = await readDatabaseKind(childPath(folder, MEMBER_DATABASE), context);
  const hasLayoutName = layoutOfFolder(basename(resolve(folder)), []) !== undefined;
  if (database === 'other' || (database === 'absent' && !hasLayoutName)) return false;
  const wal = await readWalKind(folder, context);
  return wal === 'v2' || (wal === 'unknown' && database === 'v2' && (hasLayoutName || isS3Url(folder)));
}

async function readDatabaseKind(path: string, context: Context): Promise<'v2' | 'other' | 'absent'> {
  const detectKind = (open: () => Source): 'v2' | 'other' => (isV2Database(open) ? 'v2' : 'other');
  if (!isS3Url(path)) return pathExists(path) ? detectKind(() => openFile(path)) : 'absent';
  const { readObject, statObject } = await import('./s3/read.ts');
  const object = await statObject(path, context);
  if (!object) return 'absent';
  const { sizeBytes = Infinity } = object;
  if (sizeBytes > V2_DATABASE_SIZE_MAX) return 'other';
  const chunks = await Array.fromAsync(readObject(path, context));
  return detectKind(() => new MemorySource(Buffer.concat(chunks)));
}

/** Returns `v3` if the WAL has a v3 request, and `unknown` if it is damaged before the first one, or is in S3. */
async function readWalKind(folder: string, context: Context): Promise<'v2' | 'v3' | 'unknown'> {
  const walDir = childPath(folder, `${MEMBER_DIRECTORY}/${WAL_DIRECTORY}`);
  if ((await listFolder(walDir, context)).length === 0) return 'v2';
  if (isS3Url(folder)) return 'unknown';
  const { readWal } = await import('../datadir/wal-reading.ts');
  const { segments } = listSegments(walDir);
  const { wal, isDamaged } = await readWal(segments, 'check', new Pacer({ signal: context.signal }));
  for (const { type, data } of wal.entries({ after: 0, upTo: Infinity }))
    if (type === ENTRY_TYPE.normal && data?.length && !isV2Request(data)) return 'v3';
  return isDamaged || segments.length === 0 ? 'unknown' : 'v2';
}
