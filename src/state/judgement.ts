/** Turns the audit of a state into findings on the part that a reader shows. It has no doubt of its own. */
import { compareBytes, latin1, showBytes } from '../base/bytes/order.ts';
import { NO_KEYS } from '../check/agreement/subject.ts';
import { countWrites, isInRange, REVOCATION } from '../check/agreement/writes.ts';
import { zeroedFinding } from '../check/zeroed-values.ts';
import type { WalEntry } from '../datadir/effective-wal.ts';
import type { ErrorCode, Finding } from '../errors.ts';
import { type AffectedKey, distinct, type Loss, UNCERTAINTIES } from '../recovery/evidence/losses.ts';
import { writeIn } from '../recovery/evidence/shared-history.ts';
import type { ShownPart } from '../recovery/evidence/shown-records.ts';
import { STALE_KEYS } from '../store/mvcc/records.ts';

/** The part of a state that a reader shows. */
export interface ShownState {
  /** Undefined if it shows all keys, and the small buckets. */
  part?: ShownPart | undefined;
  /** Narrows the part further. It takes `latin1` keys. */
  isShown?: ((key: string) => boolean) | undefined;
  /** The revision of a point, which no later write can change. Undefined for the newest state. */
  revision?: number | undefined;
}

interface Audited {
  losses: readonly Loss[];
  keys: readonly AffectedKey[];
}

/** Number of keys that one finding names. */
const NAMED_KEYS_MAX = 10;
const TAIL_REMEDY = 'a backup by save --keep-tail has every write';

export class Judgement {
  readonly losses: readonly Loss[];
  readonly #keys: readonly AffectedKey[];
  readonly #file: string;
  readonly #tail: () => Iterable<WalEntry>;

  /** `tail` returns the entries after the state. */
  constructor({ losses, keys }: Audited, file: string, tail: () => Iterable<WalEntry> = () => []) {
    this.losses = losses;
    this.#keys = keys;
    this.#file = file;
    this.#tail = tail;
  }

  /** Returns the reasons why `recover` would not vouch for the shown part, first those with a key. */
  listFindings(shown: ShownState): Finding[] {
    const keys = [...distinct(this.#keys.filter((key) => concernsKey(key, shown)))];
    const byDoubt = Map.groupBy(keys, ({ doubt }) => doubt);
    const losses = this.losses.filter((loss) => this.#concernsAll(loss, shown));
    return [
      ...[...byDoubt.values()].flatMap((group) => this.#describeKeys(group)),
      ...losses.map((loss) => findingOfLoss(loss, this.#file, 'recover.doubt')),
    ];
  }

  /** The audit names the keys of the skipped writes, but not those that the revocation of a lease deletes. */
  #concernsAll({ kind }: Loss, { part, revision }: ShownState): boolean {
    const hasOnlyKeys = typeof part === 'object';
    if (kind === 'bucket') return !hasOnlyKeys;
    if (kind === 'values') return part !== NO_KEYS;
    if (kind !== 'uncommitted') return true;
    const isUnnamed = (entry: WalEntry): boolean => {
      const write = writeIn(entry);
      return write ? write === REVOCATION : !hasOnlyKeys && countWrites([entry]) > 0;
    };
    return revision === undefined && Iterator.from(this.#tail()).some(isUnnamed);
  }

  #describeKeys(group: readonly AffectedKey[]): Finding[] {
    const { doubt, key } = group[0]!;
    const file = this.#file;
    if (doubt === 'zeroed-object')
      return group.map((each) => zeroedFinding({ key: latin1(each.key), main: each.revision! }, file));
    const names = group.slice(0, NAMED_KEYS_MAX).map((each) => showBytes(each.key));
    const rest = group.length > names.length ? `, ... (${group.length} in all)` : '';
    const isTail = doubt === 'not-applied' && this.losses.some(({ kind }) => kind === 'uncommitted');
    const reason = isTail
      ? `a skipped write may have been acknowledged; ${TAIL_REMEDY}`
      : UNCERTAINTIES[doubt];
    const message = `${group.length === 1 ? 'key' : 'keys'} ${names.join(', ')}${rest}: ${reason}`;
    return [{ code: 'recover.doubt', severity: 'lossy', where: { file, key: latin1(key) }, message }];
  }
}

function concernsKey(affected: AffectedKey, { part = {}, isShown, revision }: ShownState): boolean {
  const { key, rangeEnd, doubt } = affected;
  if (part === NO_KEYS) return false;
  if (revision !== undefined && (doubt === 'not-applied' || (affected.revision ?? 0) > revision))
    return false;
  if (!rangeEnd) return isInRange(key, part) && (isShown?.(latin1(key)) ?? true);
  const isEndless = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const beginsInTime = !part.to || compareBytes(key, part.to) < 0;
  return beginsInTime && (isEndless || !part.from || compareBytes(part.from, rangeEnd) < 0);
}

const LOSS_CODES: Partial<Record<Loss['kind'], ErrorCode>> = {
  entries: 'wal.entry.gap',
  'later-writes': 'log.tail',
};

export function findingOfLoss(
  { kind, message, revisions }: Loss,
  file: string,
  defaultCode: ErrorCode,
): Finding {
  const code = revisions ? 'mvcc.gap' : (LOSS_CODES[kind] ?? defaultCode);
  const consequence = kind === 'revisions' ? `; ${STALE_KEYS}` : '';
  // A reader has no --keep-tail, which the audit advises.
  const text =
    kind === 'uncommitted'
      ? `a skipped change of leases, users or roles may have been acknowledged; ${TAIL_REMEDY}`
      : message + consequence;
  return { code, severity: 'lossy', where: { file }, message: text };
}
