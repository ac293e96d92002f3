/**
 * Finds the changes of a migration that would make a member differ from its peers. Performs no I/O.
 *
 * Invariant: members that have applied the same entries have the same replicated state. Raft does not know of an
 * offline change, so no peer repeats it, and a raft snapshot later spreads or reverts it. The other changes of a fix
 * keep the invariant: an applied entry is committed, and the corrected member rows are raft's own membership.
 */
import { compareMinor, type MinorVersion, parseVersion, traitsOf } from '../store/versions.ts';
import { type MemberState, snapAt, startIndex } from './member-state.ts';
import { currentCluster } from './membership.ts';
import { isNewer } from './upgrade.ts';
import { replayMembership } from './v2-membership.ts';

/** Returns the diverging changes of a migration to `target`. The list is empty for a cluster of one member. */
export function listDivergingChanges(
  target: MinorVersion,
  member: MemberState,
  { hasFix }: { hasFix: boolean },
): string[] {
  if (!hasPeers(member)) return [];
  const { clusterVersion } = currentCluster(member);
  const changes: string[] = [];
  // A raft snapshot carries the storage version to the peers, which may run a server as old as the cluster version.
  // A server without a storage version ignores the field.
  const previous = { ...target, minor: target.minor - 1 };
  if (traitsOf(previous).hasStorageVersion && isOlder(clusterVersion, target))
    changes.push(`raise the storage version above the cluster version ${clusterVersion}`);
  const { schema } = member;
  const lowered = [clusterVersion, schema.clusterVersion].find(
    (version) => version && isNewer(version, target),
  );
  if (lowered)
    changes.push(
      hasFix ? `lower the cluster version from ${lowered}` : `go below the cluster version ${lowered}`,
    );
  if (!hasFix) return changes;
  if (schema.downgrade?.isEnabled) changes.push(`cancel the downgrade to ${schema.downgrade.targetVersion}`);
  if (hasV2Data(member)) changes.push('discard the v2 data');
  return changes;
}

function isOlder(text: string | undefined, than: MinorVersion): boolean {
  const version = text === undefined ? undefined : parseVersion(text);
  return version !== undefined && compareMinor(version, than) < 0;
}

/** Returns whether the cluster has other members, at the last applied entry or at the end of the WAL. */
function hasPeers(member: MemberState): boolean {
  const applied = currentCluster(member);
  const tail = { after: member.schema.consistentIndex ?? 0, upTo: member.lastIndex };
  return [applied, replayMembership(applied, member.log.events, tail)].some(
    ({ members }) => members.length > 1,
  );
}

/** Returns whether the v2 store of etcd 3.5 may hold user data. After a kill, v2 requests can look unapplied. */
function hasV2Data(member: MemberState): boolean {
  const start = startIndex('3.5', member);
  if (typeof start === 'string') return false;
  return (
    snapAt(start, member)?.store?.examplePath !== undefined ||
    member.log.customRequests.some(({ index }) => index > start)
  );
}
