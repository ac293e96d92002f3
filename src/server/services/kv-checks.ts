/** Validates KV requests before they read or write anything. etcd v3.6 server/etcdserver/api/v3rpc/key.go. */
import { ascending, latin1 } from '../../base/bytes/order.ts';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SORT_ORDER,
  SORT_TARGET,
  type TxnRequest,
} from '../../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';

const refused = (text: string): RpcError => new RpcError(STATUS.invalidArgument, `etcdserver: ${text}`);

function assertKey(key: Uint8Array): void {
  if (key.length === 0) throw refused('key is not provided');
}

const ORDERS: readonly number[] = Object.values(SORT_ORDER);
const TARGETS: readonly number[] = Object.values(SORT_TARGET);

export function checkRange({ key, sortOrder, sortTarget }: RangeRequest): void {
  assertKey(key);
  if (!ORDERS.includes(sortOrder) || !TARGETS.includes(sortTarget)) throw refused('invalid sort option');
}

export function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  assertKey(key);
  if (ignoreValue && value.length > 0) throw refused('value is provided');
  if (ignoreLease && lease !== 0n) throw refused('lease is provided');
}

export function checkDelete({ key }: DeleteRangeRequest): void {
  assertKey(key);
}

/**
 * Validates a transaction. `operationsMax` limits the length of its compare, success and failure lists. For a nested
 * transaction, the limit is reduced by the length of the parent's longest list.
 */
export function checkTxn(request: TxnRequest, operationsMax: number): void {
  checkOperations(request, operationsMax);
  written(request.success);
  written(request.failure);
}

function checkOperations({ compare, success, failure }: TxnRequest, operationsMax: number): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > operationsMax) throw refused('too many operations in txn request');
  for (const { key } of compare) assertKey(key);
  for (const op of [...success, ...failure]) checkOperation(op, operationsMax - count);
}

function checkOperation(op: RequestOp, operationsMax: number): void {
  if (op.requestRange) checkRange(op.requestRange);
  else if (op.requestPut) checkPut(op.requestPut);
  else if (op.requestDeleteRange) checkDelete(op.requestDeleteRange);
  else if (op.requestTxn) checkOperations(op.requestTxn, operationsMax);
  else throw refused('key not found');
}

/** Keys that a branch and its nested branches may write, as `latin1` strings. */
interface Written {
  puts: Set<string>;
  deletes: DeletedKeys;
}

/**
 * Returns the keys that `ops` may write. Throws if a single execution of the transaction could put a key twice, or
 * could both put and delete a key.
 */
function written(ops: readonly RequestOp[]): Written {
  const all: Written = { puts: new Set(), deletes: new DeletedKeys() };
  all.deletes.add(ops.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? []).map(deletedBy));
  const put = (key: string, isExclusive = false): void => {
    if (all.deletes.has(key) || (all.puts.has(key) && !isExclusive))
      throw refused('duplicate key given in txn request');
  };
  for (const { requestTxn } of ops) {
    if (!requestTxn) continue;
    const [success, failure] = [written(requestTxn.success), written(requestTxn.failure)];
    for (const key of success.puts) put(key);
    for (const key of success.puts) all.puts.add(key);
    // Both branches may put the same key, because only one of them runs.
    for (const key of failure.puts) put(key, success.puts.has(key));
    for (const key of failure.puts) all.puts.add(key);
    all.deletes.addAll(success.deletes);
    all.deletes.addAll(failure.deletes);
  }
  for (const { requestPut } of ops) {
    if (!requestPut) continue;
    const key = latin1(requestPut.key);
    put(key);
    all.puts.add(key);
  }
  return all;
}

/** A half-open range of deleted keys. For a single key, the range ends at the next possible key. */
interface Deleted {
  from: string;
  to: string;
}

/**
 * Returns the key range that a delete request covers. As in etcd, a `rangeEnd` of `\0` is not treated as "up to the
 * last key", so conflicts with such a deletion are not detected.
 */
function deletedBy({ key, rangeEnd }: DeleteRangeRequest): Deleted {
  const from = latin1(key);
  return { from, to: rangeEnd.length > 0 ? latin1(rangeEnd) : `${from}\0` };
}

/**
 * A set of deleted key ranges, which is searched once for each put. The ranges are stored in several sorted lists
 * (runs) without overlaps. Each run is at least twice as long as the next, so there are few runs to search and they
 * rarely need to be merged.
 */
class DeletedKeys {
  readonly #runs: Deleted[][] = [];

  has(key: string): boolean {
    return this.#runs.some((run) => {
      const range = run[lastUpTo(run, key)];
      return range !== undefined && key < range.to;
    });
  }

  add(ranges: readonly Deleted[]): void {
    if (ranges.length > 0) this.#push(disjoint(ranges));
  }

  addAll(others: DeletedKeys): void {
    for (const run of others.#runs) this.#push(run);
  }

  #push(run: Deleted[]): void {
    let last = run;
    for (
      let before = this.#runs.at(-1);
      before && before.length < 2 * last.length;
      before = this.#runs.at(-1)
    ) {
      this.#runs.pop();
      last = disjoint([...before, ...last]);
    }
    this.#runs.push(last);
  }
}

/** Returns the index of the last range that starts at or before `key`, or -1. */
function lastUpTo(run: readonly Deleted[], key: string): number {
  let [low, high] = [0, run.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (run[middle]!.from <= key) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Sorts ranges and merges overlapping ones. */
function disjoint(ranges: readonly Deleted[]): Deleted[] {
  const merged: Deleted[] = [];
  for (const range of ranges.toSorted((a, b) => ascending(a.from, b.from))) {
    const last = merged.at(-1);
    if (last === undefined || range.from > last.to) merged.push({ ...range });
    else if (range.to > last.to) last.to = range.to;
  }
  return merged;
}
