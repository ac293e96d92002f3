/**
 * Finds the keys that a database has lost below its last compaction, where no gap in the revisions shows a loss.
 *
 * A key without any record is missing if it certainly existed after an entry, and no later entry can have deleted it. It
 * existed after a put that cannot have failed, and after a "create if absent" whatever its outcome.
 *
 * Memory is 16 bytes per key that the WAL deletes, and per key of the database if no history has them.
 */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type InternalRaftRequest,
  type PutRequest,
  type RequestOp,
} from '../../format/proto/rpcpb.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { KeyTable } from '../../store/mvcc/key-table.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import type { NewestByKey } from '../history.ts';
import type { WriteAccess } from './restrictions.ts';
import type { Subject } from './subject.ts';
import { flatten, isInRange, isOnlyWrite, mustWrite, decodeV3Request, toWriteOp } from './writes.ts';

const RECORD_WORDS = 4;
/** Number of different range deletions from which earlier entries are not checked. */
const RANGES_MAX = 1000;
/** Number of missing keys that are reported. */
const SUSPECTS_MAX = 10_000;

interface Suspect {
  index: number;
  lease: bigint;
  /** Whether the request may have found the key, which then has the lease of an earlier put. */
  mayHaveExisted: boolean;
}

interface Outcome {
  access(this: void): WriteAccess;
  /** Returns whether a put is certainly applied if alarms and permissions allow it. */
  isApplied(this: void, put: PutRequest): boolean;
}

export class MissingKeys {
  readonly #subject: Subject;
  /** The keys that have a record, or that an entry may have deleted. */
  readonly #explained = new KeyTable(RECORD_WORDS);
  #history: NewestByKey | undefined;
  readonly #ranges = new Map<string, ScanRange>();
  readonly #suspects = new Map<string, Suspect>();
  /** The revocations whose grant has not been passed yet, by lease. */
  readonly #revocations = new Map<bigint, number>();
  /** The leases of the database that a passed entry revokes. A grant before that entry may be a failed duplicate. */
  readonly #grantedAgain = new Set<bigint>();

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  /** Records a key of which the database has a record. */
  add(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#explained.find(bytes, start, end, true);
  }

  /** Like `add`, for all keys of a history. */
  addAll(history: NewestByKey): void {
    this.#history = history;
  }

  /** Pass the entries from that of the compaction back to the oldest. Later deletions have left a tombstone. */
  compare(request: InternalRaftRequest | undefined, index: number, { access, isApplied }: Outcome): void {
    if (request?.leaseGrant) this.#revocations.delete(request.leaseGrant.id);
    const revoked = request?.leaseRevoke?.id;
    if (revoked !== undefined) {
      if (this.#hasLasted(revoked)) this.#grantedAgain.add(revoked);
      return void this.#revocations.set(revoked, index);
    }
    const op = toWriteOp(request);
    if (!op || this.#ranges.size >= RANGES_MAX) return;
    const ops = flatten(op);
    for (const { requestDeleteRange: range, requestPut: put } of ops) {
      if (put && put.lease !== 0n && !this.#hasLasted(put.lease)) this.#mayExpire(put.key);
      if (range?.rangeEnd.length === 0) this.add(range.key);
      else if (range) this.#addRange(Uint8Array.from(range.key), Uint8Array.from(range.rangeEnd));
    }
    for (const { requestPut: put } of ops) {
      if (!put || this.#isExplained(put.key)) continue;
      if ([...this.#ranges.values()].some((range) => isInRange(put.key, range))) continue;
      const kind = isApplied(put) ? 'put' : kindOfPut(put, op);
      const name = latin1(put.key);
      // A put that keeps its lease may have expired with it.
      if (isOnlyWrite(put, op) && !put.ignoreLease)
        this.#subject.onAbsentWrite?.({ index, key: name, needsRefusal: false });
      if (!kind || this.#suspects.has(name) || this.#suspects.size >= SUSPECTS_MAX) continue;
      if (kind === 'put' && access() === 'unknown')
        this.#subject.onAbsentWrite?.({ index, key: name, needsRefusal: true });
      if (access() !== 'allowed') continue;
      this.#suspects.set(name, { index, lease: put.lease, mayHaveExisted: kind === 'create' });
    }
  }

  /** Yields each missing key as `latin1`, with the entry after which it existed. */
  *missing(): Generator<[key: string, index: number]> {
    // A lease from before the WAL has unknown keys.
    const lastUnknown = [...this.#revocations.values()].reduce((a, b) => Math.max(a, b), 0);
    const grants = [...this.#suspects.values()].some(({ lease }) => lease !== 0n)
      ? findLastGrants(this.#subject)
      : undefined;
    for (const [key, { index, lease, mayHaveExisted }] of this.#suspects) {
      const lacksLease = (grants?.get(lease) ?? 0) > index;
      if (!lacksLease && !(mayHaveExisted && lastUnknown > index)) yield [key, index];
    }
  }

  #isExplained(key: Uint8Array): boolean {
    const hasRecord = this.#history?.findNewest(key, 0, key.length) !== undefined;
    return hasRecord || this.#explained.find(key, 0, key.length, false);
  }

  #hasLasted(lease: bigint): boolean {
    return !this.#grantedAgain.has(lease) && this.#subject.rows.get('lease', leaseKey(lease)) !== undefined;
  }

  #mayExpire(key: Uint8Array): void {
    this.add(key);
    if (this.#suspects.get(latin1(key))?.mayHaveExisted) this.#suspects.delete(latin1(key));
  }

  #addRange(key: Uint8Array, rangeEnd: Uint8Array): void {
    this.#ranges.set(JSON.stringify([latin1(key), latin1(rangeEnd)]), scanOf({ key, rangeEnd }));
  }
}

/** Returns the index of the last grant of each lease that the database has. */
export function findLastGrants({ wal, rows }: Subject): Map<bigint, number> {
  const grants = new Map<bigint, number>();
  for (const entry of wal.entries({ after: 0, upTo: wal.cluster.lastAccessEntry, skipsKeys: true })) {
    const id = decodeV3Request(entry)?.leaseGrant?.id;
    if (id && rows.get('lease', leaseKey(id))) grants.set(id, entry.index);
  }
  return grants;
}

/** Returns how an operation makes sure that the key of a put exists, provided that its lease does. */
function kindOfPut(put: PutRequest, op: RequestOp): 'put' | 'create' | undefined {
  if (put.ignoreValue || put.ignoreLease) return undefined;
  const { compare = [], success = [op], failure = [] } = op.requestTxn ?? {};
  const others = success.filter(({ requestPut }) => requestPut !== put);
  const probe = { requestPut: { ...put, lease: 0n } };
  const canSucceed =
    others.length < success.length &&
    mustWrite({ requestTxn: { compare: [], success: [probe, ...others], failure } });
  if (!canSucceed || compare.length > 1) return undefined;
  const [first] = compare;
  if (!first) return 'put';
  const isOwn = compareBytes(first.key, put.key) === 0 && first.rangeEnd.length === 0;
  const isRevision = first.target === COMPARE_TARGET.mod || first.target === COMPARE_TARGET.create;
  const isAbsent = first.result === COMPARE_RESULT.equal && !first.modRevision && !first.createRevision;
  return isOwn && isRevision && isAbsent ? 'create' : undefined;
}
