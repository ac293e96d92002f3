/** The report of a restore or of its dry run. */
import { type AlarmMember, alarmName } from '../../format/proto/rpcpb.ts';
import type { RecoveryVerdict } from '../../recovery/audit/audit.ts';
import { type Origin, originOf } from '../../store/schema/origin.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { compareMinor, parseVersion, type Version } from '../../store/versions.ts';
import type { Bump } from './bump.ts';
import { isUnnamed } from './cluster.ts';
import type { DatabaseResult, PageLayout } from './database.ts';
import { endsDowngrade } from './edits.ts';
import {
  type HostService,
  neededFlags,
  type NextStep,
  nextStepsOf,
  type RestoredMember,
} from './next-steps.ts';
import type { OldMembers } from './old-members.ts';
import {
  choiceNotes,
  type Choices,
  choiceWarnings,
  leftMemberWarnings,
  peerUrlNotes,
  startWarnings,
} from './pitfalls.ts';
import type { SpaceNeed } from './target.ts';

/** The result of `restore`. Sizes are in bytes, and times are in milliseconds. */
export interface RestoreReport {
  path: string;
  isDryRun: boolean;
  /** The backup from which k3s or RKE2 creates the cluster. There are no members then, and the ids do not apply. */
  backup?: string;
  clusterId: bigint;
  /** The `--initial-cluster-token` from which the ids are derived. */
  token: string;
  /** Members in ascending order of id. */
  members: RestoredMember[];
  /** Members of the old cluster, which are dropped from the result. */
  trimmedMembers: { id: bigint; name: string }[];
  /** Number of ids that the old cluster listed as removed members. The restore drops these ids. */
  trimmedRemovedCount: number;
  /** Schema version of the backup. */
  snapshotVersion: Version;
  targetVersion: Version;
  /** Cluster version before and after the restore. Undefined if none is stored. */
  clusterVersionBefore: string | undefined;
  clusterVersion: string | undefined;
  /** Revision of the backup. */
  revision: number;
  bump: Bump | undefined;
  /** Set if etcdkit derived the backup. The restored members do not keep the record. */
  origin: Origin | undefined;
  /** Size of the backup. After a recovery, it is that of the written database. */
  sourceBytes: number;
  /** Size of one member's database. */
  databaseBytes: number;
  /** Records in the result, as counted by `snapshot status`. Undefined for the `quick` layout. */
  recordCount: number | undefined;
  hash: number | undefined;
  /** Records below the raised revision that were left out, because etcd would delete them at its start. */
  omittedCount: number;
  /** Outcome of the SHA-256 check, or `recovered` if the input was recovered. */
  digest: 'good' | 'skipped' | 'absent' | 'recovered';
  /** The verdict of the recovery, if the input needed one. */
  verdict?: RecoveryVerdict;
  layout: PageLayout;
  /** Alarms that stay active in the new cluster. */
  alarms: AlarmMember[];
  /** Space needed on each file system. Set only for a dry run. */
  space: SpaceNeed[];
  notes: string[];
  /** Conditions under which etcd fails on the result. */
  warnings: string[];
  /** Steps that lead to a running cluster. Empty for a dry run. */
  nextSteps: NextStep[];
  tookMs: number;
}

type Facts = Omit<
  RestoreReport,
  | 'trimmedMembers'
  | 'trimmedRemovedCount'
  | 'snapshotVersion'
  | 'clusterVersionBefore'
  | 'revision'
  | 'origin'
  | 'databaseBytes'
  | 'recordCount'
  | 'omittedCount'
  | 'hash'
  | 'alarms'
  | 'notes'
  | 'warnings'
  | 'nextSteps'
> & {
  choices: Choices;
  oldMembers: readonly OldMembers[];
  services?: readonly HostService[] | undefined;
  snapshot: { state: SchemaState; version: Version; revision: number };
  result: DatabaseResult;
};

export function makeReport({
  snapshot,
  result,
  choices,
  oldMembers,
  services,
  ...given
}: Facts): RestoreReport {
  const { state, version, revision } = snapshot;
  const report: RestoreReport = {
    ...given,
    trimmedMembers: state.members.map(({ id, name }) => ({ id, name })),
    trimmedRemovedCount: state.removedMembers.length,
    snapshotVersion: version,
    clusterVersionBefore: state.clusterVersion,
    clusterVersion: given.clusterVersion ?? state.clusterVersion,
    revision,
    origin: originOf(state, revision),
    databaseBytes: result.sizeBytes,
    recordCount: result.recordCount,
    hash: result.hash,
    omittedCount: result.omittedCount ?? 0,
    alarms: state.alarms,
    notes: [],
    warnings: [
      ...choiceWarnings(choices, given.bump),
      ...leftMemberWarnings(given.members, oldMembers),
      ...startWarnings(given, state),
    ],
    nextSteps: given.isDryRun
      ? []
      : nextStepsOf({
          ...given,
          ...choices,
          services,
          oldMembers: state.members,
          databaseBytes: result.sizeBytes,
        }),
  };
  report.notes = [...choiceNotes(choices, report), ...notesOn(report, isDowngrading(state, report))];
  return report;
}

/**
 * Returns whether the restored cluster has a downgrade in progress. A downgrade that has already reached its target
 * version does not count, because it ends as soon as the servers connect.
 */
function isDowngrading(
  state: SchemaState,
  { clusterVersion, clusterVersionBefore, targetVersion }: RestoreReport,
): boolean {
  const { downgrade } = state;
  const goal = downgrade?.isEnabled ? parseVersion(downgrade.targetVersion) : undefined;
  const isKept = clusterVersion === clusterVersionBefore && !endsDowngrade(state, targetVersion);
  return isKept && goal !== undefined && compareMinor(goal, parseVersion(targetVersion)!) < 0;
}

function notesOn(report: RestoreReport, hasDowngrade: boolean): string[] {
  const notes: string[] = [];
  for (const { memberId, alarm } of report.alarms) {
    notes.push(
      `alarm ${alarmName(alarm)} of old member ${memberId.toString(16)} stays active; after the start, this prints the commands that clear it: etcdkit doctor`,
    );
  }
  if (hasDowngrade)
    notes.push(
      'the downgrade that was enabled in the old cluster goes on; to stop it: etcdctl downgrade cancel',
    );
  for (const { flag, value, reason } of neededFlags(report))
    notes.push(`etcd needs --${flag} ${value}: ${reason}`);
  if (report.digest === 'absent') notes.push('the input has no SHA-256, so a changed value can go unnoticed');
  if (report.digest === 'skipped') notes.push('the SHA-256 of the backup was not checked');
  if (report.layout === 'quick') notes.push('pages and records were not checked');
  if (report.members.some(isUnnamed))
    notes.push('the backup wrongly lists voters as learners without a name; each takes the name of its host');
  return [...notes, ...peerUrlNotes(report)];
}
