/** Discounts what a learner reports about its leader. */
import { absenteesOf, knownMembersOf, ledVotersOf, ownClusterOf, ownIdOf } from './cluster.ts';
import type { HostFacts } from './facts.ts';
import type { OwnAnswers } from './own-member.ts';
import type { Peer } from './peers.ts';

/**
 * Drops the leader that only a learner reports. A learner never campaigns, so it keeps its last leader after that has
 * died. A voter with a leader, or a read through the quorum, must confirm it.
 */
export function withoutStaleLeaders(facts: HostFacts): HostFacts {
  const { own, peers } = facts;
  const ownCluster = ownClusterOf(facts);
  const isLearner = (ownCluster?.members ?? knownMembersOf(facts)).some(
    ({ id, isLearner }) => isLearner && id === ownIdOf(facts),
  );
  // A wiped voter that has founded a cluster with the same id answers the reads of a learner too.
  const hasRead = own.health?.isHealthy && !absenteesOf(facts).some(({ hasAnswered }) => hasAnswered);
  const hasLedVoter = ownCluster !== undefined && ledVotersOf(ownCluster).length > 0;
  const isOwnConfirmed = hasLedVoter || (isLearner ? hasRead : own.metrics?.hasLeader);
  const health = own.health?.isHealthy
    ? { ...own.health, isHealthy: false, reason: 'no voter of its cluster has a leader' }
    : own.health;
  const isConfirmed = ({ clusterId }: Peer): boolean =>
    (isOwnConfirmed && clusterId === ownCluster?.id) ||
    peers.some((one) => one.clusterId === clusterId && !one.member?.isLearner && one.metrics?.hasLeader);
  const withoutLeader = <T extends OwnAnswers | Peer>(one: T): T =>
    one.metrics ? { ...one, metrics: { ...one.metrics, hasLeader: false } } : one;
  return {
    ...facts,
    own: isLearner && !isOwnConfirmed ? { ...withoutLeader(own), health } : own,
    peers: peers.map((one) => (one.member?.isLearner && !isConfirmed(one) ? withoutLeader(one) : one)),
  };
}
