/**
 * Permission checks for requests while authentication is enabled. Source: etcd v3.6
 * server/etcdserver/apply/apply_auth.go.
 */
import { latin1 } from '../../base/bytes/order.ts';
import type { RequestName } from '../../format/proto/request.ts';
import type {
  InternalRaftRequest,
  PutRequest,
  RequestHeader,
  RequestOp,
  TxnRequest,
} from '../../format/proto/rpcpb.ts';
import { intervalOf, type KeyInterval, pointOf } from './key-intervals.ts';
import type { Leases } from './leases.ts';
import { rejected, RestrictedError } from './rejected.ts';
import { ROOT, type Users } from './users.ts';

type Kind = 'read' | 'write';

/** The state that permission checks read. */
export interface Authority {
  users: Users;
  leases: Pick<Leases, 'keysOf'>;
}

/** The user in a request's header. An empty name means unauthenticated. */
export type Signature = Pick<RequestHeader, 'username' | 'authRevision'>;

/** Requests that only root may make. */
const ADMINISTRATION: ReadonlySet<RequestName> = new Set([
  'authEnable',
  'authDisable',
  'authStatus',
  'authUserAdd',
  'authUserDelete',
  'authUserChangePassword',
  'authUserGrantRole',
  'authUserRevokeRole',
  'authUserList',
  'authRoleList',
  'authRoleAdd',
  'authRoleDelete',
  'authRoleGrantPermission',
  'authRoleRevokePermission',
]);

const ANONYMOUS: Signature = { username: '', authRevision: 0 };

/** Throws a rejection unless the request is allowed. */
export function checkPermission(
  name: RequestName,
  request: Partial<InternalRaftRequest>,
  authority: Authority,
): void {
  if (!authority.users.isEnabled) return;
  const principal = new Principal(authority, request.header ?? ANONYMOUS);
  if (ADMINISTRATION.has(name)) return principal.checkRoot();
  const { range, put, deleteRange, txn, leaseRevoke, authUserGet, authRoleGet } = request;
  if (put) principal.checkPut(put);
  else if (range) principal.checkOp({ requestRange: range });
  else if (deleteRange) principal.checkOp({ requestDeleteRange: deleteRange });
  else if (txn) principal.checkTxn(txn);
  else if (leaseRevoke) principal.checkLease('write', leaseRevoke.id);
  else if (authUserGet) principal.checkUserGet(authUserGet.name);
  else if (authRoleGet) principal.checkRoleGet(authRoleGet.role);
}

/**
 * Returns whether etcd may have denied a request that `checkPermission` allows. For a range that ends before it begins, the
 * answer depends on the shape of etcd's interval tree. The range is empty, but its transaction can write other keys.
 */
export function hasUncertainPermission({ header, txn }: InternalRaftRequest): boolean {
  return txn !== undefined && !['', ROOT].includes(header?.username ?? '') && hasInvertedRange(txn);
}

function hasInvertedRange({ compare, success, failure }: TxnRequest): boolean {
  const ops = [...success, ...failure];
  const ranges = [...compare, ...ops.flatMap((op) => op.requestRange ?? op.requestDeleteRange ?? [])];
  const intervals = ranges.map(({ key, rangeEnd }) => intervalOf(key, rangeEnd));
  if (intervals.some(({ begin, end }) => end !== '' && end < begin)) return true;
  return ops.some(({ requestTxn }) => requestTxn && hasInvertedRange(requestTxn));
}

/** The user of a request while authentication is enabled. Each check throws a rejection if access is denied. */
export class Principal {
  readonly #users: Users;
  readonly #leases: Authority['leases'];
  readonly #name: string;
  readonly #revision: number;

  constructor({ users, leases }: Authority, { username, authRevision }: Signature) {
    this.#users = users;
    this.#leases = leases;
    this.#name = username;
    this.#revision = authRevision;
  }

  checkRoot(): void {
    if (this.#name === '') throw emptyName();
    const rights = this.#users.rightsOf(this.#name);
    if (!rights) throw rejected('etcdserver: user name not found');
    if (!rights.isRoot) throw denied();
  }

  get #isRoot(): boolean {
    return this.#users.rightsOf(this.#name)?.isRoot ?? false;
  }

  checkPut({ key, prevKv, lease }: PutRequest): void {
    const point = pointOf(latin1(key));
    this.#check('write', point, true);
    this.checkLease('write', lease);
    if (prevKv) this.#check('read', point, true);
  }

  /** Checks access to all keys of a lease. Attaching a key, renewing and revoking require write access. */
  checkLease(kind: Kind, id: bigint): void {
    // Root is exempt from all checks, including the check of the auth revision. A lease revocation by the leader
    // therefore succeeds even if users have changed in the meantime.
    if (id === 0n || this.#isRoot) return;
    for (const key of this.#leases.keysOf(id)) this.#check(kind, pointOf(key), true);
  }

  checkOp({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): void {
    if (requestRange) this.checkRange('read', requestRange.key, requestRange.rangeEnd);
    else if (requestPut) this.checkPut(requestPut);
    else if (requestDeleteRange) {
      const { key, rangeEnd, prevKv } = requestDeleteRange;
      this.checkRange('write', key, rangeEnd);
      if (prevKv) this.checkRange('read', key, rangeEnd);
    } else if (requestTxn) this.checkTxn(requestTxn);
  }

  /** Checks a transaction. Both branches are checked, because the choice of branch must not depend on the user. */
  checkTxn({ compare, success, failure }: TxnRequest): void {
    for (const { key, rangeEnd } of compare) this.checkRange('read', key, rangeEnd);
    for (const op of success) this.checkOp(op);
    for (const op of failure) this.checkOp(op);
  }

  /** Checks access to the account of the user `name`. Users may read their own account. */
  checkUserGet(name: string): void {
    if (name !== this.#name) this.checkRoot();
  }

  /** Checks access to a role. Users may read the roles that they have. */
  checkRoleGet(role: string): void {
    if (!this.#users.user(this.#name)?.roles.includes(role)) this.checkRoot();
  }

  checkRange(kind: Kind, key: Uint8Array, rangeEnd: Uint8Array): void {
    this.#check(kind, intervalOf(key, rangeEnd), rangeEnd.length === 0);
  }

  #check(kind: Kind, interval: KeyInterval, isPoint: boolean): void {
    if (this.#revision === 0) throw emptyName();
    if (this.#revision < this.#users.revision) throw stale();
    const rights = this.#users.rightsOf(this.#name);
    if (!rights) throw denied();
    if (rights.isRoot) return;
    const keys = rights[kind];
    if (!(isPoint ? keys.has(interval.begin) : keys.covers(interval))) throw denied();
  }
}

const emptyName = (): Error => rejected('etcdserver: user name is empty');
/** Returns the rejection for a missing permission. */
const denied = (): Error => new RestrictedError('permission', 'etcdserver: permission denied');
/**
 * Returns the rejection for an outdated auth revision. The revision is outdated if users or roles changed after the
 * token was issued, or while the request was running.
 */
export const stale = (): Error =>
  new RestrictedError('auth-revision', 'etcdserver: revision of auth store is old');

/** Returns the signature for the server's own requests. */
export function signatureOfRoot({ revision }: Users): Signature {
  return { username: ROOT, authRevision: revision };
}
