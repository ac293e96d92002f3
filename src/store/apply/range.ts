/** Answers a RangeRequest like etcd, with filters, order and limit. Source: etcd v3.6 server/etcdserver/txn. */
import { compareBytes } from '../../base/bytes/order.ts';
import { type Meter, runAtOnce, type Steps } from '../../base/work/steps.ts';
import type { RangeResponse } from '../../format/proto/kvpb.ts';
import type { RangeRequest } from '../../format/proto/rpcpb.ts';
import { valueOf, viewKeyValue, withoutValue } from '../mvcc/key-value.ts';
import { assertAmong, type HeldRevisions, type MvccStore, rangeOf } from '../mvcc/store.ts';
import { planOf, type RangePlan } from './range-plan.ts';

/** Context of a read in steps. */
export interface ReadContext {
  meter: Meter;
  /** The state at the start of the read, from `MvccStore.pinned`. Only a read that never pauses may omit it. */
  held?: HeldRevisions;
}

/** Returns the response without a header. Throws `mvcc.compacted` or `mvcc.future`. */
export function answerRange(keys: MvccStore, request: RangeRequest): RangeResponse {
  return runAtOnce((meter) => readRange(keys, request, { meter }));
}

/** Like {@link answerRange}, in steps. */
export function* readRange(
  keys: MvccStore,
  request: RangeRequest,
  { meter, held }: ReadContext,
): Steps<RangeResponse> {
  const range = rangeOf(request.key, request.rangeEnd);
  const asked = request.revision > 0n ? Number(request.revision) : undefined;
  if (asked !== undefined) assertAmong(held ?? keys, asked);
  const at = { revision: asked ?? held?.revision, meter };
  if (request.countOnly) {
    keys.tally.ranges++;
    return { kvs: [], more: false, count: yield* keys.countInSteps(range, at) };
  }
  const plan = planOf(request);
  const { rank, limit, isWanted } = plan;
  const isInOrder = rank === 'key' && !plan.isDescending;
  // Count first if the walk may end early, because counting is cheap only until the next write.
  const total = limit < Infinity ? yield* keys.countInSteps(range, at) : undefined;
  const keptMax = isInOrder ? limit + 1 : plan.lookedAtMax;
  const isCutEarly = request.keysOnly && rank !== 'value';
  const found: Uint8Array[] = [];
  const visited = yield* keys.walk(range, at, (record) => {
    if (isWanted && !isWanted(viewKeyValue(record))) return true;
    return found.push(isCutEarly ? withoutValue(record) : record) < keptMax;
  });
  const given = sorted(found, plan).slice(0, limit);
  const kvs = request.keysOnly && !isCutEarly ? given.map(withoutValue) : given;
  return { kvs, more: found.length > limit, count: total ?? visited };
}

/** Sorts `found`, which must be in ascending key order. */
function sorted(found: Uint8Array[], { rank, isDescending }: RangePlan): Uint8Array[] {
  if (rank === 'key') return isDescending ? found.reverse() : found;
  const sign = isDescending ? -1 : 1;
  const by = <V>(rankOf: (record: Uint8Array) => V, compare: (a: V, b: V) => number): Uint8Array[] =>
    found
      .map((record) => ({ record, value: rankOf(record) }))
      .sort((a, b) => sign * compare(a.value, b.value))
      .map(({ record }) => record);
  if (rank === 'value') return by(valueOf, compareBytes);
  return by(
    (record) => rank(viewKeyValue(record)),
    (a, b) => a - b,
  );
}
