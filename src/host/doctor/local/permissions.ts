/** Checks the owners and the modes of etcd's files against its user. Files that this process cannot see are skipped. */
import { lstatSync, type Stats, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDirectory, isReadDenied, listNames } from '../../../base/fs/directory.ts';
import { identityIfVisible } from '../../../base/fs/open-file-holders.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY } from '../../../format/datadir.ts';
import {
  hasSettingsOfRoot,
  isGranted,
  listParents,
  type FilePermission,
  statIfVisible,
} from '../../access.ts';
import { dataDirOf, type Host, hostWalDirOf, runsInContainer } from '../../host.ts';
import { type Account, linkAt, type UntrustedLink } from '../../root.ts';
import type { LocalFix } from '../facts.ts';
import type { Observation } from '../gather/observation.ts';
import type { LocalCheck } from './check.ts';

const LINES_MAX = 4;
const VERBS: Record<FilePermission, string> = { r: 'read', w: 'write', x: 'enter' };

interface Denial {
  path: string;
  /** `parent` is a directory on the way to the data or to a file of the settings. */
  part: 'data' | 'file' | 'parent';
  permission: FilePermission;
  stat: Stats;
}

export const canEtcdWrite = ({ account }: Host, path: string): boolean =>
  !account?.uid || isGranted(path, account, 'w');

function filesIn(directory: string, pattern: RegExp): string[] {
  const isListable = identityIfVisible(directory) && isDirectory(directory) && !isReadDenied(directory);
  const names = isListable ? listNames(directory) : [];
  return names.filter((name) => pattern.test(name)).map((name) => join(directory, name));
}

function listDenials({ host, pairs }: Observation, account: Account): Denial[] {
  const { settings, stateDirectory, credentialFiles = [] } = host;
  const [dataDir, walDir] = [dataDirOf(host), hostWalDirOf(host)];
  const snapDir = join(dataDir, MEMBER_DIRECTORY, SNAP_DIRECTORY);
  const directories = [dataDir, dirname(snapDir), snapDir, walDir];
  const files = pairs
    .filter(({ role }) => role !== 'API server' && role !== 'operator')
    .flatMap(({ path, keyPath, authorities }) => [path, keyPath, authorities?.path])
    .concat(settings.file)
    .flatMap((path) => (path === undefined || credentialFiles.includes(path) ? [] : path));
  const parents = [dataDir, walDir, ...files].flatMap((path) => listParents(host, path));
  const needs: Array<readonly [Denial['part'], FilePermission[], string[]]> = [
    ['parent', ['x'], parents.filter((path) => !directories.includes(path))],
    // A new volume belongs to root, and etcd must create its directory there.
    ['parent', ['w'], runsInContainer(host) && !statIfVisible(dataDir) ? [dirname(dataDir)] : []],
    ['data', ['r', 'w', 'x'], directories],
    [
      'data',
      ['r', 'w'],
      [...filesIn(snapDir, /^db$/), ...filesIn(walDir, /\.wal$/).slice(-1), ...filesIn(walDir, /\.tmp$/)],
    ],
    ['data', ['r'], [...filesIn(snapDir, /\.snap$/).slice(-1), ...filesIn(walDir, /\.wal$/)]],
    ['file', ['r'], files],
  ];
  // systemd gives a state directory to the user at the next start, unless the top already is that user's.
  const isHandedOver = (path: string): boolean =>
    stateDirectory !== undefined &&
    `${path}/`.startsWith(`${stateDirectory}/`) &&
    statIfVisible(stateDirectory)?.uid !== account.uid;
  return needs.flatMap(([part, permissions, paths]) =>
    [...new Set(paths)].flatMap((path) => {
      const permission = !isHandedOver(path) && permissions.find((one) => !isGranted(path, account, one));
      return permission ? { path, part, permission, stat: statSync(path) } : [];
    }),
  );
}

/** Returns the first link on the way to `path` that root does not own, also behind links of root. */
function findUntrustedLink(path: string, seen = new Set<string>()): UntrustedLink | undefined {
  if (seen.has(path)) return undefined;
  seen.add(path);
  const above = findUntrustedLink(dirname(path), seen);
  const target = linkAt(path);
  if (above || target === undefined) return above;
  const { uid } = lstatSync(path);
  if (uid !== 0) return { path, target, uid };
  // Normalizing would hide a link before `..`, and a final slash would follow one.
  const next = target.startsWith('/') ? target : `${dirname(path)}/${target}`;
  return findUntrustedLink(next.replace(/(?<=.)\/+$/, ''), seen);
}

/** Returns the paths to hand over, unless another user could have chosen them, or another group would lose a file. */
function fixOf(host: Host, denials: readonly Denial[], { uid, gids }: Account): LocalFix | undefined {
  const isSimple = ({ part, stat }: Denial): boolean =>
    part === 'data' || (part === 'file' && stat.uid === 0 && (stat.gid === 0 || (stat.mode & 0o070) === 0));
  if (!hasSettingsOfRoot(host) || !denials.every(isSimple)) return undefined;
  const pathsOf = (wanted: Denial['part']): string[] =>
    denials.flatMap(({ part, path }) => (part === wanted ? path : []));
  // The data directory can also hold the files of other programs.
  const dataDir = dataDirOf(host);
  const memberDir = join(dataDir, MEMBER_DIRECTORY);
  // The final slash follows a link to a tree. chown -H would also change the targets of the links inside it.
  const trees = [memberDir, join(memberDir, SNAP_DIRECTORY), hostWalDirOf(host)]
    .filter((tree) => tree === memberDir || linkAt(tree) || !tree.startsWith(`${memberDir}/`))
    .map((tree) => `${tree}/`)
    .filter((tree) => pathsOf('data').some((path) => `${path}/`.startsWith(tree)));
  const directories = pathsOf('data').filter((path) => path === dataDir);
  return { kind: 'chown', uid, gid: gids[0]!, trees, directories, files: pathsOf('file') };
}

export const checkPermissions: LocalCheck = (seen) => {
  const { account, view } = seen.host;
  if (!account?.uid) return undefined;
  const denials = listDenials(seen, account);
  const proof = denials.slice(0, LINES_MAX).map(({ path, permission, stat }) => {
    const owner = `${stat.uid}:${stat.gid} with mode ${(stat.mode & 0o777).toString(8)}`;
    return `user ${account.uid} cannot ${VERBS[permission]} ${path}, which belongs to ${owner}`;
  });
  const link = denials.flatMap(
    ({ path }) => findUntrustedLink(path) ?? view.root.untrustedLinkTo(path) ?? [],
  )[0];
  if (link)
    return {
      proof: [...proof, `${link.path} is a link to ${link.target}, which user ${link.uid} may have chosen`],
    };
  return { proof, fix: fixOf(seen.host, denials, account) };
};
