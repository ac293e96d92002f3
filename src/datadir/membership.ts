/**
 * Computes raft's membership at the last applied entry, and compares it with the member rows of the database.
 *
 * Up to etcd 3.5, a server reads its members from the .snap file and the WAL, so wrong rows went unnoticed: promotions
 * were not written, and removed members stayed (etcd issues 19557, 20793, 20967, 13196). etcd 3.6 lists the members
 * from the rows, but still takes the voters from the .snap file and the WAL. In etcd 3.7 the rows also determine the
 * voters.
 */
import { plural } from '../base/text/humanize.ts';
import { formatId } from '../format/ids.ts';
import type { Member } from '../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE } from '../format/proto/raftpb.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import type { SchemaState } from '../store/schema/state.ts';
import type { EffectiveWal } from './effective-wal.ts';
import { type MemberState, snapAt, startIndex } from './member-state.ts';
import type { Snap } from './snap-reader.ts';
import { replayMembership } from './v2-membership.ts';

/** A member whose row is wrong or missing. */
export interface MembershipDifference {
  id: bigint;
  /**
   * The kind of difference. `missing` means that the member has no row, and `gone` that it has a row but has left the
   * cluster. The other values name the member's actual role in raft, which its row contradicts.
   */
  is: 'missing' | 'gone' | 'a learner' | 'a voter';
}

/** Returns how the rows of the database differ from {@link currentCluster}. */
export function membershipDifferences(member: MemberState): MembershipDifference[] {
  const differences: MembershipDifference[] = [];
  const stored = new Map(member.schema.members.map((row) => [row.id, row]));
  for (const { id, isLearner } of currentCluster(member).members) {
    const row = stored.get(id);
    if (!row) differences.push({ id, is: 'missing' });
    else if (row.isLearner !== isLearner) differences.push({ id, is: isLearner ? 'a learner' : 'a voter' });
    stored.delete(id);
  }
  for (const id of stored.keys()) differences.push({ id, is: 'gone' });
  return differences;
}

/** Returns the members of raft that a store lists and also marks as removed. A server that reads that store rejects their calls. */
export function findMarkedMembers(
  member: MemberState,
  store: Pick<V2Store, 'members' | 'removedMembers'> = member.schema,
): bigint[] {
  const marked = store.members.map(({ id }) => id).filter((id) => store.removedMembers.includes(id));
  return marked.filter((id) => replayedCluster(member)?.members.some((replayed) => replayed.id === id));
}

/** Formats differences as a comma-separated list, such as `4d is missing, 4e is a voter`. */
export function describeDifferences(differences: readonly MembershipDifference[]): string {
  return differences
    .map(({ id, is }) => `${formatId(id)} is ${is === 'gone' ? 'no longer a member' : is}`)
    .join(', ');
}

/**
 * Returns the members, the removed members and the cluster version. Each is taken from the source (the database, or the
 * .snap file and the WAL) that is authoritative in the etcd version that wrote the data.
 */
export function currentCluster(member: MemberState): V2Store {
  const { members, removedMembers, clusterVersion, storageVersion } = member.schema;
  const stored = { members, removedMembers, ...(clusterVersion === undefined ? {} : { clusterVersion }) };
  const replayed = replayedCluster(member);
  if (!replayed) return stored;
  // Since 3.6 the rows are authoritative for everything except raft's membership.
  return storageVersion === undefined
    ? { ...stored, ...replayed }
    : { ...stored, members: correctRows(members, replayed.members) };
}

export const listLearners = (members: readonly Member[]): Member[] =>
  members.filter((member) => member.isLearner);

/**
 * Returns the members that were added, and have not started according to any list. A member gets its name at its first
 * start, or from a restore. Each list can lag, so a name in any of them counts. Only a list in `recording` can show that a
 * start is missing, and only if it has recorded another one.
 */
export function listUnstarted({
  recording,
  others,
}: Record<'recording' | 'others', ReadonlyArray<readonly Member[]>>): Member[] {
  const hasRun = ({ clientUrls }: Member): boolean => clientUrls.length > 0;
  const named = [...recording, ...others].flat().filter((member) => member.name !== '' || hasRun(member));
  const isNamed = ({ id, peerUrls }: Member): boolean =>
    named.some((other) => other.id === id || other.peerUrls.some((url) => peerUrls.includes(url)));
  const candidates = recording.filter((list) => list.some(hasRun)).flat();
  const unstarted = candidates.filter((member) => member.peerUrls.length > 0 && !isNamed(member));
  return [...new Map(unstarted.map((member) => [member.id, member])).values()];
}

function correctRows(rows: readonly Member[], members: readonly Member[]): Member[] {
  const right = new Map(members.map((listed) => [listed.id, listed]));
  const kept = rows.filter(({ id }) => right.has(id));
  const missing = members.filter(({ id }) => rows.every((row) => row.id !== id));
  return [...kept.map((row) => ({ ...row, isLearner: right.get(row.id)!.isLearner })), ...missing];
}

/** Returns the cluster according to the .snap file and the WAL, or undefined if they are insufficient. */
function replayedCluster(member: MemberState): V2Store | undefined {
  const { schema, log } = member;
  const start = startIndex('3.5', member);
  if (typeof start === 'string') return undefined;
  const snap = snapAt(start, member);
  if (snap && !snap.store) return undefined;
  const store = snap ? countedStore(snap) : { members: [], removedMembers: [] };
  const replayed = replayMembership(store, log.events, {
    after: start,
    upTo: schema.consistentIndex ?? 0,
    // Since etcd 3.6 the learner limit is set by a flag. Assume that it was high enough for the existing learners.
    ...(schema.storageVersion === undefined
      ? {}
      : { learnersMax: Math.max(1, listLearners(schema.members).length) }),
  });
  return replayed.members.length > 0 ? replayed : undefined;
}

/**
 * Returns the v2 store of a .snap file without the members that raft's configuration does not list. etcd 3.6 copies the
 * member rows of the database into the v2 store, even if they are wrong.
 */
function countedStore({ store, confState: { voters, learners } }: Snap): V2Store {
  const { members, ...rest } = store!;
  const counted = members.filter(({ id }) => voters.includes(id) || learners.includes(id));
  return {
    ...rest,
    members: counted.map((listed) => ({ ...listed, isLearner: learners.includes(listed.id) })),
  };
}

/** Returns whether the owner of the WAL was removed. A member can stop before its database records the removal. */
export function isOwnerRemoved(wal: EffectiveWal, member: MemberState): boolean {
  const { members, removedMembers } = currentCluster(member);
  const { consistentIndex = 0 } = member.schema;
  const nodeId = wal.reader.metadata?.nodeId;
  if (nodeId === undefined) return false;
  if (removedMembers.includes(nodeId)) return members.every(({ id }) => id !== nodeId);
  return wal.cluster.events.some((event) => {
    if (event.kind !== 'change' || event.index <= consistentIndex || event.index > wal.commit) return false;
    return event.change.type === CONF_CHANGE_TYPE.removeNode && event.change.nodeId === nodeId;
  });
}

/** Returns a note if the member has peers, because only they can show whether it has the last writes. */
export function describePeers(memberCount: number): string[] {
  if (memberCount <= 1) return [];
  return [`this is one of ${plural(memberCount, 'member')}; etcdkit compare shows whether it is the newest`];
}

/** Returns the ids of the members that are not learners. */
export function listVoterIds(members: readonly Member[]): bigint[] {
  return members.flatMap(({ id, isLearner }) => (isLearner ? [] : id));
}

/** Returns whether `etcdutl backup` has replaced the members with its placeholder. Source: etcd v3.5 etcdutl/etcdutl/backup_command.go. */
export function hasPlaceholderMember({ members }: SchemaState): boolean {
  return members.length === 1 && members[0]!.peerUrls[0] === 'http://use-flag--force-new-cluster:2080';
}

export const UNNAMED_PREFIX = 'unnamed-';

/** Returns whether a restore has made up the name. etcd replaces it at its start. */
export const isUnnamed = ({ name }: Pick<Member, 'name'>): boolean => name.startsWith(UNNAMED_PREFIX);

export const mayHaveName = (member: Pick<Member, 'name'>, name: string): boolean =>
  member.name === name || isUnnamed(member);
