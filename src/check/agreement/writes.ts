/**
 * Decides from a request alone which records it can produce. An entry that changes keys produces exactly one revision,
 * with one record per change in the order of its operations. Source: etcd v3.6 server/storage/mvcc/kvstore_txn.go.
 */
import { compareBytes, compareRuns } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import { ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import { requestOf } from '../../format/proto/request.ts';
import {
  type Compare,
  COMPARE_RESULT,
  COMPARE_TARGET,
  type DeleteRangeRequest,
  type InternalRaftRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from '../../format/proto/rpcpb.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import { quickRequest } from '../../format/wal/quick-request.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import type { RecordView } from '../../store/mvcc/record.ts';
import { rangeOf, scanOf } from '../../store/mvcc/store.ts';
import { keyOfChange, type StoredChange } from './revisions.ts';

/** The keys of a lease are not in the request, so a revocation is treated as a delete of any keys. */
export const REVOCATION: RequestOp = {
  requestDeleteRange: { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: false },
};

/**
 * Decodes the v3 request of a WAL entry. The result may lack the request header. Returns undefined if the entry has no
 * v3 request, and throws `CorruptError` if it does not decode.
 */
export function decodeV3Request({ type, data, at }: WalEntry): InternalRaftRequest | undefined {
  if (type !== ENTRY_TYPE.normal) return undefined;
  const quick = quickRequest(data);
  if (quick) return quick;
  const found = requestOf(data, at);
  return found.kind === 'v3' ? found.request : undefined;
}

/** Returns a request as one operation, or undefined if it cannot change keys. */
export function toWriteOp(request: InternalRaftRequest | undefined): RequestOp | undefined {
  if (request?.put) return { requestPut: request.put };
  if (request?.txn) return { requestTxn: request.txn };
  if (request?.deleteRange) return { requestDeleteRange: request.deleteRange };
  return request?.leaseRevoke ? REVOCATION : undefined;
}

/** Requests that change leases, users or roles without a revision. */
export const OTHER_WRITES = [
  'leaseGrant',
  'authEnable',
  'authDisable',
  'authUserAdd',
  'authUserDelete',
  'authUserChangePassword',
  'authUserGrantRole',
  'authUserRevokeRole',
  'authRoleAdd',
  'authRoleDelete',
  'authRoleGrantPermission',
  'authRoleRevokePermission',
] as const satisfies ReadonlyArray<keyof InternalRaftRequest>;

/** Counts the entries that can change keys, leases, users or roles. Stops at `countMax`. An entry that does not decode has no effect. */
export function countWrites(entries: Iterable<WalEntry>, countMax = Infinity): number {
  let count = 0;
  for (const entry of entries) {
    if (count >= countMax) break;
    try {
      const request = decodeV3Request(entry);
      if (toWriteOp(request) || OTHER_WRITES.some((name) => request?.[name])) count++;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
    }
  }
  return count;
}

/** Returns the highest number of revisions that the entries can produce. An entry that does not decode counts as one. */
export function countPossibleRevisions(entries: Iterable<WalEntry>): number {
  let count = 0;
  for (const entry of entries) {
    try {
      if (toWriteOp(decodeV3Request(entry))) count++;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      count++;
    }
  }
  return count;
}

/** Returns the puts, deletes and reads in all branches of an operation. */
export function flatten(op: RequestOp): RequestOp[] {
  if (!op.requestTxn) return [op];
  const ops: RequestOp[] = [];
  addBranches(op.requestTxn, ops);
  return ops;
}

/** Most rules flatten every entry, and `concat` takes several times as long as these loops. */
function addBranches({ success, failure }: TxnRequest, ops: RequestOp[]): void {
  for (let i = 0; i < success.length + failure.length; i++) {
    const op = i < success.length ? success[i]! : failure[i - success.length]!;
    if (op.requestTxn) addBranches(op.requestTxn, ops);
    else ops.push(op);
  }
}

/** Returns the first key that an operation can write, for messages. */
export function firstWrittenKey(op: RequestOp): Uint8Array {
  const writes = flatten(op).map(({ requestPut, requestDeleteRange }) => requestPut ?? requestDeleteRange);
  return writes.find((write) => write !== undefined)?.key ?? new Uint8Array();
}

/** Returns whether an operation always produces a revision, provided that authentication and alarms allow it. */
export function mustWrite(op: RequestOp): boolean {
  return putsInEveryBranch(op) && !canFail(op);
}

function putsInEveryBranch({ requestPut, requestTxn: txn }: RequestOp): boolean {
  if (!txn) return requestPut !== undefined;
  return (
    txn.success.some(putsInEveryBranch) && (txn.compare.length === 0 || txn.failure.some(putsInEveryBranch))
  );
}

/** Returns whether an operation can be rejected for the state of the keys and leases. */
export function canFail({ requestPut: put, requestRange: range, requestTxn: txn }: RequestOp): boolean {
  if (put) return put.lease !== 0n || put.ignoreValue || put.ignoreLease;
  if (txn) return txn.success.some(canFail) || txn.failure.some(canFail);
  return range !== undefined && range.revision !== 0n;
}

/**
 * Returns whether an operation is unlikely to match a revision by chance. Puts and compare-and-swap transactions are
 * distinctive. Deletes and "create if absent" transactions are not, because clients often repeat them without effect.
 */
export function isDistinctive({ requestPut, requestTxn }: RequestOp): boolean {
  if (!requestTxn) return requestPut !== undefined;
  return requestTxn.compare.some(({ modRevision = 0n }) => modRevision > 0n);
}

/** Returns the mod revision that a compare-and-swap expects for its key. Returns undefined for any other compare. */
export function expectedModRevision({ target, result, rangeEnd, modRevision }: Compare): number | undefined {
  const isSwap = target === COMPARE_TARGET.mod && result === COMPARE_RESULT.equal && rangeEnd.length === 0;
  return isSwap ? Number(modRevision ?? 0n) : undefined;
}

/** Returns the part of a stored change that differs from a put, or undefined if the put produces it. */
export function differingPart(put: PutRequest, change: StoredChange): 'key' | 'value' | 'lease' | undefined {
  const { bytes, keyStart, keyEnd, valueStart, valueEnd, isTombstone } = change;
  if (isTombstone || compareRuns(put.key, 0, put.key.length, bytes, keyStart, keyEnd) !== 0) return 'key';
  if (!put.ignoreValue && compareBytes(put.value, bytes.subarray(valueStart, valueEnd)) !== 0) return 'value';
  return put.ignoreLease || put.lease === change.lease ? undefined : 'lease';
}

/** How closely records must match a request. `keys` compares only the keys, and ignores values and leases. */
type Strictness = 'exact' | 'keys';

/** Returns whether some combination of the operation's branches produces the changes of one revision. */
export function canProduce(op: RequestOp, changes: readonly StoredChange[], strictness: Strictness): boolean {
  return changes.length > 0 && possibleEnds(op, changes, 0, strictness).includes(changes.length);
}

/** Returns each `end` for which the operation can produce `changes[start, end)`. */
function possibleEnds(
  op: RequestOp,
  changes: readonly StoredChange[],
  start: number,
  strictness: Strictness,
): number[] {
  const { requestPut: put, requestDeleteRange: range, requestTxn: txn } = op;
  if (put) {
    const part = start < changes.length ? differingPart(put, changes[start]!) : 'key';
    return part === undefined || (part !== 'key' && strictness === 'keys') ? [start + 1] : [];
  }
  if (txn) {
    const ends = endsOfBranch(txn.success, changes, start, strictness);
    return txn.compare.length === 0
      ? ends
      : ends.concat(endsOfBranch(txn.failure, changes, start, strictness));
  }
  if (!range) return [start];
  let end = start;
  while (end < changes.length && isDeletedBy(range, changes[end]!)) end++;
  return [end];
}

function endsOfBranch(
  ops: readonly RequestOp[],
  changes: readonly StoredChange[],
  start: number,
  strictness: Strictness,
): number[] {
  let ends = [start];
  for (const op of ops) {
    if (ends.length === 1) ends = possibleEnds(op, changes, ends[0]!, strictness);
    else ends = [...new Set(ends.flatMap((end) => possibleEnds(op, changes, end, strictness)))];
  }
  return ends;
}

function isDeletedBy(request: DeleteRangeRequest, change: StoredChange): boolean {
  if (!change.isTombstone) return false;
  const deleted = keyOfChange(change);
  const { key, end } = rangeOf(request.key, request.rangeEnd);
  const order = compareBytes(deleted, key);
  if (!end) return order === 0;
  return order >= 0 && (end.length === 0 || compareBytes(deleted, end) < 0);
}

/** Number of bytes from which a zeroed run is unlikely to be a client's own change. */
const ZEROED_BYTES_MIN = 32;

/** Returns the part from the first to the last byte that differs, for two values of one size. It is empty if they are equal. */
function findDifference(written: Uint8Array, stored: Uint8Array): { start: number; end: number } {
  let [start, end] = [0, written.length];
  while (start < end && written[start] === stored[start]) start++;
  while (start < end && written[end - 1] === stored[end - 1]) end--;
  return { start, end };
}

/** Returns the kind of damage that turns `written` into `stored`: one flipped bit, or one run of zeros. */
export function damageBetween(written: Uint8Array, stored: Uint8Array): 'bit' | 'zeros' | undefined {
  if (written.length !== stored.length) return undefined;
  const { start, end } = findDifference(written, stored);
  if (start === end) return undefined;
  const bits = written[start]! ^ stored[start]!;
  if (end - start === 1 && (bits & (bits - 1)) === 0) return 'bit';
  const run = stored.subarray(start, end);
  const isZeroed =
    run.length >= ZEROED_BYTES_MIN && run.length < stored.length && run.every((byte) => byte === 0);
  return isZeroed ? 'zeros' : undefined;
}

/** Number of bytes at the ends of a replaced sector that may be equal by chance. */
const EQUAL_EDGE_MAX = 8;

/** Returns whether `stored` is `written` with other content in whole sectors, as a stale overflow page leaves it. */
function hasReplacedSectors(written: Uint8Array, stored: Uint8Array): boolean {
  if (written.length !== stored.length || written.length <= SECTOR_SIZE) return false;
  const { start, end } = findDifference(written, stored);
  const size = end - start;
  const isWhole =
    (size + EQUAL_EDGE_MAX) % SECTOR_SIZE <= EQUAL_EDGE_MAX || written.length - end <= EQUAL_EDGE_MAX;
  if (size < SECTOR_SIZE / 2 || !isWhole || written.length - size < SECTOR_SIZE) return false;
  let differingCount = 0;
  for (let i = start; i < end; i++) if (written[i] !== stored[i]) differingCount++;
  return differingCount > size / 2;
}

/** Returns whether `stored` differs from `written` as only a flipped bit, zeros or a stale page can make it. */
export function isDamagedCopy(written: Uint8Array, stored: Uint8Array): boolean {
  return damageBetween(written, stored) !== undefined || hasReplacedSectors(written, stored);
}

interface EnclosedPut {
  put: PutRequest;
  /** The whole operation that contains the put. */
  op: RequestOp;
}

/** The fields of a record that a compare can test, besides its value and lease. */
type RecordRevisions = Pick<RecordView, 'createRevision' | 'modRevision' | 'version'>;

/** Returns the compares that must hold for a put to be applied. The list is empty for a put in a nested transaction. */
function requiredCompares({ put, op: { requestTxn: txn } }: EnclosedPut): Compare[] {
  return txn?.success.some(({ requestPut }) => requestPut === put) ? txn.compare : [];
}

/**
 * Returns whether a put can have written a record, apart from its key and value: they have the same lease, no compare
 * compares a value, and none excludes the record. Any other put that resembles the record has probably failed.
 */
export function fitsRecord(write: EnclosedPut, record: RecordRevisions, lease: bigint): boolean {
  const hasLease = write.put.ignoreLease || write.put.lease === lease;
  const comparesValue = requiredCompares(write).some(({ target }) => target === COMPARE_TARGET.value);
  return hasLease && !comparesValue && !excludesRecord(write, record);
}

/** Returns whether a compare on the key shows that `put` cannot have written the record. */
export function excludesRecord({ put, op }: EnclosedPut, record: RecordRevisions): boolean {
  const deletesKey = ({ requestDeleteRange: range }: RequestOp): boolean =>
    range !== undefined && isInRange(put.key, scanOf(range));
  // The transaction may delete the key before it puts it.
  if (op.requestTxn?.success.some((inner) => flatten(inner).some(deletesKey))) return false;
  const isNew = record.version === 1;
  return requiredCompares({ put, op }).some((expected) => {
    const { key, rangeEnd, target, result } = expected;
    if (result !== COMPARE_RESULT.equal || rangeEnd.length > 0 || compareBytes(key, put.key) !== 0)
      return false;
    if (target === COMPARE_TARGET.version) return Number(expected.version ?? 0n) !== record.version - 1;
    if (target === COMPARE_TARGET.create)
      return Number(expected.createRevision ?? 0n) !== (isNew ? 0 : record.createRevision);
    if (target !== COMPARE_TARGET.mod) return false;
    const seen = Number(expected.modRevision ?? 0n);
    return isNew ? seen !== 0 : seen < record.createRevision || seen >= record.modRevision;
  });
}

/** Returns the mod revision that its key must have for `put` to be applied, if a compare names one. */
export function revisionBefore(put: PutRequest, op: RequestOp): number | undefined {
  return requiredCompares({ put, op })
    .filter(({ key }) => compareBytes(key, put.key) === 0)
    .map(expectedModRevision)
    .find((revision) => revision !== undefined);
}

export function isInRange(key: Uint8Array, { from, to }: ScanRange): boolean {
  return (
    (from === undefined || compareBytes(from, key) <= 0) && (to === undefined || compareBytes(key, to) < 0)
  );
}

/** Returns whether an operation changes no key unless it applies `put`. */
export function isOnlyWrite(put: PutRequest, op: RequestOp): boolean {
  const { success = [op], failure = [] } = op.requestTxn ?? {};
  return (
    success.some(({ requestPut }) => requestPut === put) && failure.every(({ requestRange }) => requestRange)
  );
}
