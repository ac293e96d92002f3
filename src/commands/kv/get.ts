/**
 * `kv get`: answers a RangeRequest from a file, as a server with the same data would. Keys and values are streamed, so
 * memory use does not depend on their number or size.
 */
import { isThere } from '../../base/fs/directory.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import type { RangeRequest } from '../../format/proto/rpcpb.ts';
import { listSegments } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import { walOwnerOf } from '../../datadir/identity.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { readState, type State, type StateOptions } from '../../replay/state.ts';
import { planOf, type RangePlan } from '../../store/apply/range-plan.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { type Order, OrderedKeys } from './ordered.ts';
import type { ShownKey } from '../../ui/shown-key.ts';
import { ValueReader } from './value-reader.ts';

export interface GetOptions extends Pick<StateOptions, 'until'> {
  request: RangeRequest;
  walDir?: string | undefined;
  /** Receives each finding. */
  report: FindingSink;
}

/** Receiver of a streamed range response. */
export interface AnswerSink {
  begin(header: ResponseHeader): void;
  /** Receives a key. Returns false to stop. */
  add(found: ShownKey): boolean;
  /** Ends the response. `count` is the number of keys in the range, ignoring limit and filters. */
  end(rest: { more: boolean; count: number }): void;
}

/** Streams the response to `sink`. Throws `mvcc.compacted` or `mvcc.future` if the revision is unavailable. */
export async function getKeys(
  path: string,
  { request, until, walDir, report }: GetOptions,
  context: Context,
  sink: AnswerSink,
): Promise<void> {
  const revision = Number(request.revision);
  await readState(path, { walDir, revision, until, report }, context, async (state) => {
    const pacer = new Pacer({ signal: context.signal });
    const { disk } = context;
    const header = headerOf(state, report);
    using directory = await KeyDirectory.read(state.rows, { disk, pacer, report, range: scanOf(request) });
    const plan = planOf(request);
    const order = request.countOnly ? undefined : orderOf(plan, state);
    using ordered = order && new OrderedKeys(disk, order);
    let [count, kept] = [0, 0];
    const values = request.keysOnly ? undefined : new ValueReader(state);
    const give = (entry: KeyEntry): boolean => ++kept > plan.limit || sink.add(shownOf(entry, values));
    sink.begin(header);
    for (const entry of directory.live()) {
      count++;
      const isLookedAt = !request.countOnly && count <= plan.lookedAtMax;
      if (!isLookedAt || plan.isWanted?.(entry) === false) continue;
      if (ordered) ordered.add(entry);
      else if (!give(entry)) return;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    for (const entry of ordered?.entries() ?? []) {
      if (!give(entry)) return;
      if (kept > plan.limit) break;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    sink.end({ more: kept > plan.limit, count });
  });
}

/**
 * Returns the order in which to sort the keys. Returns undefined if no sorting is needed, because the key directory
 * already yields the keys in the requested order.
 */
function orderOf({ rank, isDescending }: RangePlan, state: State): Order | undefined {
  if (rank === 'value') {
    return {
      rank: (entry) => beginningOf(state, entry),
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
function beginningOf(state: State, entry: KeyEntry): number {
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

/** Converts an entry for output. The value is omitted if `values` is undefined. */
function shownOf(entry: KeyEntry, values: ValueReader | undefined): ShownKey {
  const { key, createRevision, modRevision, version, lease } = entry;
  const valueSize = values ? entry.valueSize : 0;
  const value = values?.parts(entry) ?? [];
  return { key, createRevision, modRevision, version, lease, valueSize, value };
}

/** Returns the header. Malformed member rows are passed to `report`. */
export function headerOf(
  { rows, input, databaseName, newestRevision }: State,
  report: FindingSink,
): ResponseHeader {
  const { members } = schemaOfView(rows, databaseName, report);
  const segments =
    input.walDir === undefined || !isThere(input.walDir) ? [] : listSegments(input.walDir).segments;
  const ids = members.map(({ id }) => id);
  return { ...walOwnerOf(rows, ids, segments), revision: newestRevision };
}
