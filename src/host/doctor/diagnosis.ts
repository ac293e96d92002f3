/** Turns facts into the report of `doctor`. It is pure, so a replay touches no host. */
import { CAUSES, NO_VOTER_TO_SPARE } from './causes.ts';
import { decide, type ProvenFault } from './decide.ts';
import type { DoctorFacts, MemberStatus, PeerFacts } from './facts.ts';
import {
  canLoseVoter,
  type ClusterModel,
  hasNeverStarted,
  modelOf,
  nameOfMember,
  votersIn,
} from './model.ts';
import type { Cause, DoctorReport, MemberRow } from './report.ts';
import { hasRoomAgain } from './space.ts';
import { adviceFor, describeSteps } from './steps.ts';
import { releaseOf } from './versions.ts';

export interface Diagnosis extends DoctorReport {
  facts: DoctorFacts;
}

export function diagnose(facts: DoctorFacts): Diagnosis {
  const model = modelOf(facts);
  const { verdict, cause, warnings, steps } = decide(model);
  const warningOf = ({ id, proof, isLatent }: ProvenFault): Cause => {
    const summary = `${isLatent ? 'etcd may fail at its next start: ' : ''}${CAUSES[id].summary}`;
    return { id, summary, proof, advice: adviceFor(id, model) };
  };
  return {
    verdict,
    cause: cause && {
      id: cause.id,
      summary: CAUSES[cause.id].summary,
      proof: cause.proof,
      advice: cause.id === 'nospace' && hasRoomAgain(model) ? undefined : CAUSES[cause.id].avoid,
    },
    warnings: warnings.map(warningOf),
    steps: describeSteps(steps, model),
    members: [ownRow(model), ...facts.peers.map((peer) => peerRow(peer, model))],
    // With foreign data, the model has the members of the other cluster.
    memberCount: (model.data === 'foreign' ? facts.store : model).members.length,
    notChecked: [
      ...(facts.unobserved === undefined ? [] : [`the state of etcd is unknown: ${facts.unobserved}`]),
      ...describeUnread(facts),
      ...describeUncompared(model),
    ],
    facts,
  };
}

function describeUnread({ host: { dataDir, dataOnlyHint }, peers }: DoctorFacts): string[] {
  if (dataOnlyHint === undefined) return [];
  const isRejected = peers.some(({ url, reach }) => url.startsWith('https:') && reach !== 'answers');
  return [
    `only ${dataDir} was checked, because no running etcd shows its settings; ${dataOnlyHint}`,
    ...(isRejected ? ['the other members were asked without a certificate, so they may be healthy'] : []),
  ];
}

/** Returns the role of a member that has answered. */
export function roleOf(status: MemberStatus | undefined, isLearner: boolean | undefined): string | undefined {
  if (status?.role === 'none') return 'no leader';
  return status && (isLearner ? 'learner' : status.role);
}

function ownRow({ facts, entry }: ClusterModel): MemberRow {
  const { settings, status, store, isRunning, unobserved, problem } = facts;
  const silence = isRunning ? 'running' : unobserved === undefined ? 'not running' : 'state unknown';
  return {
    name: settings.name,
    isHere: true,
    state: roleOf(status, entry?.isLearner) ?? silence,
    problem: status ? problem : problem && `its client port: ${problem}`,
    release: releaseOf(facts),
    clusterId: store.clusterId,
    revision: (status ?? store).revision || undefined,
    hash: status?.hash?.value,
  };
}

function peerRow(peer: PeerFacts, model: ClusterModel): MemberRow {
  const { url, reach, status, problem, clusterId } = peer;
  const entry = [...peer.members, ...model.members].find(({ peerUrls }) => peerUrls.includes(url));
  const state = { answers: 'running', untrusted: 'untrusted', expired: 'untrusted', silent: 'no answer' }[
    reach
  ];
  return {
    name: entry ? nameOfMember(entry) : url,
    isHere: false,
    state:
      roleOf(status, entry?.isLearner) ?? (entry && hasNeverStarted(entry, model) ? 'never started' : state),
    problem,
    release: releaseOf(peer),
    clusterId,
    revision: status?.revision,
    hash: status?.hash?.value,
  };
}

/** Returns why the contents of the voters were not compared, unless they were, or this member has no peer. */
export function describeUncompared(model: ClusterModel): string[] {
  const { facts, members, serving } = model;
  const ranges = [facts, ...serving].map(({ status }) => status?.hash?.range);
  const isCompared =
    ranges.length >= votersIn(members).length && new Set(ranges).size === 1 && ranges[0] !== undefined;
  if (members.length <= 1 || isCompared) return [];
  if (!canLoseVoter(model)) return [NO_VOTER_TO_SPARE];
  const start = "the members' data was not compared";
  const wasTried = facts.isCompareAsked || ranges.some(Boolean);
  return [
    wasTried
      ? `${start}, because not all hashes were comparable`
      : `${start}; for that, run doctor --compare`,
  ];
}
