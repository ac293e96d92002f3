/** Decides whether an alarm or authentication can have refused an applied write. The WAL does not record that. */
import { requestName } from '../../format/proto/request.ts';
import type { InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import { checkPermission } from '../../store/apply/permissions.ts';
import { isRejection } from '../../store/apply/rejected.ts';
import { ROOT, Users } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import type { Subject } from './subject.ts';

/** The outcome of the checks for alarms and permissions. */
export type WriteAccess = 'allowed' | 'refused' | 'unknown';

export type AccessOf = (request: InternalRaftRequest, index: number) => WriteAccess;

/**
 * Returns a function that judges the request of an entry. The database shows the alarms and the permissions only after their
 * last change. Before that, root is still allowed if its token has the final auth revision, because that revision only grows.
 */
export function restrictionsOf({ rows, schema, wal: { cluster } }: Subject): AccessOf {
  let users: Users | undefined;
  return (request, index) => {
    if (schema.alarms.length > 0 || index <= cluster.lastAlarmChange) return 'unknown';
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
