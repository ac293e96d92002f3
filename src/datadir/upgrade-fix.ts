/**
 * Plans a raft snapshot at the last applied entry, with a membership and cluster version that the target server
 * accepts. No server reads the WAL entries before that snapshot. Performs no I/O.
 *
 * This is the offline equivalent of what a server does when the cluster version is lowered (etcd v3.6
 * server/etcdserver/server.go).
 */
import { ascending } from '../base/bytes/order.ts';
import { CorruptError, RefusedError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import { encodeMember, type Member } from '../format/proto/member-json.ts';
import { formatSnapName } from '../format/snap/file.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import type { Edits } from '../store/rewrite.ts';
import { CLUSTER_VERSION, DOWNGRADE } from '../store/schema/buckets.ts';
import { setRow } from '../store/schema/migrate.ts';
import type { MinorVersion } from '../store/versions.ts';
import type { MemberState } from './member-state.ts';
import {
  currentCluster,
  describeDifferences,
  findMarkedMembers,
  membershipDifferences,
} from './membership.ts';
import type { Snap } from './snap-reader.ts';
import type { SnapPoint } from './start.ts';
import { clusterVersionFor } from './upgrade.ts';

export interface Fix {
  /** Position of the snapshot: the last applied entry. */
  point: SnapPoint;
  /** The v2 store to write into the snapshot's .snap file. */
  store: V2Store;
  voters: bigint[];
  learners: bigint[];
  /**
   * Commit index to write to the WAL before the snapshot record, or undefined if the WAL's commit index is high enough.
   * A server ignores a snapshot record that is not committed.
   */
  commit: number | undefined;
  /** Whether a snapshot record must be appended to the WAL. */
  needsRecord: boolean;
  edits: Edits;
  /** Human-readable description of each change. */
  changes: string[];
}

/**
 * Plans the snapshot. `nodeId` is the id of the member that owns the WAL. Throws `migrate.blocked` or `CorruptError` if
 * no acceptable snapshot can be written.
 */
export function planFix(target: MinorVersion, member: MemberState, nodeId: bigint): Fix {
  const point = appliedPoint(member);
  const found = currentCluster(member);
  const marked = findMarkedMembers(member, found);
  const cluster = { ...found, removedMembers: found.removedMembers.filter((id) => !marked.includes(id)) };
  if (!cluster.members.some(({ id }) => id === nodeId)) {
    throw new RefusedError(
      'migrate.blocked',
      `the WAL belongs to member ${formatId(nodeId)}, which the cluster does not list`,
    );
  }
  const version = clusterVersionFor(target, cluster.clusterVersion);
  const { clusterVersion: _, ...rest } = cluster;
  const store = version === undefined ? rest : { ...rest, clusterVersion: version };
  const lastRecord = validRecords(member).at(-1);
  const needsRecord = lastRecord?.index !== point.index || lastRecord.term !== point.term;
  const commit = member.commit < point.index ? point.index : undefined;
  const edits: Edits = new Map();
  const changes = [
    ...lowerVersion(target, member, edits),
    ...cancelDowngrade(member, edits),
    ...correctMembers(member, cluster, edits),
    ...unmarkMembers(member, cluster, edits),
    ...(commit === undefined ? [] : [`commit index ${member.commit} → ${commit} in the WAL`]),
    `snapshot of the membership at entry ${point.index} of term ${point.term}${version === undefined ? '' : `, with cluster version ${version}`}`,
  ];
  const listIds = (isLearner: boolean): bigint[] =>
    cluster.members
      .filter((listed) => listed.isLearner === isLearner)
      .map(({ id }) => id)
      .sort(ascending);
  return {
    point,
    store,
    voters: listIds(false),
    learners: listIds(true),
    commit,
    needsRecord,
    edits,
    changes,
  };
}

function validRecords({ records, commit }: MemberState): readonly SnapPoint[] {
  return records.filter(({ index }) => index <= commit);
}

function appliedPoint(member: MemberState): SnapPoint {
  const { consistentIndex: index, term } = member.schema;
  if (!index || !term) {
    throw new RefusedError('migrate.blocked', 'the database does not record which WAL entry it applied last');
  }
  const inLog = member.appliedTerm ?? member.records.findLast((record) => record.index === index)?.term;
  if (inLog === undefined) {
    throw new RefusedError(
      'migrate.blocked',
      `the WAL does not hold entry ${index}, which the database applied last`,
      {
        hint: 'the WAL and the database do not belong together: restore a backup instead',
      },
    );
  }
  if (inLog !== term) {
    const message = `the database applied entry ${index} of term ${term} last, but in the WAL it has term ${inLog}`;
    throw new CorruptError('log.tail', message, {
      hint: 'the WAL and the database do not belong together: restore a backup instead',
    });
  }
  return { index, term };
}

function lowerVersion(target: MinorVersion, { schema }: MemberState, edits: Edits): string[] {
  const { clusterVersion } = schema;
  const version = clusterVersionFor(target, clusterVersion);
  if (version === undefined || version === clusterVersion) return [];
  setRow(edits, 'cluster', CLUSTER_VERSION, Buffer.from(version));
  return [`cluster version ${clusterVersion} → ${version} in bucket cluster`];
}

/** Cancels an enabled downgrade by adding an edit that writes the same row as an etcd server would. */
function cancelDowngrade({ schema }: MemberState, edits: Edits): string[] {
  if (!schema.downgrade?.isEnabled) return [];
  setRow(edits, 'cluster', DOWNGRADE, Buffer.from('{"target-version":"","enabled":false}'));
  return [`downgrade to ${schema.downgrade.targetVersion} cancelled`];
}

function correctMembers(member: MemberState, { members, removedMembers }: V2Store, edits: Edits): string[] {
  const differences = membershipDifferences(member);
  if (differences.length === 0) return [];
  const stored = new Map(member.schema.members.map((row) => [row.id, row]));
  for (const wanted of members) {
    const row = stored.get(wanted.id);
    stored.delete(wanted.id);
    if (row?.isLearner === wanted.isLearner) continue;
    const right: Member = row ? { ...row, isLearner: wanted.isLearner } : wanted;
    setRow(edits, 'members', formatId(wanted.id), encodeMember(right));
  }
  for (const id of stored.keys()) setRow(edits, 'members', formatId(id), undefined);
  for (const id of removedMembers) {
    if (!member.schema.removedMembers.includes(id))
      setRow(edits, 'members_removed', formatId(id), Buffer.from('removed'));
  }
  return [`members corrected: ${describeDifferences(differences)}`];
}

function unmarkMembers(
  { schema }: MemberState,
  { members, removedMembers }: V2Store,
  edits: Edits,
): string[] {
  const marked = members.filter(
    ({ id }) => schema.removedMembers.includes(id) && !removedMembers.includes(id),
  );
  for (const { id } of marked) setRow(edits, 'members_removed', formatId(id), undefined);
  return marked.map(({ id }) => `member ${formatId(id)} is no longer marked as removed`);
}

/** Returns the member's state after the fix is written. */
export function afterFix(target: MinorVersion, member: MemberState, fix: Fix): MemberState {
  const { point, store, commit, needsRecord, voters, learners } = fix;
  const { schema } = member;
  const name = formatSnapName(point);
  const snap: Snap = {
    ...point,
    name,
    confState: { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false },
    store: { ...store, customPaths: [], currentIndex: 0 },
  };
  const others = member.snaps.filter((other) => other.name !== name);
  return {
    ...member,
    schema: {
      ...schema,
      members: store.members,
      removedMembers: store.removedMembers,
      clusterVersion: clusterVersionFor(target, schema.clusterVersion),
      downgrade: schema.downgrade && { targetVersion: '', isEnabled: false },
    },
    commit: commit ?? member.commit,
    records: needsRecord ? [...member.records, point] : member.records,
    snaps: [snap, ...others].sort((a, b) => (a.name < b.name ? 1 : -1)),
  };
}
