/**
 * Decides what users other than root may do to etcd's files. A path in a file that another user can change is that
 * user's choice, so root changes it only if that user could.
 */
import { spawnSync } from 'node:child_process';
import { type Stats, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { entryAt, nearestExisting } from '../base/fs/directory.ts';
import { identityIfVisible } from '../base/fs/open-file-holders.ts';
import { listSharedEntries, passesProc, type SharedEntry } from '../base/fs/resolution.ts';
import { dataPlaceOf, type Host, listMemberPaths } from './host.ts';
import type { Account } from './root.ts';

const PERMISSION_BITS = { r: 4, w: 2, x: 1 };
const [WRITABLE_BY_GROUP, WRITABLE_BY_ALL, STICKY] = [0o020, 0o002, 0o1000];
/** The id of an account without files or rights, which stands for any user. */
const ANY_USER = 65534;

export type FilePermission = keyof typeof PERMISSION_BITS;

/** A user who can change a file with settings of etcd. */
interface Author {
  account: Account;
  /** A clause that names the user and the file. */
  description: string;
}

export const statIfVisible = (path: string): Stats | undefined => identityIfVisible(path) && statSync(path);

/** Returns whether the mode or the ACL of a file gives the permission. A file that this process cannot see gives all. */
export function isGranted(path: string, account: Account, permission: FilePermission): boolean {
  const stat = statIfVisible(path);
  if (!stat) return true;
  const shift = stat.uid === account.uid ? 6 : account.gids.includes(stat.gid) ? 3 : 0;
  if ((stat.mode >> shift) & PERMISSION_BITS[permission]) return true;
  if (process.getuid?.() !== 0) return false;
  // Node cannot read an ACL, so root asks the kernel as that user.
  const user = { cwd: dirname(path), uid: account.uid, gid: account.gids[0] };
  return spawnSync('/usr/bin/test', [`-${permission}`, `./${basename(path)}`], user).status === 0;
}

/** Returns the directories that etcd must enter to reach a path. A volume is mounted by root, so it has none. */
export function listParents(host: Host, path: string): string[] {
  const { view, kind } = host;
  const isTop = dirname(path) === view.root.path || path === dirname(path);
  if (isTop || view.mounts.length > 0 || kind === 'rke2') return [];
  return [...listParents(host, dirname(path)), dirname(path)];
}

/** Returns the users who can change a file through one entry. A group of etcd's user counts as that user. */
function listAuthorsThrough({ account: etcd }: Host, file: string, { name, stat }: SharedEntry): Author[] {
  const { uid, gid, mode } = stat;
  const owner = uid === etcd?.uid ? etcd : { uid, gids: [ANY_USER] };
  const groupMember = etcd?.uid && etcd.gids.includes(gid) ? etcd : { uid: ANY_USER, gids: [gid] };
  const candidates: Array<[canChange: number, who: string, account: Account]> = [
    [mode & WRITABLE_BY_ALL, 'every user', { uid: ANY_USER, gids: [ANY_USER] }],
    [mode & WRITABLE_BY_GROUP, `group ${gid}`, groupMember],
    [uid, `user ${uid}`, owner],
  ];
  const way = name === file ? '' : ` through ${name}`;
  return candidates
    .filter(([canChange]) => canChange !== 0)
    .map(([, who, account]) => ({ account, description: `${who} can change ${file}${way}` }));
}

/** Returns the other users who can change any of the files. Only root has privileges that they could gain. */
function listAuthors(host: Host, files: ReadonlyArray<string | undefined>): Author[] {
  if (process.getuid?.() !== 0) return [];
  return files
    .filter((file) => file !== undefined)
    .flatMap((file) => listSharedEntries(file).flatMap((entry) => listAuthorsThrough(host, file, entry)));
}

const listServiceFiles = ({ service }: Host): string[] => service?.files.map(({ path }) => path) ?? [];

/** Returns whether a user could create or rename a path, wherever it leads later. */
function canChangeName(host: Host, account: Account, path: string): boolean {
  if (passesProc(path)) return false;
  const directory = nearestExisting(dirname(path));
  const { uid, mode } = statSync(directory);
  const isOfOtherUser = (entryAt(path)?.uid ?? account.uid) !== account.uid;
  if (mode & STICKY && uid !== account.uid && isOfOtherUser) return false;
  const canReach = [...listParents(host, directory), directory].every((one) => isGranted(one, account, 'x'));
  return canReach && isGranted(directory, account, 'w');
}

/**
 * Returns a clause that names a user, a file with settings that this user can change, and a path of those settings that
 * only root could create, rename, edit or hand over. Returns undefined if there is no such path.
 */
export function findUntrustedPath(host: Host): string | undefined {
  const { file } = host.settings;
  const place = dataPlaceOf(host);
  for (const { account, description } of listAuthors(host, [...listServiceFiles(host), file])) {
    const path = listMemberPaths(place).find((one) => !canChangeName(host, account, one));
    if (path !== undefined) return `${description}, but could not create or rename ${path}`;
    if (host.account?.uid && host.account.uid !== account.uid)
      return `${description}, but could not give ${place.dataDir} to the user of etcd`;
  }
  // The other files name the configuration file, which a replacement edits.
  const author = listAuthors(host, listServiceFiles(host)).find(
    ({ account }) => file !== undefined && (passesProc(file) || !isGranted(file, account, 'w')),
  );
  return author && `${author.description}, but could not edit ${file}`;
}

/** Returns whether no user but root can change the settings of etcd. */
export const hasSettingsOfRoot = (host: Host): boolean =>
  [...listServiceFiles(host), host.settings.file].every(
    (file) => file === undefined || listSharedEntries(file).length === 0,
  );
