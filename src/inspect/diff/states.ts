/**
 * Compares the keys, users and roles of two states. Values with the same size, CRC-32C and revision are assumed equal.
 * If only the revision differs, the values are read and compared.
 */
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import type { State } from '../../state/state.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import type { KeySelectionOptions } from '../keys/selection.ts';
import { ValueReader } from '../keys/value-reader.ts';
import { firstDifference, type StoredValue } from '../value-diff/stored.ts';
import type { ValueChange } from '../value-diff/values.ts';
import { compareAuth, type DiffAuthChange } from './auth.ts';
import { type ChangeCounts, type ChangeKind, noChanges } from './group-counts.ts';
import type { MatchedKey } from './pairs.ts';
import { readSides, type Side, type SideOptions } from './sides.ts';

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
  /** Prefix of its Kubernetes keys, or undefined for any that a distribution uses. */
  registryPrefix: string | undefined;
}

export interface DiffObserver {
  /** Whether it needs the `registryPrefix` of each state. */
  groupsObjects: boolean;
  /** Called once, before the first change. */
  begin(before: ComparedState, after: ComparedState): void;
}

interface DiffStatesOptions extends KeySelectionOptions {
  ignoreLease?: boolean | undefined;
  /** Whether to find the differences within each changed value. */
  values?: boolean | undefined;
  onAuthChange?: ((change: DiffAuthChange) => void) | undefined;
  /** Receives each change. Returns false to stop. */
  onItem: (change: KeyDifference) => boolean | Promise<boolean>;
  printer?: DiffObserver;
  /** Receives the open sides before the first change, so that a view can read their values. */
  onOpen?: (before: Side, after: Side) => Promise<void>;
  /** Whether to leave out the users and roles. */
  skipsAuth?: boolean;
}

export interface DiffReport extends ChangeCounts {
  /** Number of keys in each state. */
  before: number;
  after: number;
  /** Number of keys with the same value and, unless leases are ignored, the same lease. */
  same: number;
  /** Number of `same` keys whose modification revision differs. */
  rewritten: number;
  /** The users and roles that differ. Undefined if they were not compared. */
  auth: DiffAuthChange[] | undefined;
}

/** Number of keys processed between two checks of whether it is time to yield to the event loop. */
const KEYS_A_LOOK = 256;

/** Passes on each change in key order. Each side has its own settings for reading. */
export async function diffStates(
  sides: { before: SideOptions; after: SideOptions },
  options: DiffStatesOptions,
  context: Context,
): Promise<DiffReport> {
  context.expectPhases?.(3);
  const details = options.values ? (await import('../value-diff/values.ts')).diffValues : undefined;
  const needsRegistry = Boolean(options.namespace || options.printer?.groupsObjects);
  return await readSides(
    { ...sides, selection: options, needsRegistry },
    context,
    async (before, after, { pairs, untouchedCount }) => {
      options.printer?.begin(describe(before), describe(after));
      await options.onOpen?.(before, after);
      const auth = options.skipsAuth
        ? undefined
        : findAuthChanges([before, after], { ...options, until: sides.before.until }, context);
      for (const change of auth ?? []) options.onAuthChange?.(change);
      const compareKey = comparison(before.state, after.state, { ignoreLease: options.ignoreLease, details });
      const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('comparing') });
      const same = untouchedCount;
      const counts = { before: same, after: same, ...noChanges(), same, rewritten: 0 };
      let count = 0;
      for (const pair of pairs) {
        if (++count % KEYS_A_LOOK === 0 && pacer.isDue()) await pacer.yieldIfDue(count, 0, 'keys');
        if (pair.before) counts.before++;
        if (pair.after) counts.after++;
        const change = compareKey(pair);
        if (change) {
          counts[change.change]++;
          const isWanted = options.onItem(change);
          if (isWanted !== true && !(await isWanted)) break;
        } else {
          counts.same++;
          if (pair.before?.modRevision !== pair.after?.modRevision) counts.rewritten++;
        }
      }
      return { ...counts, auth };
    },
  );
}

/** Returns undefined if only some keys are compared, or a side is an earlier state: users and roles have no history. */
function findAuthChanges(
  sides: readonly [Side, Side],
  { under, namespace, until }: KeySelectionOptions & Pick<SideOptions, 'until'>,
  { notice }: Context,
): DiffAuthChange[] | undefined {
  if (under || namespace) return undefined;
  const changes = compareAuth(sides[0].state, sides[1].state);
  const isPast = until !== undefined || sides.some(({ state, revision }) => revision < state.newestRevision);
  if (!isPast) return changes;
  if (changes.length > 0)
    notice?.('users and roles have no history, so they are not compared; they differ in the newest states');
  return undefined;
}

const describe = ({ state: { path }, revision, registryPrefix }: Side): ComparedState => ({
  path,
  revision,
  registryPrefix,
});

interface ComparisonOptions {
  ignoreLease: boolean | undefined;
  details: ((before: StoredValue, after: StoredValue) => ValueChange[]) | undefined;
}

/** Returns a function that compares the two entries of a key. That function returns undefined for an unchanged key. */
function comparison(
  before: State,
  after: State,
  { ignoreLease, details }: ComparisonOptions,
): (pair: MatchedKey) => KeyDifference | undefined {
  const [old, now] = [new ValueReader(before), new ValueReader(after)];
  const isSameValue = (earlier: KeyEntry, later: KeyEntry): boolean => {
    if (earlier.valueSize !== later.valueSize || earlier.digest !== later.digest) return false;
    if (earlier.modRevision === later.modRevision) return true;
    return firstDifference(old.parts(earlier), now.parts(later)) === undefined;
  };
  return ({ before, after }) => {
    if (!before || !after) {
      const change = before ? 'removed' : 'added';
      return { change, key: (before ?? after)!.key, before, after, differs: [], values: undefined };
    }
    const differs: KeyDifference['differs'] = [];
    if (!isSameValue(before, after)) differs.push('value');
    if (!ignoreLease && before.lease !== after.lease) differs.push('lease');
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
