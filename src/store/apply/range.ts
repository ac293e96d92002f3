/** Answers a RangeRequest like etcd, with filters, order and limit. Source: etcd v3.6 server/etcdserver/txn. */
import { compareBytes } from '../../bytes/order.ts';
import { type Meter, runAtOnce, type Steps } from '../../bytes/steps.ts';
import type { RangeResponse } from '../../format/proto/kvpb.ts';
import type { RangeRequest } from '../../format/proto/rpcpb.ts';
import { valueOf, withoutValue } from '../mvcc/key-value.ts';
import { assertAmong, type HeldRevisions, type KeyValues, rangeOf, type Stored } from '../mvcc/key-values.ts';
import { planOf, type RangePlan } from './range-plan.ts';

/** Memory of a key that is kept for a response, in addition to its record. */
const KEPT_SIZE = 256;

/** Context of a read in steps. */
export interface ReadContext {
  meter: Meter;
  /** The state at the start of the read, from `KeyValues.pinned`. Only a read that never pauses may omit it. */
  held?: HeldRevisions;
}

/** Returns the response without a header. Throws `mvcc.compacted` or `mvcc.future`. */
export function answerRange(keys: KeyValues, request: RangeRequest): RangeResponse {
  return runAtOnce((meter) => readRange(keys, request, { meter }));
}

/** Like {@link answerRange}, in steps. */
export function* readRange(
  keys: KeyValues,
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
  const found: Stored[] = [];
  const visited = yield* keys.walk(range, at, (stored) => {
    if (isWanted && !isWanted(stored)) return true;
    const kept = isCutEarly ? { ...stored, bytes: withoutValue(stored.bytes) } : stored;
    meter.hold(kept.bytes.length + KEPT_SIZE);
    return found.push(kept) < keptMax;
  });
  const given = sorted(found, plan).slice(0, limit);
  const kvs = given.map(({ bytes }) => (request.keysOnly && !isCutEarly ? withoutValue(bytes) : bytes));
  return { kvs, more: found.length > limit, count: total ?? visited };
}

/** Sorts `found`, which must be in ascending key order. */
function sorted(found: Stored[], { rank, isDescending }: RangePlan): Stored[] {
  if (rank === 'key') return isDescending ? found.reverse() : found;
  const sign = isDescending ? -1 : 1;
  if (rank !== 'value') return found.sort((a, b) => sign * (rank(a) - rank(b)));
  return found
    .map((stored) => ({ stored, value: valueOf(stored.bytes) }))
    .sort((a, b) => sign * compareBytes(a.value, b.value))
    .map(({ stored }) => stored);
}
