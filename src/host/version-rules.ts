/**
 * The order of versions in a cluster, for `upgrade check` and `doctor`. A rolling upgrade runs two versions side by side,
 * which etcd supports only for adjacent minor versions. The rules were tested on clusters of three members.
 */
import { joinWithAnd } from '../base/text/humanize.ts';
import {
  isEarlierPatch,
  isProvisional,
  knownVersion,
  parseVersion,
  type Version,
} from '../store/versions.ts';

interface UpgradeRules {
  /** Minimum patch release that etcd's upgrade guide asks for. It prevents only faults that the files of a member show. */
  patchBefore: string | undefined;
  /** Failure of a cluster that skips a version, by the version that it comes from. */
  clashes: Partial<Record<Version, string>>;
}

const publishClash = (to: Version): string =>
  `3.4 members crash when the first ${to} member publishes its name (panic: not implemented)`;

/** Rules for an upgrade to each version. */
export const UPGRADE_RULES: Record<Version, UpgradeRules> = {
  '3.4': { patchBefore: undefined, clashes: {} },
  '3.5': { patchBefore: undefined, clashes: {} },
  '3.6': { patchBefore: '3.5.32', clashes: { '3.4': publishClash('3.6') } },
  '3.7': {
    patchBefore: '3.6.11',
    clashes: {
      '3.4': publishClash('3.7'),
      '3.5': 'a 3.7 member ignores what a 3.5 member publishes, and before 3.7.4 crashes on it',
    },
  },
};

export interface ClusterVersions {
  /** The version on which the members have agreed, such as `3.6.0`. An enabled downgrade lowers it to its target. */
  clusterVersion: string | undefined;
  /** The release that each member runs, such as `3.6.5`. A minor version stands for any of its releases. */
  members: ReadonlyArray<{ name: string; release: string | undefined }>;
}

/** The reason why a release must not run in a cluster. The kind `patch` is only a warning. */
export interface Misfit {
  kind: 'skips' | 'patch' | 'older';
  message: string;
  /** The version that all members must reach first. For `older`, the target of the first downgrade. */
  next: string;
}

export const minorOf = (release: string): number => parseVersion(release)?.minor ?? NaN;

const hasPatch = (release: string): boolean => release.split('.').length > 2;

/** Returns the minor version of the cluster, unless its members have not agreed on one. */
export function agreedMinorOf({ clusterVersion = '' }: ClusterVersions): number | undefined {
  const version = parseVersion(clusterVersion);
  return isProvisional(version) ? undefined : version?.minor;
}

/** Returns why a member must not run `release` in this cluster, if there is a reason. */
export function findMisfit(release: string, cluster: ClusterVersions): Misfit | undefined {
  const minor = minorOf(release);
  const agreed = agreedMinorOf(cluster);
  const running = cluster.members.filter((one): one is { name: string; release: string } => !!one.release);
  if (agreed !== undefined && minor < agreed)
    return { kind: 'older', message: `the cluster version is already 3.${agreed}`, next: `3.${agreed - 1}` };
  const oldest = Math.min(agreed ?? Infinity, ...running.map((one) => minorOf(one.release)));
  const behind = running.filter((one) => minorOf(one.release) === oldest);
  const known = knownVersion(release);
  const { patchBefore, clashes } = known ? UPGRADE_RULES[known] : UPGRADE_RULES['3.4'];
  if (minor > oldest + 1) {
    const fact = behind.length > 0 ? describeRunning(behind) : `the cluster version is 3.${oldest}`;
    const clash = cluster.members.length > 1 ? clashes[`3.${oldest}` as Version] : undefined;
    const message = `${fact}, and etcd must move one minor version at a time${clash ? `; ${clash}` : ''}`;
    return { kind: 'skips', message, next: `3.${oldest + 1}` };
  }
  const unpatched = behind.filter(
    (one) =>
      minor > oldest && patchBefore && hasPatch(one.release) && isEarlierPatch(one.release, patchBefore),
  );
  if (unpatched.length === 0) return undefined;
  const message = `${describeRunning(unpatched)}, but etcd recommends ${patchBefore} or later before an upgrade to ${known}`;
  return { kind: 'patch', message, next: patchBefore! };
}

/** Returns why a member must not start `version` beside these others, if one of them has already skipped the next. */
export function findMisfitAhead(version: Version, others: ClusterVersions['members']): Misfit | undefined {
  const next = minorOf(version) + 1;
  const ahead = others.flatMap(({ name, release = '' }) =>
    minorOf(release) > next ? { name, release } : [],
  );
  if (ahead.length === 0) return undefined;
  const message = `${describeRunning(ahead)}, which can fail when a member of ${version} starts`;
  return { kind: 'skips', message, next: `3.${next}` };
}

/** Returns a clause such as `h1 and h2 run etcd 3.4.23`. */
function describeRunning(members: ReadonlyArray<{ name: string; release: string }>): string {
  const names = joinWithAnd(members.map(({ name }) => name).sort());
  const releases = joinWithAnd([...new Set(members.map(({ release }) => release))]);
  return `${names} ${members.length > 1 ? 'run' : 'runs'} etcd ${releases}`;
}
