/**
 * `--force-new-cluster`: turns a member of a larger cluster into a single-member cluster. Uncommitted entries are
 * dropped and logged. The other members are removed through WAL entries, so that later readers see the change. etcd
 * v3.6 server/etcdserver/bootstrap.go, server/storage/util.go.
 */
import { ascending } from '../../base/bytes/order.ts';
import { RefusedError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import type { MemberFiles } from '../../datadir/startup-files.ts';
import type { Applier } from '../../store/apply/applier.ts';
import { Cluster } from '../../store/apply/cluster.ts';
import { isRejection } from '../../store/apply/rejected.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import type { ServerLog } from '../log.ts';
import { namesOf } from './membership.ts';
import type { EntryBody, OwnEntries } from './own-entries.ts';

/** Peer URL that etcd assigns to a member whose URL is unknown. */
const UNKNOWN_PEER_URL = 'http://localhost:2380';

/** Returns the members after all committed entries. Does not modify the database. */
export function committedMembers(view: BackendView, { wal, applied, committed }: MemberFiles): Member[] {
  const cluster = new Cluster(new Overlay(view));
  for (const { type, data, at } of wal.entries({ after: applied, upTo: committed })) {
    if (type !== ENTRY_TYPE.confChange) continue;
    try {
      cluster.applyChange(confChange.decode(data, at));
    } catch (error) {
      if (!isRejection(error)) throw error;
    }
  }
  return cluster.members();
}

/** Throws `server.cluster` unless the member is the only voter. */
export function assertOneVoter(
  members: readonly Member[],
  { wal, paths }: MemberFiles,
  log: ServerLog,
): void {
  const self = wal.reader.metadata!.nodeId;
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  if (voters.length === 1 && voters[0] === self) {
    const learners = members.filter(({ isLearner }) => isLearner).map(({ id }) => id);
    if (learners.length > 0)
      log.warn(
        { learners: namesOf(learners) },
        'the cluster has learners, but this server does not replicate to them',
      );
    return;
  }
  const found =
    voters.length === 0
      ? 'the directory has no voting member'
      : `the directory belongs to member ${formatId(self)} in a cluster with the voters ${namesOf(voters)}`;
  throw new RefusedError('server.cluster', `${found}; this server is one member and has no peers`, {
    where: { file: paths.dataDir },
    hint:
      'start etcd on it; if the other members are permanently lost, add ' +
      '--force-new-cluster to remove them and drop uncommitted entries',
  });
}

/** Logs the uncommitted entries that a forced start drops. */
export function sayWhatIsDropped({ wal, committed }: MemberFiles, log: ServerLog): void {
  const { lastIndex, commit } = wal;
  if (lastIndex > committed) {
    log.warn(
      { first: committed + 1, last: lastIndex, count: lastIndex - committed, commit },
      `discarding uncommitted WAL entries ${committed + 1} to ${lastIndex}`,
    );
  }
  log.warn({ commit: committed }, 'forcing restart member: it becomes the only member of its cluster');
}

/** Returns entries that add this member if it is missing, and then remove all others. */
export function changesToOneMember(
  { wal, snap }: MemberFiles,
  applier: Applier,
  entries: OwnEntries,
): EntryBody[] {
  const self = wal.reader.metadata!.nodeId;
  const rows = applier.cluster.members().map(({ id }) => id);
  const ids = [
    ...new Set([...rows, ...(snap?.confState.voters ?? []), ...(snap?.confState.learners ?? [])]),
  ].sort(ascending);
  const others = ids.filter((id) => id !== self).map((id) => entries.leaving(id));
  if (rows.includes(self)) return others;
  const member = { id: self, peerUrls: [UNKNOWN_PEER_URL], isLearner: false, name: '', clientUrls: [] };
  return [entries.joining(member), ...others];
}
