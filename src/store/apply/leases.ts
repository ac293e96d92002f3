/**
 * Leases (bucket `lease`) and their attached keys. Expiry is not handled here. Source: etcd v3.6
 * server/lease/lessor.go.
 */
import { ascending } from '../../base/bytes/order.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import type { LeaseCheckpointRequest, LeaseGrantRequest } from '../../format/proto/rpcpb.ts';
import type { Backend } from '../backend/backend.ts';
import type { KeyChange } from '../mvcc/key-change.ts';
import type { MvccStore } from '../mvcc/store.ts';
import { rejected } from './rejected.ts';

/** Default minimum TTL of a lease, in seconds: 1.5 times the default election timeout of one second, rounded up. */
const TTL_MIN = 2;
/** Highest minimum that an election timeout can cause. The flag is not recorded in any file. */
export const RAISED_TTL_MAX = 75;

/** Returns whether one grant can have both TTLs. Each member raises a short TTL to its own minimum. */
export function isSameTtl(a: number, b: number): boolean {
  return a === b || Math.max(a, b) <= RAISED_TTL_MAX;
}
export const TTL_MAX = 9_000_000_000n;

interface Lease {
  ttl: number;
  remainingTtl: number;
  /** Attached keys, in `latin1`. */
  keys: Set<string>;
}

/** The clock-independent state of a lease. Times are in seconds. */
export interface LeaseState {
  /** Granted TTL. */
  ttl: number;
  /**
   * Remaining TTL at the last checkpoint. It is 0 if there has been no checkpoint since the lease was granted or
   * renewed.
   */
  remainingTtl: number;
  keyCount: number;
}

export class Leases {
  /** Callbacks that run after a lease has changed. */
  onGrant: ((id: bigint, ttl: number) => void) | undefined;
  onRevoke: ((id: bigint) => void) | undefined;
  onCheckpoint: ((id: bigint, remainingTtl: number) => void) | undefined;
  readonly #backend: Backend;
  readonly #keys: MvccStore;
  readonly #ttlMin: number;
  readonly #leases = new Map<bigint, Lease>();

  /** Loads all leases, and tracks their attached keys from then on. Throws `CorruptError`. */
  constructor(backend: Backend, keys: MvccStore, { leaseTtlMin = TTL_MIN }: { leaseTtlMin?: number } = {}) {
    this.#backend = backend;
    this.#keys = keys;
    this.#ttlMin = leaseTtlMin;
    for (const { value } of backend.scan('lease')) {
      const { id, ttl, remainingTtl } = leaseMessage.decode(value);
      this.#leases.set(id, { ttl, remainingTtl, keys: new Set() });
    }
    for (const [key, lease] of keys.leased()) this.#leases.get(lease)?.keys.add(key);
    keys.onLease = (key, from, to) => {
      this.#leases.get(from)?.keys.delete(key);
      this.#leases.get(to)?.keys.add(key);
    };
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Returns all ids in row order. */
  list(): bigint[] {
    return [...this.#leases.keys()].sort((a, b) => ascending(BigInt.asUintN(64, a), BigInt.asUintN(64, b)));
  }

  get(id: bigint): LeaseState | undefined {
    const lease = this.#leases.get(id);
    return lease && { ttl: lease.ttl, remainingTtl: lease.remainingTtl, keyCount: lease.keys.size };
  }

  /** Returns the attached `latin1` keys in byte order. */
  keysOf(id: bigint): string[] {
    return [...(this.#leases.get(id)?.keys ?? [])].sort(ascending);
  }

  /** Creates a lease. Returns its id and the granted TTL. */
  grant({ id, ttl }: LeaseGrantRequest): { id: bigint; ttl: bigint } {
    if (id === 0n) throw rejected('requested lease not found');
    if (ttl > TTL_MAX) throw rejected('too large lease TTL');
    if (this.#leases.has(id)) throw rejected('lease already exists');
    const lease = { ttl: Math.max(Number(ttl), this.#ttlMin), remainingTtl: 0, keys: new Set<string>() };
    this.#leases.set(id, lease);
    this.#write(id, lease);
    this.onGrant?.(id, lease.ttl);
    return { id, ttl: BigInt(lease.ttl) };
  }

  /** Deletes a lease and its attached keys. The keys are deleted in one revision: a new one, or that of `change`. */
  revoke(id: bigint, change?: KeyChange): void {
    if (!this.#leases.has(id)) throw rejected('requested lease not found');
    const deleteKeys = (open: KeyChange): void => {
      for (const name of this.keysOf(id)) open.delete({ key: Buffer.from(name, 'latin1'), end: undefined });
    };
    if (change) deleteKeys(change);
    else this.#keys.change(deleteKeys);
    this.#leases.delete(id);
    this.#backend.delete('lease', leaseKey(id));
    this.onRevoke?.(id);
  }

  /**
   * Records the remaining TTLs of leases in memory. If `isStored` is set, which is the case from cluster version 3.6
   * on, the TTLs are also written to the backend.
   */
  checkpoint({ checkpoints }: LeaseCheckpointRequest, { isStored }: { isStored: boolean }): void {
    for (const { id, remainingTtl } of checkpoints) {
      const lease = this.#leases.get(id);
      if (!lease) continue;
      lease.remainingTtl = Number(remainingTtl);
      if (isStored) this.#write(id, lease);
      this.onCheckpoint?.(id, lease.remainingTtl);
    }
  }

  #write(id: bigint, { ttl, remainingTtl }: Lease): void {
    this.#backend.put('lease', leaseKey(id), leaseMessage.encode({ id, ttl, remainingTtl }));
  }
}

/** Returns the key of a lease in bucket `lease`. */
export function leaseKey(id: bigint): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(id);
  return key;
}
