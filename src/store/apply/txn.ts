/**
 * Applies puts, deletes and transactions. As in etcd, all comparisons and checks use the state before the first change.
 * Source: etcd v3.6 server/etcdserver/txn.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import type { Steps } from '../../base/work/steps.ts';
import type {
  DeleteRangeResponse,
  PutResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
} from '../../format/proto/kvpb.ts';
import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type Compare,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SORT_ORDER,
  SORT_TARGET,
  type TxnRequest,
} from '../../format/proto/rpcpb.ts';
import type { KeyChange } from '../mvcc/key-change.ts';
import { valueOf, viewKeyValue } from '../mvcc/key-value.ts';
import { joinLease } from '../mvcc/record.ts';
import { assertAmong, type MvccStore, rangeOf, scanOf } from '../mvcc/store.ts';
import type { Head, Stored } from '../mvcc/stored-cache.ts';
import type { Leases } from './leases.ts';
import { answerRange, type ReadContext, readRange } from './range.ts';
import { PanicError, rejected } from './rejected.ts';

const SORT_ORDERS: readonly number[] = Object.values(SORT_ORDER);
const SORT_TARGETS: readonly number[] = Object.values(SORT_TARGET);
const NO_KEY: Head = { key: '', createRevision: 0, modRevision: 0, version: 0, lease: 0n };

/** The state that key requests use. */
export interface KeySpace {
  keys: MvccStore;
  leases: Pick<Leases, 'has'>;
}

/** Returns the header of a nested response, in which etcd sets only the revision. */
const headerAt = (revision: number): ResponseHeader => ({
  clusterId: 0n,
  memberId: 0n,
  revision,
  raftTerm: 0,
});
const NOTHING = new Uint8Array();

export function applyPut(space: KeySpace, request: PutRequest): PutResponse {
  checkLease(space, request);
  checkKey(space, request);
  return changed(space, (change) => put(space, change, request));
}

export function applyDelete(space: KeySpace, request: DeleteRangeRequest): DeleteRangeResponse {
  return changed(space, (change) => remove(space, change, request));
}

/** Applies all operations as one revision. Each operation sees the effects of the earlier ones. */
export function applyTxn(space: KeySpace, request: TxnRequest): TxnResponse {
  const chosen = choose(space, request);
  check(space, chosen);
  return changed(space, (change) => ({ ...run(space, change, chosen), header: headerAt(change.revision) }));
}

/** Like {@link applyTxn}, in steps, for a transaction whose operations are all ranges. The response has no header. */
export function* readTxn(
  keys: MvccStore,
  request: TxnRequest,
  reading: Required<ReadContext>,
): Steps<TxnResponse> {
  let succeeded = true;
  for (const compare of request.compare) succeeded &&= yield* holdsInSteps(keys, compare, reading);
  const ranges = (succeeded ? request.success : request.failure).map(({ requestRange }) => requestRange!);
  for (const { revision } of ranges) if (revision !== 0n) assertAmong(reading.held, Number(revision));
  const header = headerAt(reading.held.revision);
  const responses: ResponseOp[] = [];
  for (const range of ranges)
    responses.push({ responseRange: { ...(yield* readRange(keys, range, reading)), header } });
  return { succeeded, responses };
}

function* holdsInSteps(
  keys: MvccStore,
  compare: Compare,
  { held, meter }: Required<ReadContext>,
): Steps<boolean> {
  const isOfValue = compare.target === COMPARE_TARGET.value;
  let isTrue = true;
  const range = rangeOf(compare.key, compare.rangeEnd);
  const count = yield* keys.walk(range, { revision: held.revision, meter }, (bytes) => {
    isTrue = holdsFor(compare, bytes);
    return isTrue;
  });
  return count > 0 ? isTrue : !isOfValue && agrees(compare, NO_KEY);
}

/** Returns whether a comparison is true of an encoded `KeyValue`. */
export function holdsFor(compare: Compare, bytes: Uint8Array): boolean {
  return compare.target === COMPARE_TARGET.value
    ? agreesInValue(compare, { bytes })
    : agrees(compare, headOf(bytes));
}

/** Returns the fields of a record that comparisons use. */
function headOf(record: Uint8Array): Head {
  const { createRevision, modRevision, version, leaseLow, leaseHigh } = viewKeyValue(record);
  return { key: '', createRevision, modRevision, version, lease: joinLease(leaseLow, leaseHigh) };
}

function changed<R>({ keys }: KeySpace, run: (change: KeyChange) => R): R {
  let result: R | undefined;
  keys.change((change) => void (result = run(change)));
  return result!;
}

/** The branch to execute, with the branches of its nested transactions. */
interface Chosen {
  isSuccess: boolean;
  ops: Array<{ op: RequestOp; within: Chosen | undefined }>;
}

function choose(space: KeySpace, { compare, success, failure }: TxnRequest): Chosen {
  const isSuccess = compare.every((one) => holds(space, one));
  const ops = isSuccess ? success : failure;
  return {
    isSuccess,
    ops: ops.map((op) => ({ op, within: op.requestTxn && choose(space, op.requestTxn) })),
  };
}

function check(space: KeySpace, { ops }: Chosen, deletions: DeleteRangeRequest[] = []): void {
  for (const { op, within } of ops) {
    if (within) check(space, within, deletions);
    else if (op.requestDeleteRange) deletions.push(op.requestDeleteRange);
    else if (op.requestPut) {
      checkKey(space, op.requestPut);
      if (needsDeletedKey(op.requestPut, deletions))
        throw new PanicError(
          'etcdserver: key not found',
          'its transaction deletes a key, and then puts it with its old value or lease',
        );
      checkLease(space, op.requestPut);
    } else if (op.requestRange) checkRange(space, op.requestRange);
  }
}

function checkRange({ keys }: KeySpace, range: RangeRequest): void {
  if (range.revision !== 0n) keys.assertHeld(Number(range.revision));
  if (hasUnknownSortTarget(range))
    throw new PanicError('etcdserver: invalid sort option', 'its transaction sorts by an unknown target');
}

/** Returns whether etcd panics when it sorts the range. Since 3.6, it refuses the request before it writes the entry. */
export function hasUnknownSortTarget({ sortTarget, sortOrder }: RangeRequest): boolean {
  return !SORT_TARGETS.includes(sortTarget) && SORT_ORDERS.includes(sortOrder);
}

/**
 * Returns whether a put keeps the value or the lease of a key that its transaction has deleted. etcd overlooks the overlap
 * with a deletion that has no upper bound, and then panics in the write, so the transaction never takes effect.
 */
export function needsDeletedKey(
  { key, ignoreValue, ignoreLease }: PutRequest,
  deletions: readonly DeleteRangeRequest[],
): boolean {
  if (!ignoreValue && !ignoreLease) return false;
  return deletions.some((deletion) => {
    const { from, to } = scanOf(deletion);
    return compareBytes(from!, key) <= 0 && (to === undefined || compareBytes(key, to) < 0);
  });
}

function run(space: KeySpace, change: KeyChange, { isSuccess, ops }: Chosen): TxnResponse {
  const responses = ops.map(({ op, within }): ResponseOp => {
    if (within) return { responseTxn: { ...run(space, change, within), header: headerAt(0) } };
    if (op.requestPut) return { responsePut: put(space, change, op.requestPut) };
    if (op.requestDeleteRange) return { responseDeleteRange: remove(space, change, op.requestDeleteRange) };
    if (!op.requestRange) return {};
    const range = answerRange(space.keys, op.requestRange);
    return { responseRange: { ...range, header: headerAt(change.revision) } };
  });
  return { succeeded: isSuccess, responses };
}

function holds({ keys }: KeySpace, compare: Compare): boolean {
  const range = rangeOf(compare.key, compare.rangeEnd);
  if (compare.target === COMPARE_TARGET.value) {
    const found = keys.range(range);
    return found.length > 0 && found.every((stored) => agreesInValue(compare, stored));
  }
  const found = keys.heads(range);
  return found.length === 0 ? agrees(compare, NO_KEY) : found.every((head) => agrees(compare, head));
}

const orderOf = (a: bigint | number, b: bigint): number => {
  const left = BigInt(a);
  return left < b ? -1 : Number(left > b);
};

const TARGETS: Record<number, (compare: Compare, head: Head) => number> = {
  [COMPARE_TARGET.version]: ({ version = 0n }, head) => orderOf(head.version, version),
  [COMPARE_TARGET.create]: ({ createRevision = 0n }, head) => orderOf(head.createRevision, createRevision),
  [COMPARE_TARGET.mod]: ({ modRevision = 0n }, head) => orderOf(head.modRevision, modRevision),
  [COMPARE_TARGET.lease]: ({ lease = 0n }, head) => orderOf(head.lease, lease),
};

const RESULTS: Record<number, (order: number) => boolean> = {
  [COMPARE_RESULT.equal]: (order) => order === 0,
  [COMPARE_RESULT.notEqual]: (order) => order !== 0,
  [COMPARE_RESULT.greater]: (order) => order > 0,
  [COMPARE_RESULT.less]: (order) => order < 0,
};

/**
 * Evaluates a comparison against a key's metadata. As in etcd, an unknown `compare.target` is treated as equal, and an
 * unknown operator (`compare.result`) makes the comparison true.
 */
function agrees(compare: Compare, head: Head): boolean {
  return hasResult(compare, TARGETS[compare.target]?.(compare, head) ?? 0);
}

/** Compares the value of an existing key. A missing key fails every comparison, even with the empty value. */
function agreesInValue(compare: Compare, { bytes }: Pick<Stored, 'bytes'>): boolean {
  return hasResult(compare, compareBytes(valueOf(bytes), compare.value ?? NOTHING));
}

function hasResult({ result }: Compare, order: number): boolean {
  return RESULTS[result]?.(order) ?? true;
}

function checkLease({ leases }: KeySpace, { lease }: PutRequest): void {
  if (lease !== 0n && !leases.has(lease)) throw rejected('requested lease not found');
}

function checkKey({ keys }: KeySpace, { key, ignoreValue, ignoreLease }: PutRequest): void {
  if ((ignoreValue || ignoreLease) && !keys.has(key)) throw rejected('etcdserver: key not found');
}

function put({ keys }: KeySpace, change: KeyChange, request: PutRequest): PutResponse {
  const { key, ignoreValue, ignoreLease, prevKv } = request;
  const isRead = ignoreValue || ignoreLease || prevKv;
  const before = isRead ? keys.range({ key, end: undefined })[0] : undefined;
  const value = ignoreValue && before ? valueOf(before.bytes) : request.value;
  change.put(key, value, ignoreLease && before ? before.lease : request.lease);
  return { header: headerAt(change.revision), prevKv: prevKv && before ? before.bytes : NOTHING };
}

function remove({ keys }: KeySpace, change: KeyChange, request: DeleteRangeRequest): DeleteRangeResponse {
  const range = rangeOf(request.key, request.rangeEnd);
  const prevKvs = request.prevKv ? keys.range(range).map(({ bytes }) => bytes) : [];
  const deleted = change.delete(range);
  return { header: headerAt(change.revision), deleted, prevKvs };
}
