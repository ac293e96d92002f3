/**
 * Translates a RangeRequest into a plan: how many keys to read, and the filter, order and limit. All code that answers
 * range requests shares it. Source: etcd v3.6 server/etcdserver/txn.
 */
import { type RangeRequest, SORT_ORDER, SORT_TARGET } from '../../format/proto/rpcpb.ts';
import type { Head } from '../mvcc/stored-cache.ts';

type Ranked = Pick<Head, 'createRevision' | 'modRevision' | 'version'>;

export interface RangePlan {
  /** Maximum number of keys to read. Further keys are only counted. */
  lookedAtMax: number;
  /** Filter for the keys that were read; undefined keeps all. */
  isWanted: ((head: Ranked) => boolean) | undefined;
  /** The sort criterion: the key, the value, or a function that returns the number to sort by. */
  rank: 'key' | 'value' | ((head: Ranked) => number);
  isDescending: boolean;
  /** Maximum number of keys to return. */
  limit: number;
}

export function planOf(request: RangeRequest): RangePlan {
  const { sortOrder, sortTarget } = request;
  const limit = request.limit > 0n ? Number(request.limit) : Infinity;
  const isWanted = filterOf(request);
  // If the request has no sort order and no filter, etcd applies the limit in key order and only then sorts by the
  // target. One key beyond the limit is read to find out whether there are more keys.
  const isCut = sortOrder === SORT_ORDER.none && !isWanted;
  return {
    lookedAtMax: isCut ? limit + 1 : Infinity,
    isWanted,
    rank: RANKS[sortTarget] ?? 'key',
    isDescending: sortOrder === SORT_ORDER.descend,
    limit,
  };
}

/**
 * The sort criterion for each sort target. A request with a sort target but no sort order is sorted in ascending order.
 */
const RANKS: Record<number, RangePlan['rank']> = {
  [SORT_TARGET.key]: 'key',
  [SORT_TARGET.value]: 'value',
  [SORT_TARGET.version]: ({ version }) => version,
  [SORT_TARGET.create]: ({ createRevision }) => createRevision,
  [SORT_TARGET.mod]: ({ modRevision }) => modRevision,
};

function filterOf(request: RangeRequest): RangePlan['isWanted'] {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const filters: Array<(head: Ranked) => boolean> = [];
  if (maxModRevision !== 0n) filters.push(({ modRevision }) => modRevision <= maxModRevision);
  if (minModRevision !== 0n) filters.push(({ modRevision }) => modRevision >= minModRevision);
  if (maxCreateRevision !== 0n) filters.push(({ createRevision }) => createRevision <= maxCreateRevision);
  if (minCreateRevision !== 0n) filters.push(({ createRevision }) => createRevision >= minCreateRevision);
  return filters.length === 0 ? undefined : (head) => filters.every((isWanted) => isWanted(head));
}
