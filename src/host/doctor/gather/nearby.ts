/** Reads the member directories near the data directory. They can hold this member's current data, or name its former peers. */
import { basename, dirname, join } from 'node:path';
import { identityIfVisible, isSameFile } from '../../../base/fs/open-file-holders.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../../format/datadir.ts';
import { memberDatabasePath } from '../../../datadir/paths.ts';
import { type MemberSummary, readMemberSummary } from '../../../datadir/summary.ts';
import { dataDirOf, type Host } from '../../host.ts';
import { listVisibleNames } from '../../root.ts';

/** The directories in which kubeadm and the packages of etcd put the data directory. */
const USUAL_PARENTS = ['/var/lib', '/var/lib/etcd'];

/** The start of the name under which `member replace` keeps the old data. */
export const KEPT_PREFIX = `${MEMBER_DIRECTORY}.old-`;
/** The end of the name of a copy until it is put in place. A second run replaces it. */
export const COPY_SUFFIX = '.etcdkit-new';

/** Returns a time for the name of a file, such as `20270104T041624`. */
export const compactTime = (timeMs: number): string =>
  new Date(timeMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '');

export interface NearbyMember {
  memberDir: string;
  data: MemberSummary;
  /** Whether a replacement or a restore has set it aside on purpose. */
  isGivenUp: boolean;
}

const childrenOf = (path: string): string[] => listVisibleNames(path).map((name) => join(path, name));

/** Returns the other member directories beside, above and in the data directory, and in the usual places. */
export function listNearbyMemberDirs(host: Host): string[] {
  const dataDir = dataDirOf(host);
  const parents = [dirname(dataDir), dataDir, ...USUAL_PARENTS.map((path) => host.root.resolve(path))];
  const dataDirs = [dirname(dataDir), ...parents.flatMap(childrenOf)];
  const candidates = [
    dataDir,
    ...childrenOf(dataDir),
    ...dataDirs.map((path) => join(path, MEMBER_DIRECTORY)),
  ];
  return [...new Set(candidates)].filter(
    (path) =>
      identityIfVisible(memberDatabasePath(path)) && !isSameFile(path, join(dataDir, MEMBER_DIRECTORY)),
  );
}

export function readNearbyMembers(host: Host): NearbyMember[] {
  return listNearbyMemberDirs(host).map((memberDir) => ({
    memberDir,
    data: readMemberSummary({ memberDir, walDir: join(memberDir, WAL_DIRECTORY) }),
    isGivenUp: basename(memberDir).startsWith(KEPT_PREFIX),
  }));
}

/** Returns whether a restore has written the directory, and no etcd has had a leader on it. */
export const isUnusedRestore = ({ wal, isBootstrapped }: MemberSummary): boolean =>
  wal === 'unused' && isBootstrapped === false;
