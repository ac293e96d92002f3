/** Applies the rules on versions to the model of a cluster. */
import { type ClusterVersions, findMisfit, minorOf } from '../version-rules.ts';
import type { DoctorFacts, PeerFacts } from './facts.ts';
import { type ClusterModel, nameOfPeer } from './model.ts';

const asVersion = (minor: number | undefined): string | undefined => (minor ? `3.${minor}` : undefined);

/** Returns the release that a member runs. Earlier facts have only its minor version. */
export const releaseOf = ({ release, status }: Pick<PeerFacts, 'release' | 'status'>): string | undefined =>
  release ?? asVersion(status?.minor);

/** Returns the release that the next start of this member runs. */
export const installedReleaseOf = ({ settings }: DoctorFacts): string | undefined =>
  settings.release ?? asVersion(settings.minor);

/** The files of a cluster that is stopped say nothing about the versions with which its members will start. */
function versionsOf({ facts, peers, data }: ClusterModel): ClusterVersions {
  const isOwnLive = facts.isRunning && data === 'own';
  return {
    clusterVersion: lowestClusterVersion(isOwnLive ? [facts, ...peers] : peers),
    members: [
      { name: facts.settings.name, release: isOwnLive ? releaseOf(facts) : undefined },
      ...peers.map((peer) => ({ name: nameOfPeer(peer), release: releaseOf(peer) })),
    ],
  };
}

/** Returns the lowest cluster version that a member reports, because they learn of a new one at different times. */
export function lowestClusterVersion(
  answers: ReadonlyArray<Pick<PeerFacts, 'clusterVersion'>>,
): string | undefined {
  const versions = answers.flatMap(({ clusterVersion }) => clusterVersion ?? []);
  return versions.filter((one) => minorOf(one) > 0).sort((a, b) => minorOf(a) - minorOf(b))[0];
}

/** Returns whether the installed etcd is two or more versions newer than a running peer. */
export function wouldSkipVersion(model: ClusterModel): boolean {
  const members = versionsOf(model).members.slice(1);
  return (
    findMisfit(installedReleaseOf(model.facts) ?? '', { clusterVersion: undefined, members })?.kind ===
    'skips'
  );
}

/** Returns the evidence of each running or installed release that does not fit its cluster. */
export const proveMisfits =
  (...kinds: Array<'skips' | 'patch'>) =>
  (model: ClusterModel): string[] => {
    if (model.members.length <= 1) return [];
    const cluster = versionsOf(model);
    const installed = installedReleaseOf(model.facts);
    const isRunningIt = minorOf(installed ?? '') === minorOf(cluster.members[0]!.release ?? '');
    const subjects = [
      ...cluster.members.map(({ name, release }) => ({ release, fact: `${name} runs etcd ${release}` })),
      ...(isRunningIt ? [] : [{ release: installed, fact: `this host has etcd ${installed} installed` }]),
    ];
    const misfits = subjects.flatMap(({ release, fact }) => {
      const misfit = findMisfit(release ?? '', cluster);
      return misfit && kinds.some((kind) => kind === misfit.kind) ? { ...misfit, fact } : [];
    });
    return [...new Set([...misfits.map(({ fact }) => fact), ...misfits.map(({ message }) => message)])];
  };

export function proveOtherProgram({ facts }: ClusterModel): string[] | false {
  const [running, installed] = [releaseOf(facts), installedReleaseOf(facts)];
  if (running === undefined || installed === undefined) return false;
  return (
    minorOf(running) !== minorOf(installed) && [
      `the process is etcd ${running}, and ${facts.host.source} starts etcd ${installed}`,
    ]
  );
}

export function proveDowngrade({ facts, peers }: ClusterModel): string[] | false {
  const { downgradeTo } = facts.store;
  if (downgradeTo !== undefined) return [`its target is ${downgradeTo}`];
  const reporting = peers.find(({ status }) => status?.isDowngrading);
  return reporting !== undefined && [`${nameOfPeer(reporting)} reports it`];
}
