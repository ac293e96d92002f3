/**
 * Finds the entries whose outcome a restart of etcd 3.4 changes. That version stores its consistent index only with a change
 * of keys, users or roles. After a restart it applies the later entries again, on top of the leases and alarms that they
 * have left. Source: etcd v3.4 mvcc/kvstore_txn.go; seen in etcd 3.4.23.
 */
import { ENTRY_TYPE } from '../format/proto/raftpb.ts';
import { requestOf } from '../format/proto/request.ts';
import { ALARM_ACTION, type InternalRaftRequest, type RequestOp } from '../format/proto/rpcpb.ts';
import { ATTRIBUTES_PATH } from '../format/proto/v2-paths.ts';
import type { Outcome } from '../store/apply/applier.ts';
import { RestrictedError } from '../store/apply/rejected.ts';
import type { WalEntry } from './effective-wal.ts';

/** An entry, and the name of its request. */
export interface ReappliedEntry {
  index: number;
  what: Outcome['what'];
}

/** Observes the entries between two changes of keys. */
export class Reapplication {
  /** The first rejected put with each lease. */
  readonly #putByLease = new Map<bigint, ReappliedEntry>();
  readonly #revoked = new Set<bigint>();
  #refusedByAlarm: ReappliedEntry | undefined;
  /** The first grant of a revoked lease. An alarm would refuse the grant, but not the revocation. */
  #repeatedGrant: ReappliedEntry | undefined;
  /** The first entry that would have another outcome if the member restarted now. */
  #unstable: ReappliedEntry | undefined;

  /** Adds an entry that has changed no key. If the entry shows a restart, returns the first one with another outcome. */
  add({ index, type, data, at }: WalEntry, { what, rejection }: Outcome): ReappliedEntry | undefined {
    const found = type === ENTRY_TYPE.normal ? requestOf(data, at) : undefined;
    if (found?.kind === 'v3') this.#addRequest(found.request, { index, what }, rejection);
    // A member publishes its attributes at each start, before it serves a client.
    const isStart =
      found?.kind === 'v2' ? ATTRIBUTES_PATH.test(found.request.path) : what === 'clusterMemberAttrSet';
    return isStart ? this.#unstable : undefined;
  }

  #addRequest(request: InternalRaftRequest, entry: ReappliedEntry, rejection: Error | undefined): void {
    const { put, txn, leaseGrant, leaseRevoke, alarm } = request;
    if (rejection instanceof RestrictedError) {
      if (rejection.restriction === 'alarm' && !request.range) this.#refusedByAlarm ??= entry;
    } else if (rejection) {
      for (const lease of listLeaseIds({ ...(put && { requestPut: put }), ...(txn && { requestTxn: txn }) }))
        this.#putByLease.getOrInsert(lease, entry);
    } else if (leaseRevoke) this.#revoked.add(leaseRevoke.id);
    else if (leaseGrant) {
      this.#unstable ??= this.#putByLease.get(leaseGrant.id);
      if (this.#revoked.has(leaseGrant.id)) this.#repeatedGrant ??= entry;
    } else if (alarm?.action === ALARM_ACTION.activate) this.#unstable ??= this.#repeatedGrant;
    else if (alarm?.action === ALARM_ACTION.deactivate) this.#unstable ??= this.#refusedByAlarm;
  }
}

function listLeaseIds({ requestPut: put, requestTxn: txn }: RequestOp): bigint[] {
  return txn ? [...txn.success, ...txn.failure].flatMap(listLeaseIds) : put?.lease ? [put.lease] : [];
}
