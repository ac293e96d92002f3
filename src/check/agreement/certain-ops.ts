/**
 * Finds the operations that an entry must have applied. The WAL has no outcomes, but a record that no later entry has
 * written was the same before the entry, and so decides the compares on its key.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { type Compare, type RequestOp } from '../../format/proto/rpcpb.ts';
import { holdsFor } from '../../store/apply/txn.ts';
import { expectedModRevision, flatten } from './writes.ts';

/** The facts that the database shows about the time of one entry. */
export interface LaterState {
  /** Returns the record of a live key that no later entry puts. */
  findRecord(key: Uint8Array): Uint8Array | undefined;
  /** Returns whether a lease exists, and no later entry grants it. */
  hasLease(id: bigint): boolean;
}

/** Returns the puts and deletes that are applied whenever alarms and permissions allow the request. */
export function listCertainOps(request: RequestOp, state: LaterState): RequestOp[] {
  const certain: RequestOp[] = [];
  const decide = (compare: Compare): boolean | undefined => {
    const record = compare.rangeEnd.length === 0 ? recordBefore(compare.key, request, state) : undefined;
    return record && holdsFor(compare, record);
  };
  /** Returns false if the operation can fail, which rejects the whole request. */
  const visit = (op: RequestOp, isReached: boolean): boolean => {
    const { requestTxn: txn } = op;
    if (!txn) {
      if (isReached && !op.requestRange) certain.push(op);
      return succeeds(op, state);
    }
    const outcomes = txn.compare.map(decide);
    const maySucceed = !outcomes.includes(false);
    const mayFail = !outcomes.every(Boolean);
    const possible = [...(maySucceed ? txn.success : []), ...(mayFail ? txn.failure : [])];
    return possible.every((inner) => visit(inner, isReached && maySucceed !== mayFail));
  };
  return visit(request, true) ? certain : [];
}

/** Returns the record that a key had before the request, unless the request itself can have written it. */
export function recordBefore(key: Uint8Array, request: RequestOp, state: LaterState): Uint8Array | undefined {
  const record = state.findRecord(key);
  const isPut = ({ requestPut: put }: RequestOp): boolean =>
    put !== undefined && compareBytes(put.key, key) === 0;
  if (!record || !flatten(request).some(isPut)) return record;
  // A client cannot name the mod revision that its own put will get.
  const namesRevision = (compare: Compare): boolean =>
    expectedModRevision(compare) !== undefined &&
    compareBytes(compare.key, key) === 0 &&
    holdsFor(compare, record);
  const { compare: compares = [], failure = [] } = request.requestTxn ?? {};
  return compares.some(namesRevision) && !failure.some((op) => flatten(op).some(isPut)) ? record : undefined;
}

function succeeds({ requestPut: put, requestRange: range }: RequestOp, state: LaterState): boolean {
  if (!put) return range === undefined || range.revision === 0n;
  const needsKey = put.ignoreValue || put.ignoreLease;
  return (
    (put.lease === 0n || state.hasLease(put.lease)) && (!needsKey || state.findRecord(put.key) !== undefined)
  );
}
