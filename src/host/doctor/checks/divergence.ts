/** Checks that the members have the same data, by their hashes and their revisions. */
import { joinWithAnd } from '../../../bytes/text/humanize.ts';
import { sh } from '../../../bytes/text/shell.ts';
import { formatId } from '../../../format/ids.ts';
import { ALARM_TYPE } from '../../../format/proto/rpcpb.ts';
import {
  clusterToJoin,
  evidenceOfBeingAhead,
  evidenceOfLaterWrites,
  evidenceOfLostRevisions,
  hasAlarm,
  isHashUnsafe,
  isLeaderConfirmed,
  knownMembersOf,
  nameOfMember,
  namesWithoutClientPort,
  ownClusterOf,
  ownIdOf,
  quorumOf,
} from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import {
  conditionalStep,
  ctlCommand,
  doctorCommand,
  remainingStep,
  type RemedyStep,
  restartSteps,
  step,
  stopSteps,
  underCondition,
  voterCommand,
} from '../remedies.ts';
import { replaceSteps } from '../replacement.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';

function revisionGapFault({ ahead, behind }: NonNullable<HostFacts['revisionGap']>): CheckResult {
  return {
    summary: 'the members have different data',
    proof: [
      `${ahead.name} is at revision ${ahead.revision}`,
      ...behind.map(
        ({ name, revision }) => `${name} has applied all committed entries, and is only at ${revision}`,
      ),
    ],
    steps: [
      step(`Keep the files of ${ahead.name}. It may have writes that another member lacks.`),
      step(
        'Decide which data is right. If most members have it, replace the others as in docs/recovery/corrupt-member.md. Otherwise save a backup of each, and follow docs/recovery/quorum-lost.md with a member that has it. That loses the writes that only the others have.',
      ),
    ],
    avoid: 'Do not let clients write meanwhile: each member answers with its own data.',
  };
}

const UNPROVEN_DAMAGE = 'no damage of its files is proven, so the others may have been wiped or restored';

/** Compares a member that does not serve with a leader. Followers may not yet have missed this member as their leader. */
function otherHistoryFault(facts: HostFacts): CheckResult {
  const cluster = ownClusterOf(facts);
  const hasLeader = cluster?.peers.some(({ metrics, stall }) => metrics?.isLeader && !stall);
  if (!cluster || !hasLeader || facts.own.health?.isHealthy) return undefined;
  // The revision of a running member can be later than the answers of the others.
  const ofRevisions = facts.isRunning
    ? undefined
    : (evidenceOfLaterWrites(facts, cluster) ?? evidenceOfLostRevisions(facts, cluster));
  const evidence = ofRevisions ?? evidenceOfBeingAhead(facts, cluster);
  if (evidence === undefined) return undefined;
  return {
    summary: 'this member has another history than its cluster',
    proof: [`the others have the same cluster id and a leader, but ${evidence}`],
    steps: facts.isRunning
      ? [...stopSteps(facts), remainingStep(facts)]
      : replaceSteps(facts, cluster, UNPROVEN_DAMAGE),
    avoid: 'Do not start or wipe this member before you have decided which data is right.',
  };
}

/** A member that is empty or far behind has no hash to compare, and gets the database of the leader at its start. */
function disputedLeaderFault(facts: HostFacts): CheckResult {
  const [cluster, hashes] = [ownClusterOf(facts) ?? clusterToJoin(facts), facts.hashesOfOthers];
  if (!cluster || !hashes) return undefined;
  const isConfirmed = isLeaderConfirmed(hashes, cluster);
  if (isConfirmed) return undefined;
  if (isConfirmed === undefined) return notChecked('the hashes of the other members were not compared');
  return {
    summary: 'the other members have different data',
    proof: cluster.members.flatMap((one) => {
      const found = hashes.get(one.id);
      return found ? `${nameOfMember(one)} has hash ${found.hash} at revision ${found.hashRevision}` : [];
    }),
    steps: [step('Find the right data first, as in docs/recovery/corrupt-member.md.')],
    avoid: 'Do not start this member before that: the leader can replace its data.',
  };
}

/** Returns the steps for a member with the data of the majority. The others can be replaced only while it runs. */
function majoritySteps(facts: HostFacts, suspects: string, differs: boolean): RemedyStep[] {
  const finding =
    'The data of this member is that of the majority, which is right unless those members were wiped or restored.';
  const next = `Run etcdkit doctor on the host of ${suspects}.`;
  if (facts.isRunning || !differs) return [step(`${finding} ${next}`)];
  const condition = `${finding} Go on only after you have stopped etcd on ${suspects}, which could otherwise overwrite it. The cluster may have no quorum until this member runs.`;
  return [...underCondition(condition, restartSteps(facts)), step(next)];
}

/** Returns the steps for a member that the majority contradicts. As a leader, it can stall the others, which prevents its replacement. */
function minoritySteps(facts: HostFacts): RemedyStep[] {
  const cluster = ownClusterOf(facts);
  if (
    facts.own.metrics?.isLeader &&
    !facts.own.health?.isHealthy &&
    cluster?.peers.some(({ stall }) => stall === 'read')
  )
    return [
      step('This member leads, and the cluster does not serve. The majority may serve without it.'),
      ...stopSteps(facts),
      remainingStep(facts),
    ];
  return replaceSteps(facts, cluster, facts.isProvenCorrupt ? undefined : UNPROVEN_DAMAGE);
}

/** Returns the step for hashes without a majority. A voter that has sent none could still complete one. */
function noMajorityStep(facts: HostFacts, unheard: readonly bigint[]): RemedyStep {
  const lacking = (ownClusterOf(facts)?.peers ?? []).flatMap(({ member }) =>
    !member!.isLearner && unheard.includes(member!.id) ? nameOfMember(member!) : [],
  );
  if (lacking.length > 0)
    return step(
      `There is no comparable hash of ${joinWithAnd(lacking)}, so the majority is unknown. Check again with more time. If that does not help, use ${ctlCommand(facts)} endpoint hashkv --cluster`,
      sh`${doctorCommand(facts)} --timeout 60s`,
    );
  return step(
    'No majority shows the right data. Run etcdkit doctor on any other member that is down. If most exit at their initial hash check, stop the one that runs first. Otherwise choose a member with etcdkit compare. Follow docs/recovery/quorum-lost.md with its directory alone. That loses the writes that only the others have.',
  );
}

/** etcd also compares the hashes of past compactions. A member keeps those in memory (server/storage/mvcc/hash.go). */
function disarmSteps(facts: HostFacts, blamed: string): RemedyStep[] {
  return [
    conditionalStep(
      'The hashes agree now. If the member that differed was replaced, or a compaction has removed the difference, clear the alarm',
      sh`${voterCommand(facts)} alarm disarm`,
    ),
    step(
      `If the alarm returns while the hashes agree, a member still has the hash of that compaction. Restart ${blamed || 'the members one at a time'}, and clear it again.`,
    ),
  ];
}

export const checkDivergence: HostCheck = (facts) => {
  const [members, ownId, isAlarmed] = [knownMembersOf(facts), ownIdOf(facts), hasAlarm(facts, 'corrupt')];
  const all = [...(facts.hashes ?? [])];
  // Only hashes with the same compaction are comparable.
  const hashes = all.every(([, { compactRevision }]) => compactRevision === all[0]![1].compactRevision)
    ? all
    : [];
  const ofVoters = hashes.filter(([id]) => !members.some((one) => one.id === id && one.isLearner));
  const sharers = (hash: number): number => ofVoters.filter(([, one]) => one.hash === hash).length;
  const differs = hashes.some(([, { hash }]) => hash !== hashes[0]![1].hash);
  const cluster = ownClusterOf(facts);
  const ofHistory = otherHistoryFault(facts);
  if (ofHistory) return ofHistory;
  if (!differs && !isAlarmed && facts.revisionGap) return revisionGapFault(facts.revisionGap);
  if (!differs && !isAlarmed) {
    const isCompared = (id: bigint | undefined): boolean => hashes.some(([one]) => one === id);
    if (!facts.isRunning) return disputedLeaderFault(facts);
    if (members.length === 1) return undefined;
    if (isHashUnsafe(facts)) return notChecked('a hash could stall a member that the quorum needs');
    const lacking = members.filter(
      ({ id }) => !isCompared(id) && (id === ownId || cluster?.peers.some(({ member }) => member!.id === id)),
    );
    if (hashes.length === 0) return notChecked('the hashes of the members were not compared');
    if (lacking.length > 0)
      return notChecked(
        `there is no hash of ${joinWithAnd(lacking.map(nameOfMember))}; run etcdkit doctor --timeout 10s there`,
      );
    const silent = namesWithoutClientPort(facts);
    return silent
      ? notChecked(`the revision of ${silent} is unknown, because its client port has not answered`)
      : undefined;
  }
  const nameOf = (id: bigint): string =>
    [...members, ...(cluster?.members ?? [])].filter((one) => one.id === id).map(nameOfMember)[0] ??
    formatId(id);
  // A member that was wiped may list only itself.
  const quorum = Math.max(quorumOf(members), quorumOf(cluster?.members ?? []));
  const hasMajority = hashes.some(([, { hash }]) => sharers(hash) >= quorum);
  const minority = hasMajority
    ? hashes.filter(([, { hash }]) => sharers(hash) < quorum).map(([id]) => id)
    : [];
  const unheard = members.filter(({ id }) => hashes.every(([one]) => one !== id)).map(({ id }) => id);
  const suspects = minority.length > 0 ? minority : unheard;
  const advice =
    hasMajority && !suspects.includes(ownId!)
      ? majoritySteps(facts, joinWithAnd(suspects.map(nameOf)), differs)
      : [noMajorityStep(facts, unheard)];
  const blamed = (facts.data.schema?.alarms ?? []).flatMap(({ alarm, memberId }) =>
    alarm === ALARM_TYPE.corrupt && members.some(({ id }) => id === memberId) ? nameOf(memberId) : [],
  );
  const next = differs || unheard.length > 0 ? advice : disarmSteps(facts, joinWithAnd(blamed));
  return {
    summary: differs
      ? 'the members have different data'
      : 'the alarm CORRUPT is active, so the cluster rejects requests',
    proof: [
      ...(isAlarmed ? ['etcd has raised the alarm CORRUPT'] : []),
      ...hashes.map(
        ([id, { hash, hashRevision }]) => `${nameOf(id)} has hash ${hash} at revision ${hashRevision}`,
      ),
    ],
    steps: minority.includes(ownId!) ? minoritySteps(facts) : next,
    avoid: 'Do not only clear the alarm or turn the check off: clients would read wrong data.',
  };
};
