/**
 * Rules for requests that etcd versions apply differently when they replay the WAL. The outcome depends on the version
 * that replays an entry, not on the version that wrote it.
 */
import type { RequestOp, TxnRequest } from '../../format/proto/rpcpb.ts';
import type { Version } from '../versions.ts';

export interface ReplayRules {
  /**
   * The top-level reads of a transaction are dropped when no client waits for the answer. A read that would fail
   * (compacted or future revision, no permission) then no longer prevents the writes.
   * Source: `removeNeedlessRangeReqs` in etcd v3.6 server/etcdserver/server.go; v3.7 server/etcdserver/txn/txn.go.
   */
  dropsTxnReads: boolean;
  /**
   * Whether raising an alarm makes etcd enforce only that alarm. In these versions, clearing one alarm also stops the
   * enforcement of all alarms. Both effects last until the next restart. Releases before 3.5.36 then also skip the
   * permissions. No file records the patch release, so the replay checks them, and reports a denial as disputed.
   * Source: `Alarm` in etcd v3.5 server/etcdserver/apply.go.
   */
  alarmReplacesChecks: boolean;
  /** Whether earlier patch releases grant a permission that covers no key. Seen in etcd 3.4.23. */
  mayGrantEmptyRange?: boolean;
  /** Whether a change to the empty password stores its hash. Later versions store no password. */
  hashesEmptyPassword?: boolean;
  /** Whether raising an alarm of an unknown type stops etcd, also at each later start. Seen in etcd 3.5. */
  panicsOnUnknownAlarm?: boolean;
  /** Whether an alarm or a grant without content stops etcd, also at each later start. Seen in etcd 3.4.23. */
  panicsOnEmptyRequests?: boolean;
  /** Whether a permission check can see an old row of its user; see `datadir/outdated-users.ts`. */
  mayReadOldUsers?: boolean;
}

export const REPLAY_RULES: Record<Version, ReplayRules> = {
  '3.4': {
    dropsTxnReads: true,
    alarmReplacesChecks: true,
    mayGrantEmptyRange: true,
    hashesEmptyPassword: true,
    panicsOnEmptyRequests: true,
  },
  '3.5': {
    dropsTxnReads: true,
    alarmReplacesChecks: true,
    mayGrantEmptyRange: true,
    panicsOnUnknownAlarm: true,
    mayReadOldUsers: true,
  },
  '3.6': { dropsTxnReads: true, alarmReplacesChecks: false },
  '3.7': { dropsTxnReads: false, alarmReplacesChecks: false },
};

/** Rules for a request whose client waits for the answer. */
export const LIVE_RULES: ReplayRules = { dropsTxnReads: false, alarmReplacesChecks: false };

/** Returns the transaction without its top-level reads. Reads in nested transactions stay. */
export function withoutReads({ compare, success, failure }: TxnRequest): TxnRequest {
  const isKept = (op: RequestOp): boolean => op.requestRange === undefined;
  return { compare, success: success.filter(isKept), failure: failure.filter(isKept) };
}

/**
 * Returns the part of a transaction that earlier patch releases check for permissions and NOSPACE. They skip nested
 * transactions, and the lease and the previous value of a put. Seen in etcd 3.4.23, 3.5.21 and 3.6.5. No file records
 * the patch release.
 */
export function asCheckedByEarlyReleases({ compare, success, failure }: TxnRequest): TxnRequest {
  const checked = (ops: readonly RequestOp[]): RequestOp[] =>
    ops
      .filter(({ requestTxn }) => !requestTxn)
      .map((op) => (op.requestPut ? { requestPut: { ...op.requestPut, lease: 0n, prevKv: false } } : op));
  return { compare, success: checked(success), failure: checked(failure) };
}
