/** Decides which failed calls are sent again. The rules are those of etcd v3.6 client/v3/retry.go. */
import type { MethodName, RequestOf } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { UnsentError } from './call.ts';

/** Methods that are repeated even if a server may have run them. All others run at most once. */
export const REPEATABLE: ReadonlySet<MethodName> = new Set<MethodName>([
  'Range',
  'RangeStream',
  'Watch',
  'LeaseGrant',
  'LeaseRevoke',
  'LeaseKeepAlive',
  'LeaseTimeToLive',
  'LeaseLeases',
  'MemberList',
  'Alarm',
  'Status',
  'Hash',
  'HashKV',
  'Snapshot',
  'MoveLeader',
  'UserGet',
  'UserList',
  'RoleGet',
  'RoleList',
]);

/**
 * Methods that also survive CANCELLED and INTERNAL. etcd ends their streams with CANCELLED in some cases when it loses
 * its leader or stops.
 */
const PERSISTENT: ReadonlySet<MethodName> = new Set<MethodName>(['Watch', 'LeaseKeepAlive']);

/** Methods that a member answers by itself. */
const LOCAL: ReadonlySet<MethodName> = new Set<MethodName>(['Status', 'Hash', 'HashKV', 'Defragment']);

/** Returns whether a member without a leader would let a unary request wait. */
export function needsLeader(method: MethodName, request: unknown): boolean {
  if (method === 'Range') return !(request as RequestOf<'Range'>).serializable;
  if (method === 'MemberList') return Boolean((request as RequestOf<'MemberList'>).linearizable);
  if (method !== 'Txn') return !LOCAL.has(method);
  const { success = [], failure = [] } = request as RequestOf<'Txn'>;
  return [...success, ...failure].some(({ requestRange }) => !requestRange?.serializable);
}

/** Returns whether a member has rejected a request because it has no leader. It has then not run the request. */
export const lacksLeader = (error: unknown): boolean =>
  error instanceof RpcError && error.message === 'etcdserver: no leader';

/** Returns whether a request was rejected because users or roles changed meanwhile. It needs no new token. */
export const hasOldAuthRevision = (error: unknown): boolean =>
  error instanceof RpcError && error.message.endsWith('revision of auth store is old');

/** Ends of the messages with which a server rejects a token. A watch receives them with a prefix. */
const STALE_TOKEN = /etcdserver: (invalid auth token|user name is empty|revision of auth store is old)$/;
const LEARNER = 'etcdserver: rpc not supported for learner';

/**
 * - `token`: the server rejected the token, and did not run the request.
 * - `learner`: the member is a learner, and did not run the request.
 * - `unsent`: no server has processed the request.
 * - `unavailable`: the member or the connection failed. The request may have run.
 * - `final`: another attempt would fail in the same way.
 */
export type Failure = 'token' | 'learner' | 'unsent' | 'unavailable' | 'final';

export function classify(method: MethodName, error: unknown): Failure {
  if (!(error instanceof RpcError)) return 'final';
  if (error instanceof UnsentError) return 'unsent';
  if (STALE_TOKEN.test(error.message)) return 'token';
  if (error.message === LEARNER) return 'learner';
  const isBroken = error.status === STATUS.cancelled || error.status === STATUS.internal;
  return error.status === STATUS.unavailable || (isBroken && PERSISTENT.has(method))
    ? 'unavailable'
    : 'final';
}

/** Returns whether the error is one of the forms in which a server reports that the caller's deadline has passed. */
export const isExpiry = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded ||
    error.status === STATUS.cancelled ||
    error.message === 'context deadline exceeded');
