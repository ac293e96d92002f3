/**
 * The rows of a part: the live keys of one prefix and their leases. A part has no history, no users and no members. It selects
 * its rows instead of deleting the others, whose tombstones would keep their keys.
 */
import { latin1, prefixEnd, showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { ToolError } from '../../errors.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { type BackendView, type Pair, readChanged, type ScanRange } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';
import type { Origin } from '../../store/schema/origin.ts';
import { hasCorruptAlarm, type SchemaState } from '../../store/schema/state.ts';

/** Returns the rows, and a line that describes them. Throws `edit.rejected` if no key has the prefix. */
export function selectPart(prefix: string, { rows, keys }: { rows: BackendView; keys: MvccStore }) {
  const key = Buffer.from(prefix);
  const heads = keys.heads({ key, end: prefixEnd(key) });
  if (heads.length === 0)
    throw new ToolError('edit.rejected', `cannot keep the prefix ${showBytes(key)}: no key begins with it`, {
      hint: 'list the prefixes with etcdkit du',
    });
  const leases = new Set(heads.flatMap(({ lease }) => (lease === 0n ? [] : latin1(leaseKey(lease)))));
  const kept = {
    key: keys.rowKeys({ key, end: prefixEnd(key) }),
    lease: [...leases],
    cluster: ['clusterVersion'],
    meta: ['consistent_index', 'term', 'confState', 'storageVersion'],
  };
  const part = new Overlay(new SelectedRows(rows, new Map(Object.entries(kept))));
  for (const mark of [SCHEDULED_KEY, FINISHED_KEY])
    part.put('meta', Buffer.from(mark), encodeMark(keys.revision));
  const counts = `${plural(heads.length, 'key')} with the prefix ${showBytes(key)} and ${plural(leases.size, 'lease')}`;
  return { rows: part, line: `kept only ${counts}, without history, users and members` };
}

/** Returns the doubt that a part inherits. It has no alarms, and the sentence of its source can name other keys. */
export function describeSourceDoubt(source: SchemaState, origin: Origin | undefined): string | undefined {
  if (hasCorruptAlarm(source)) return 'its source had the alarm CORRUPT';
  return origin?.doubt === undefined ? undefined : 'its source was in doubt';
}

/** The rows of a view that have one of some `latin1` keys. */
class SelectedRows implements BackendView {
  readonly #rows: BackendView;
  readonly #names: ReadonlyMap<string, readonly string[]>;

  constructor(rows: BackendView, names: ReadonlyMap<string, readonly string[]>) {
    this.#rows = rows;
    this.#names = names;
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    return this.#names.get(bucket)?.includes(latin1(key)) ? this.#rows.get(bucket, key) : undefined;
  }

  scan(bucket: string, { from, to }: ScanRange = {}): Iterable<Pair> {
    const [first, end] = [from, to].map((bound) => bound && latin1(bound));
    const isInRange = (name: string): boolean => name >= (first ?? '') && (end === undefined || name < end);
    return readChanged(this.#rows, bucket, this.#names.get(bucket)?.filter(isInRange) ?? []);
  }
}
