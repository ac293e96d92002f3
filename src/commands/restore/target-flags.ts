/** Turns the flags of `restore` into its target. */
import { UsageError } from '../../errors.ts';
import type { RestoreTarget } from './target.ts';

type TargetFlags = Partial<
  Record<
    'allMembers' | 'name' | 'dataDir' | 'walDir' | 'initialAdvertisePeerUrls' | 'initialCluster',
    string | undefined
  >
>;

/** The peer URLs of one member default to its entries in `initialCluster`. Throws `usage` if the flags contradict each other. */
export function targetOf(flags: TargetFlags): RestoreTarget {
  const {
    allMembers,
    name,
    dataDir,
    walDir,
    initialAdvertisePeerUrls: peerUrls,
    initialCluster = '',
  } = flags;
  if (allMembers === undefined) {
    const start = `${name ?? 'default'}=`;
    const listed = initialCluster
      .split(',')
      .flatMap((entry) => (entry.startsWith(start) ? entry.slice(start.length) : []));
    return { name, dataDir, walDir, peerUrls: peerUrls ?? (listed.join(',') || undefined) };
  }
  const ofOneMember = {
    name,
    'data-dir': dataDir,
    'wal-dir': walDir,
    'initial-advertise-peer-urls': peerUrls,
  };
  const [flag] = Object.entries(ofOneMember).find(([, value]) => value !== undefined) ?? [];
  if (flag === undefined) return { allMembers };
  throw new UsageError(
    'usage',
    `--all-members cannot be combined with --${flag}: it restores every member to a directory of its own`,
  );
}
