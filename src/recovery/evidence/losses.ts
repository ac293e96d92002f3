/** The terms in which a recovery reports what it could not save. */
import { latin1 } from '../../base/bytes/order.ts';
import { flatten, REVOCATION } from '../../check/agreement/writes.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { describeRanges, type RevisionRange } from './ranges.ts';
import { writeIn } from './shared-history.ts';

/**
 * - `revisions`: these revisions are certainly lost.
 * - `partial-revisions`: the last changes of these revisions may be missing.
 * - `compacted-keys`: keys that were last written at these revisions may be missing.
 * - `lost-pages`: keys that were written at these revisions may be missing, outdated or back after a deletion.
 * - `later-writes`: writes after the result's revision may be missing.
 * - `uncommitted`: writes that are not known to be committed were skipped.
 * - `values`: a value may be wrong, and it is unknown which one.
 * - `bucket`: leases, users, roles or v2 keys are lost or old.
 * - `history`: an input may be from the other side of a restore or an offline edit.
 * - `entries`: WAL entries are missing, or their outcome is unknown, so any key that they wrote may be wrong.
 * - `unproven`: nothing confirms the result, so keys may be missing, old or wrong.
 */
export type LossKind =
  | 'revisions'
  | 'partial-revisions'
  | 'compacted-keys'
  | 'lost-pages'
  | 'later-writes'
  | 'uncommitted'
  | 'values'
  | 'bucket'
  | 'history'
  | 'entries'
  | 'unproven';

/** Data that is lost or may be lost. */
export interface Loss {
  kind: LossKind;
  message: string;
  revisions?: readonly RevisionRange[];
  /** Indexes of the WAL entries that are lost. */
  entries?: readonly RevisionRange[];
  /** Highest number of records that `revisions` can have lost, if the pages prove one. */
  recordCountMax?: number;
  /** Number of records of `revisions` that the result has from free pages, a WAL or another input. */
  suppliedCount?: number;
  /** Whether nothing bounds the loss, so that any key may be wrong or missing. */
  isOfAnyKey?: true;
}

/** Consequences of lost records. A finished compaction has left at most one record of each key, and no deletion. */
const OUTCOMES = {
  'compacted-keys': 'keys that were last written there may be missing',
  'lost-pages': 'keys written there may be missing, outdated or back after a deletion',
};

/** Returns the loss of the records at some revisions, or nothing if there are no revisions. */
export function lossesIn(kind: keyof typeof OUTCOMES, revisions: readonly RevisionRange[]): Loss[] {
  const message = `${describeRanges(revisions)}: ${OUTCOMES[kind]}`;
  return revisions.length > 0 ? [{ kind, message, revisions }] : [];
}

/** The kinds of loss, in words that name no file and no key. */
export const LOSS_KINDS: Readonly<Record<Loss['kind'], string>> = {
  revisions: 'revisions are lost',
  'partial-revisions': 'transactions may be incomplete',
  'compacted-keys': 'old keys may be missing',
  'lost-pages': 'the keys of some revisions may be missing or old',
  'later-writes': 'later writes may be missing',
  uncommitted: 'writes that may not be committed are missing',
  values: 'values may be wrong',
  bucket: 'leases, users, roles or v2 keys may be missing or old',
  history: 'the inputs may be of two histories',
  entries: 'the effect of some WAL entries is unknown',
  unproven: 'nothing confirms the state',
};

/** Reasons why a key in the result may differ from the key in the cluster. */
export const UNCERTAINTIES = {
  'page-scan': 'may be old or deleted, because only the page scan found the record',
  'may-be-deleted': 'may be old or deleted, because only an older input has the record',
  rebuilt: 'rebuilt from the WAL, so the version and the create revision may differ',
  'zero-sector': 'the value includes a zeroed or stale sector and may be damaged',
  'zeroed-object': 'partly overwritten with zeros, so Kubernetes cannot read the object',
  'missing-lease': 'attached to a lease that does not exist, so the key would never expire',
  conflict: 'the inputs disagree about this record',
  'other-history': 'another input has another version of the key, which may be the right one',
  history: 'the record contradicts the history of the key and may be damaged',
  replayed: 'written by a WAL entry whose outcome or revision is uncertain',
  uncommitted: 'named by a WAL entry that may never have been committed',
  'not-applied': 'named by a WAL entry that was not applied',
} as const;

export type Uncertainty = keyof typeof UNCERTAINTIES;

export interface AffectedKey {
  key: Uint8Array;
  /** Exclusive end, if a request names a range of keys. */
  rangeEnd?: Uint8Array | undefined;
  doubt: Uncertainty;
  /** Mod revision of the key in the result. */
  revision?: number;
  /** Index of the WAL entry that names the key. */
  index?: number;
}

/** Number of records that one source contributed. */
export interface SourceCount {
  /** The input. */
  path: string;
  /** `tree`: reachable from a valid meta page. `WAL`: written by an entry. `page scan`: found in another page. */
  by: 'tree' | 'WAL' | 'page scan';
  /** Number of records. */
  recordCount: number;
}

/** The keys that are affected for one reason. */
export interface AffectedGroup {
  doubt: Uncertainty;
  count: number;
  /** The first few keys. */
  examples: AffectedKey[];
}

const EXAMPLES_MAX = 10;

/** Counts each key once, for the first reason that it has. */
export function groupByUncertainty(keys: Iterable<AffectedKey>): AffectedGroup[] {
  const groups = new Map<Uncertainty, AffectedGroup>();
  for (const key of distinct(keys)) {
    const group = groups.getOrInsert(key.doubt, { doubt: key.doubt, count: 0, examples: [] });
    if (group.count++ < EXAMPLES_MAX) group.examples.push(key);
  }
  return [...groups.values()];
}

/** Yields the keys and ranges that the entries can write. The revocation of a lease names none. */
export function* namedKeys(entries: Iterable<WalEntry>, doubt: Uncertainty): Generator<AffectedKey> {
  for (const entry of entries) {
    const op = writeIn(entry);
    if (op === REVOCATION) continue;
    for (const { requestPut: put, requestDeleteRange: range } of op ? flatten(op) : []) {
      const key = (put ?? range)?.key.slice();
      const rangeEnd = range?.rangeEnd.length ? range.rangeEnd.slice() : undefined;
      if (key) yield { key, rangeEnd, doubt, index: entry.index };
    }
  }
}

/** Yields each key or range once. Keys can number millions, so only their hashes are kept. */
export function* distinct(...lists: Array<Iterable<AffectedKey>>): Generator<AffectedKey> {
  const [keys, ranges] = [new KeyTable(RECORD_START), new Set<string>()];
  const isNew = ({ key, rangeEnd }: AffectedKey): boolean => {
    if (!rangeEnd?.length) return keys.find(key, 0, key.length) && keys.isNew;
    const countBefore = ranges.size;
    return ranges.add(`${key.length} ${latin1(key)}${latin1(rangeEnd)}`).size > countBefore;
  };
  for (const list of lists) for (const affected of list) if (isNew(affected)) yield affected;
}
