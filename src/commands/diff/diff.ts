/**
 * `diff`: compares the keys of two states. Values with the same size, CRC-32C and revision are assumed equal. If only
 * the revision differs, the values are read and compared.
 */
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import type { State } from '../../replay/state.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { ValueReader } from '../kv/value-reader.ts';
import { chooseGrouping, type GroupingOptions } from '../du/grouping.ts';
import { firstDifference, type StoredValue } from '../kv/value-diff/stored.ts';
import type { ValueChange } from '../kv/value-diff/values.ts';
import {
  type ChangeKind,
  type ChangeCounts,
  GroupCounts,
  type GroupReport,
  noChanges,
} from './group-counts.ts';
import type { MatchedKey } from './pairs.ts';
import { readSides, type Side, type SidesOptions } from './sides.ts';

export interface DiffOptions extends SidesOptions {
  isLeaseIgnored: boolean;
  /** Whether to report the differences within changed values. */
  hasValues: boolean;
  /** Grouping for the change counts. At most `groupsMax` groups are listed. */
  grouping: GroupingOptions;
  groupsMax: number;
}

/** A key that exists in only one state, or whose value or lease differs. */
export interface KeyDifference extends MatchedKey {
  change: ChangeKind;
  /** The key, decoded as `latin1`. */
  key: string;
  /** The attributes that differ, for a changed key. */
  differs: Array<'value' | 'lease'>;
  /** Differences within the value. Set only if they were requested and the value changed. */
  values: ValueChange[] | undefined;
}

export interface ComparedState {
  path: string;
  revision: number;
}

export interface DiffSink {
  /** Called once, before the first change. */
  begin(before: ComparedState, after: ComparedState): void;
  /** Receives each change in key order. Returns false to stop. */
  add(change: KeyDifference): boolean | Promise<boolean>;
}

export interface DiffReport extends ChangeCounts {
  /** Number of keys in each state. */
  before: number;
  after: number;
  /** Number of keys with the same value and, unless leases are ignored, the same lease. */
  same: number;
  /** Number of `same` keys whose modification revision differs. */
  rewritten: number;
  groups: GroupReport;
}

/** Number of keys processed between two checks of whether it is time to yield to the event loop. */
const KEYS_A_LOOK = 256;

/** Compares two states and passes each change to `sink`. Throws the same errors as `readState`. */
export async function diffStates(
  options: DiffOptions,
  sink: DiffSink,
  context: Context,
): Promise<DiffReport> {
  context.expectPhases?.(2);
  const details = options.hasValues ? (await import('../kv/value-diff/values.ts')).diffValues : undefined;
  return await readSides(options, context, async (before, after, { pairs, untouchedCount }) => {
    sink.begin(describe(before), describe(after));
    const changeOf = comparison(before.state, after.state, { ...options, details });
    const pacer = new Pacer({ signal: context.signal });
    const groups = new GroupCounts();
    const groupOf = chooseGrouping(options.grouping);
    const same = untouchedCount;
    const counts = { before: same, after: same, ...noChanges(), same, rewritten: 0 };
    let count = 0;
    for (const pair of pairs) {
      if (++count % KEYS_A_LOOK === 0 && pacer.isDue()) await pacer.yieldIfDue();
      if (pair.before) counts.before++;
      if (pair.after) counts.after++;
      const change = changeOf(pair);
      if (change) {
        counts[change.change]++;
        groups.add(groupOf((pair.after ?? pair.before)!), change.change);
        const isWanted = sink.add(change);
        if (isWanted !== true && !(await isWanted)) break;
      } else {
        counts.same++;
        if (pair.before?.modRevision !== pair.after?.modRevision) counts.rewritten++;
      }
    }
    return { ...counts, groups: groups.report(options.groupsMax) };
  });
}

const describe = ({ state: { path }, revision }: Side): ComparedState => ({ path, revision });

interface ComparisonOptions {
  isLeaseIgnored: boolean;
  details: ((before: StoredValue, after: StoredValue) => ValueChange[]) | undefined;
}

/** Returns a function that compares the two entries of a key. That function returns undefined for an unchanged key. */
function comparison(
  before: State,
  after: State,
  { isLeaseIgnored, details }: ComparisonOptions,
): (pair: MatchedKey) => KeyDifference | undefined {
  const [old, now] = [new ValueReader(before), new ValueReader(after)];
  const isSameValue = (one: KeyEntry, other: KeyEntry): boolean => {
    if (one.valueSize !== other.valueSize || one.digest !== other.digest) return false;
    if (one.modRevision === other.modRevision) return true;
    return firstDifference(old.parts(one), now.parts(other)) === undefined;
  };
  return ({ before, after }) => {
    if (!before || !after) {
      const change = before ? 'removed' : 'added';
      return { change, key: (before ?? after)!.key, before, after, differs: [], values: undefined };
    }
    const differs: KeyDifference['differs'] = [];
    if (!isSameValue(before, after)) differs.push('value');
    if (!isLeaseIgnored && before.lease !== after.lease) differs.push('lease');
    if (differs.length === 0) return undefined;
    const values =
      differs[0] === 'value' ? details?.(storedIn(old, before), storedIn(now, after)) : undefined;
    return { change: 'changed', key: before.key, before, after, differs, values };
  };
}

const storedIn = (reader: ValueReader, entry: KeyEntry): StoredValue => ({
  size: entry.valueSize,
  parts: reader.parts(entry),
});
