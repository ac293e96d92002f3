/**
 * `kv get`: answers a RangeRequest from a file, as a server with the same data would. Keys and values are streamed, so
 * memory use does not depend on their number or size.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { isThere } from '../../base/fs/directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { readWalOwner } from '../../datadir/identity.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { UsageError } from '../../errors.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import { type RangeRequest, SORT_ORDER, SORT_TARGET } from '../../format/proto/rpcpb.ts';
import { listSegments } from '../../format/wal/reader.ts';
import type { State } from '../../state/state.ts';
import { planOf, type RangePlan } from '../../store/apply/range-plan.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { contradiction, flagText } from '../../ui/flags.ts';
import { type RangeOptions, selectRange } from '../../ui/key-range.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { ShownKey } from '../../inspect/keys/shown-key.ts';
import { type Order, OrderedKeys } from '../../inspect/keys/ordered.ts';
import type { RangeSummary } from '../../ui/print/key-answer.ts';
import { readInput, type KeyReadOptions, type RevisionOptions } from '../../ui/state-options.ts';
import { ValueReader } from '../../inspect/keys/value-reader.ts';

/** The options of `kvGet`. */
export interface KvGetOptions extends KeyReadOptions, RevisionOptions, RangeOptions {
  /** Maximum number of keys. 0 means no limit. */
  limit?: number | undefined;
  /** Sort order: `ASCEND`, which is the default, or `DESCEND`. */
  order?: string | undefined;
  /** Field to sort by: `CREATE`, `MODIFY`, `VALUE`, `VERSION`, or by default `KEY`. */
  sortBy?: string | undefined;
  /** Leaves the values empty. */
  keysOnly?: boolean | undefined;
  /** Selects keys that were last modified at or after this revision. */
  minModRev?: number | undefined;
  /** Selects keys that were last modified at or before this revision. */
  maxModRev?: number | undefined;
  /** Selects keys that were created at or after this revision. */
  minCreateRev?: number | undefined;
  /** Selects keys that were created at or before this revision. */
  maxCreateRev?: number | undefined;
}

export interface KvGetListing extends KvGetOptions, ItemOptions<ShownKey> {
  printer?: { countOnly: boolean; begin(header: ResponseHeader): void };
}

/** Passes on the selected keys. Throws `mvcc.compacted` or `mvcc.future` if the revision is unavailable. */
export async function kvGet(
  path: string,
  key: string,
  options: KvGetListing,
  context: Context,
): Promise<RangeSummary> {
  const request = buildRequest(key, options);
  const range = scanOf(request);
  return await readInput(path, { ...options, shown: range }, context, async (state) => {
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
    const { disk } = context;
    const header = readHeader(state);
    using directory = await KeyDirectory.read(state.rows, { disk, pacer, report: state.report, range });
    const plan = planOf(request);
    const order = request.countOnly ? undefined : chooseOrder(plan, state);
    using ordered = order && new OrderedKeys(disk, order);
    let [count, kept] = [0, 0];
    const values = new ValueReader(state);
    const give = (entry: KeyEntry): boolean | Promise<boolean> =>
      ++kept > plan.limit ||
      options.onItem(values.show(request.keysOnly ? { ...entry, valueSize: 0 } : entry));
    options.printer?.begin(header);
    for (const entry of directory.live()) {
      count++;
      const isLookedAt = !request.countOnly && count <= plan.lookedAtMax;
      if (!isLookedAt || plan.isWanted?.(entry) === false) continue;
      ordered?.add(entry);
      const isWanted = ordered ? true : give(entry);
      if (isWanted !== true && !(await isWanted)) break;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    for (const entry of ordered?.entries() ?? []) {
      if (!(await give(entry)) || kept > plan.limit) break;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    return { more: kept > plan.limit, count };
  });
}

const ORDERS = { ASCEND: SORT_ORDER.ascend, DESCEND: SORT_ORDER.descend };
const TARGETS = {
  CREATE: SORT_TARGET.create,
  KEY: SORT_TARGET.key,
  MODIFY: SORT_TARGET.mod,
  VALUE: SORT_TARGET.value,
  VERSION: SORT_TARGET.version,
};

/** Builds the request that etcdctl would send. */
function buildRequest(key: string, options: KvGetListing): RangeRequest {
  const order = lookUpWord('order', options.order, ORDERS) ?? SORT_ORDER.none;
  const target = lookUpWord('sort-by', options.sortBy, TARGETS) ?? SORT_TARGET.key;
  const { keysOnly = false } = options;
  const countOnly = options.printer?.countOnly ?? false;
  if (keysOnly && countOnly) throw contradiction('keys-only', 'count-only');
  return {
    ...selectRange(key, options),
    limit: BigInt(options.limit ?? 0),
    revision: BigInt(options.rev ?? 0),
    // Keys are already read in ascending order. Skipping the sort lets the scan stop as soon as it reaches the limit.
    sortOrder: target === SORT_TARGET.key && order === SORT_ORDER.ascend ? SORT_ORDER.none : order,
    sortTarget: target,
    serializable: true,
    keysOnly,
    countOnly,
    minModRevision: BigInt(options.minModRev ?? 0),
    maxModRevision: BigInt(options.maxModRev ?? 0),
    minCreateRevision: BigInt(options.minCreateRev ?? 0),
    maxCreateRevision: BigInt(options.maxCreateRev ?? 0),
  };
}

/** Looks up a value case-insensitively, as etcdctl does. */
function lookUpWord(flag: string, text = '', words: Readonly<Record<string, number>>): number | undefined {
  const word = text.toUpperCase();
  if (word === '' || Object.hasOwn(words, word)) return words[word];
  const choices = Object.keys(words).join(', ');
  throw new UsageError('usage', `${flagText(flag)} takes ${choices}, not ${JSON.stringify(text)}`);
}

/**
 * Returns the order in which to sort the keys. Returns undefined if no sorting is needed, because the key directory
 * already yields the keys in the requested order.
 */
function chooseOrder({ rank, isDescending }: RangePlan, state: State): Order | undefined {
  if (rank === 'value') {
    return {
      rank: (entry) => rankBeginning(state, entry),
      compare: (a, b) => compareValues(state, a, b),
      isDescending,
    };
  }
  if (rank !== 'key') return { rank, isDescending };
  let place = 0;
  return isDescending ? { rank: () => place++, isDescending } : undefined;
}

const BEGINNING_SIZE = 6;

/** Converts the first bytes of a value to a number, so that comparing the numbers compares those bytes. */
function rankBeginning(state: State, entry: KeyEntry): number {
  const bytes = Buffer.alloc(BEGINNING_SIZE);
  for (const part of state.valueParts(entry, BEGINNING_SIZE)) {
    bytes.set(part);
    break;
  }
  return bytes.readUIntBE(0, BEGINNING_SIZE);
}

const COMPARED_SIZE = 4096;

function compareValues(state: State, a: KeyEntry, b: KeyEntry): number {
  const others = state.valueParts(b, COMPARED_SIZE);
  for (const part of state.valueParts(a, COMPARED_SIZE)) {
    const other = others.next().value;
    const difference = other ? compareBytes(part, other) : 1;
    if (difference !== 0) return difference;
  }
  return others.next().value ? -1 : 0;
}

/** Returns the header. Malformed member rows are findings. */
export function readHeader({ rows, input, databaseName, newestRevision, report }: State): ResponseHeader {
  const { members } = schemaOfView(rows, databaseName, report);
  const segments =
    input.walDir === undefined || !isThere(input.walDir) ? [] : listSegments(input.walDir).segments;
  const ids = members.map(({ id }) => id);
  return { ...readWalOwner(rows, ids, segments), revision: newestRevision };
}
