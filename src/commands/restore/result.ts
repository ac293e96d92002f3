/** The result of a restore or of its dry run. */
import { withLogin } from '../../check/advice.ts';
import { describeLeasedKeys } from '../../check/leases.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { isUnnamed } from '../../datadir/membership.ts';
import { formatId } from '../../format/ids.ts';
import { alarmName } from '../../format/proto/rpcpb.ts';
import { describeOriginDoubts, type OriginJson, originJson, originOf } from '../../store/schema/origin.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { compareMinor, parseVersion, type Version } from '../../store/versions.ts';
import type { Member } from '../../format/proto/member-json.ts';
import type { Bump } from './bump.ts';
import type { DatabaseResult, PageLayout } from './write/database.ts';
import { endsDowngrade } from './write/edits.ts';
import {
  ctlCommand,
  findOwnService,
  neededFlags,
  planNextSteps,
  type PlannedMember,
} from './host/next-steps.ts';
import type { OldMembers } from './old-members.ts';
import {
  choiceNotes,
  type Choices,
  choiceWarnings,
  leftMemberWarnings,
  otherUrlWarnings,
  peerUrlNotes,
  startWarnings,
} from './host/pitfalls.ts';
import type { HostService } from './request.ts';
import type { SpaceNeed } from '../../output/member-target.ts';
import { renderList, type Sentence, step, type Step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';

/** The result of `restore`. */
export interface RestoreResult {
  /** The input, as it was given. */
  path: string;
  /** Whether nothing was written. */
  dryRun: boolean;
  /** The backup from which k3s or RKE2 creates the cluster. There are no members, no id and no token then. */
  output: string | null;
  /** Id of the new cluster. */
  clusterId: string | null;
  /** The token from which the ids are derived. */
  token: string | null;
  /** Members of the new cluster, in ascending order of id. */
  members: RestoredMember[];
  /** Members of the old cluster, which are dropped from the result. */
  trimmedMembers: Array<{
    /** Id in the old cluster. */
    id: string;
    /** Name, which is empty if the member never started. */
    name: string;
  }>;
  /** Number of ids that the old cluster listed as removed members. The restore drops these ids. */
  trimmedRemovedCount: number;
  /** The etcd version of the input. */
  from: Version;
  /** The etcd version that the result is written for. */
  to: Version;
  /** Cluster version in the input, if one is stored. */
  clusterVersionBefore: string | null;
  /** Cluster version in the result, if one is stored. */
  clusterVersion: string | null;
  /** Revision of the input. */
  revision: number;
  /** The raise of the revision, if there is one. */
  bump: RevisionBump | null;
  /** How etcdkit has derived the input, if it has. The restored members do not keep this record. */
  origin: OriginJson | null;
  /** Size of the backup. After a recovery, it is that of the written database. */
  sizeBeforeBytes: number;
  /** Size of one member's database. */
  sizeBytes: number;
  /** Number of records in the result. It is unknown for the `quick` layout. */
  recordCount: number | null;
  /** CRC-32C over all buckets of the result. It is unknown for the `quick` layout. */
  hash: number | null;
  /** Number of records below the raised revision that were left out, because etcd would delete them at its start. */
  omittedCount: number;
  /** Number of keys with a lease that return, such as locks. Null for a rescue, and for the `quick` layout. */
  leasedKeyCount: number | null;
  /** Outcome of the SHA-256 check, or `recovered` if the input was recovered. */
  digest: 'good' | 'skipped' | 'absent' | 'recovered';
  /** Verdict of the recovery, if the input needed one. `consistent`: the cluster had this state. `partial`: data is lost or uncertain. */
  verdict: 'consistent' | 'partial' | null;
  /** `packed`: rewritten without free space. `preserved`: copied page for page. `quick`: also without checks of the pages. */
  layout: PageLayout;
  /** Names of the alarms that stay active in the new cluster, such as `NOSPACE`. */
  alarms: string[];
  /** The keys and the CA that Kubernetes needs in order to use the data. Null for other data, and for unchecked records. */
  kubernetes: KubeNeeds | null;
  /** The files of `backup --include`, below the output. Only `allMembers` unpacks them. */
  includedPaths: string[];
  /** Space needed on each file system. Only a dry run lists it. */
  space: SpaceNeed[];
  /** Remarks on the input and on the defaults that were applied. */
  notes: string[];
  /** Losses, doubts about the input, and conditions that etcd needs in order to serve the result. */
  warnings: string[];
  /** Steps that lead to a running cluster, on one host or several. Empty for a dry run. */
  steps: Step[];
  /** Duration of the work. */
  tookMs: number;
}

/** A member of a restored cluster. */
interface RestoredMember {
  /** Id of the member. */
  id: string;
  /** Name of the member. */
  name: string;
  /** URLs at which the other members reach it. */
  peerUrls: string[];
  /** Whether it does not vote. */
  learner: boolean;
  /** Its data directory, if this run restores it. */
  dataDir: string | null;
  /** Its WAL directory, if this run restores it. */
  walDir: string | null;
}

/** A raise of the revision. */
interface RevisionBump {
  /** Number of revisions that were added. */
  amount: number;
  /** Revision of the new cluster, which is marked compacted. */
  newRevision: number;
  /** The inputs that `auto` has considered besides the backup. */
  old: Array<{
    /** A file or directory of the old cluster. */
    path: string;
    /** The highest revision that it can have reached. */
    revision: number;
    /** Whether it can hide earlier bumps, so that `revision` is only a lower bound. */
    lowerBound: boolean;
  }>;
}

interface Facts extends Pick<
  RestoreResult,
  'path' | 'dryRun' | 'sizeBeforeBytes' | 'digest' | 'layout' | 'includedPaths' | 'space' | 'tookMs'
> {
  clusterId: bigint;
  token: string;
  members: PlannedMember[];
  targetVersion: Version;
  /** The cluster version, if the restore sets it. */
  clusterVersion: string | undefined;
  bump: Bump | undefined;
  choices: Choices;
  isCompatible: boolean;
  oldMembers: readonly OldMembers[];
  /** Peer URLs of the members that are left out, because they have not started. */
  omittedUrls: readonly string[];
  leftOut: readonly Member[];
  isRescue: boolean;
  services: readonly HostService[] | undefined;
  snapshot: { state: SchemaState; version: Version; revision: number };
  result: DatabaseResult;
}

export function makeResult(facts: Facts): RestoreResult {
  const { snapshot, result, choices, members, bump, dryRun } = facts;
  const { state, revision } = snapshot;
  const restored = { ...facts, ...choices, oldMembers: state.members, databaseBytes: result.sizeBytes };
  const cautions = listCautions(facts);
  const leasedKeyCount = facts.isRescue ? null : (result.leasedKeyCount ?? null);
  return {
    path: facts.path,
    dryRun,
    output: null,
    clusterId: formatId(facts.clusterId),
    token: facts.token,
    members: members.map(memberJson),
    trimmedMembers: state.members.map(({ id, name }) => ({ id: formatId(id), name })),
    trimmedRemovedCount: state.removedMembers.length,
    from: snapshot.version,
    to: facts.targetVersion,
    clusterVersionBefore: state.clusterVersion ?? null,
    clusterVersion: facts.clusterVersion ?? state.clusterVersion ?? null,
    revision,
    bump: bump ? bumpJson(bump) : null,
    origin: originJson(originOf(state, revision)),
    sizeBeforeBytes: facts.sizeBeforeBytes,
    sizeBytes: result.sizeBytes,
    recordCount: result.recordCount ?? null,
    hash: result.hash ?? null,
    omittedCount: result.omittedCount ?? 0,
    leasedKeyCount,
    digest: facts.digest,
    verdict: null,
    layout: facts.layout,
    alarms: [...new Set(state.alarms.map(({ alarm }) => alarmName(alarm)))],
    kubernetes: result.kubernetes ?? null,
    includedPaths: facts.includedPaths,
    space: facts.space,
    // etcdutl does not warn of these.
    notes: renderList([
      ...choiceNotes(choices, facts),
      ...(facts.isCompatible ? cautions : []),
      ...listNotes(facts),
      ...describeLeasedKeys(leasedKeyCount),
    ]),
    warnings: renderList([
      ...(facts.isCompatible ? [] : cautions),
      ...choiceWarnings(choices),
      ...leftMemberWarnings(members, [...facts.oldMembers, { members: facts.leftOut }]),
      ...otherUrlWarnings(facts),
      ...startWarnings(facts, state),
    ]),
    steps: dryRun ? [] : planNextSteps(restored),
    tookMs: facts.tookMs,
  };
}

function memberJson({ id, name, peerUrls, isLearner, dataDir, walDir }: PlannedMember): RestoredMember {
  return {
    id: formatId(id),
    name,
    peerUrls,
    learner: isLearner,
    dataDir: dataDir ?? null,
    walDir: walDir ?? null,
  };
}

function bumpJson({ amount, newRevision, old }: Bump): RevisionBump {
  const bounds = old.map(({ path, revision, isLowerBound }) => ({
    path,
    revision,
    lowerBound: isLowerBound,
  }));
  return { amount, newRevision, old: bounds };
}

/**
 * Returns whether the restored cluster has a downgrade in progress. A downgrade that has already reached its target
 * version does not count, because it ends as soon as the servers connect.
 */
function isDowngrading({
  snapshot: { state },
  targetVersion,
  clusterVersion = state.clusterVersion,
}: Facts): boolean {
  const { downgrade } = state;
  const goal = downgrade?.isEnabled ? parseVersion(downgrade.targetVersion) : undefined;
  const isKept = clusterVersion === state.clusterVersion && !endsDowngrade(state, targetVersion);
  return isKept && goal !== undefined && compareMinor(goal, parseVersion(targetVersion)!) < 0;
}

/** Returns what the input lacks, and what the operator must do after the start. */
function listCautions(facts: Facts): Sentence[] {
  const cautions: Sentence[] = facts.omittedUrls.map(
    (url) => `the member at ${url} is left out: it was added, and had not started when the input was written`,
  );
  for (const { memberId, alarm } of facts.snapshot.state.alarms) {
    cautions.push(
      step(
        `alarm ${alarmName(alarm)} of old member ${memberId.toString(16)} stays active; after the start, this prints the commands that clear it`,
        sh`etcdkit doctor`,
      ),
    );
  }
  if (isDowngrading(facts))
    cautions.push(
      step(
        withLogin(
          'the downgrade that was enabled in the old cluster goes on; to stop it, run on the host of a voter',
          facts.snapshot.state.isAuthEnabled,
        ),
        sh`${ctlCommand(facts)} downgrade cancel`,
      ),
    );
  const data = { ...facts, databaseBytes: facts.result.sizeBytes };
  for (const { flag, value, reason } of neededFlags(data, findOwnService(facts)?.quotaBytes))
    cautions.push(`etcd needs --${flag} ${value}: ${reason}`);
  if (facts.digest === 'absent')
    cautions.push('the input has no SHA-256, so a changed value can go unnoticed');
  if (facts.digest === 'skipped') cautions.push('the SHA-256 of the backup was not checked');
  if (facts.layout === 'quick') cautions.push('pages and records were not checked');
  const { state, revision } = facts.snapshot;
  return [...cautions, ...describeOriginDoubts(originOf(state, revision))];
}

function listNotes(facts: Facts): Sentence[] {
  const notes: string[] = [];
  if (facts.members.some(isUnnamed))
    notes.push('the backup wrongly lists voters as learners without a name; each takes the name of its host');
  return [...notes, ...peerUrlNotes(facts, facts.snapshot.state)];
}
