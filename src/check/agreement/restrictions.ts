/** Decides whether an alarm or authentication can have refused an applied write. The WAL does not record that. */
import { requestName } from '../../format/proto/request.ts';
import type { InternalRaftRequest, RequestHeader } from '../../format/proto/rpcpb.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import type { RejectedEntry } from '../../datadir/replay.ts';
import { checkPermission, hasUncertainPermission } from '../../store/apply/permissions.ts';
import { isRejection } from '../../store/apply/rejected.ts';
import { REPLAY_RULES } from '../../store/apply/replay-rules.ts';
import { ROOT, Users } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { knownVersion } from '../../store/versions.ts';
import type { Subject } from './subject.ts';
import { countWrites, decodeV3Request } from './writes.ts';

/** The outcome of the checks for alarms and permissions. */
export type WriteAccess = 'allowed' | 'refused' | 'unknown';

export type AccessJudge = (request: InternalRaftRequest, index: number) => WriteAccess;

/**
 * Returns a function that judges the request of an entry. The database shows the alarms and the permissions only after their
 * last change. Before that, root is still allowed if its token has the final auth revision, because that revision only grows.
 */
export function createAccessJudge(subject: Subject): AccessJudge {
  const { rows, schema } = subject;
  const { cluster } = subject.wal;
  let users: Users | undefined;
  return (request, index) => {
    if (schema.alarms.length > 0 || index <= cluster.lastAlarmChange) return 'unknown';
    if (hasUncertainPermission(request)) return 'unknown';
    if (mayHaveSeenOldUser(subject, { header: request.header, index })) return 'unknown';
    if (index <= cluster.lastAccessChange) {
      const { username, authRevision = 0 } = request.header ?? {};
      return username === ROOT && authRevision >= (schema.authRevision ?? Infinity) ? 'allowed' : 'unknown';
    }
    if (!schema.isAuthEnabled) return 'allowed';
    users ??= new Users(new Overlay(rows));
    try {
      checkPermission(requestName(request)!, request, { users, leases: { keysOf: () => [] } });
      return 'allowed';
    } catch (error) {
      if (!isRejection(error)) throw error;
      return 'refused';
    }
  };
}

/**
 * Returns whether etcd may have checked the request of an entry against an old row of its user. A commit ends that fault, so
 * pass the index of a known commit before the entry as `after`.
 */
export function mayHaveSeenOldUser(
  { schema, wal: { cluster } }: Pick<Subject, 'schema' | 'wal'>,
  { header, index }: { header?: RequestHeader | undefined; index: number },
  after = 0,
): boolean {
  if (!header || !cluster.outdatedUsers.has(header.username, { after, upTo: index - 1 })) return false;
  const versions = cluster.events.flatMap((event) => (event.kind === 'version' ? event : []));
  const logged = versions.findLast((event) => event.index < index)?.version;
  // The version before the first change in a purged WAL is unknown.
  const version = knownVersion(logged ?? (versions.length > 0 ? '' : (schema.clusterVersion ?? '')));
  return version === undefined || REPLAY_RULES[version].mayReadOldUsers === true;
}

/** Yields the writes for which {@link mayHaveSeenOldUser} holds. */
export function* writesOfOldUsers(
  subject: Pick<Subject, 'schema' | 'wal'>,
  entries: Iterable<WalEntry>,
  after: number,
): Generator<RejectedEntry> {
  const reason = 'etcd 3.5 may have checked it against the earlier roles of its user';
  for (const entry of subject.wal.cluster.outdatedUsers.isEmpty ? [] : entries) {
    const { index } = entry;
    const request = countWrites([entry]) > 0 ? decodeV3Request(entry) : undefined;
    if (request && mayHaveSeenOldUser(subject, { ...request, index }, after))
      yield { index, what: requestName(request)!, reason };
  }
}
