/** The subject of an audit, and the record of what it has failed to prove. */
import type { Disk } from '../../bytes/disk/disk.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { checkAgreement } from '../../check/agreement.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import { OTHER_WRITES } from '../../check/agreement/writes.ts';
import { affectedBy, type Finding, ignoreDamage } from '../../errors.ts';
import { certainEntries, type EntryRange, isCertainSpan } from '../../member/effective-wal.ts';
import type { BaseKind } from '../../state/base.ts';
import type { PlacedState } from '../../state/comparison.ts';
import { type AffectedKey, distinct, type Loss, namedKeys } from '../../state/losses.ts';
import type { Until } from '../../state/until.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { Version } from '../../store/versions.ts';
import type { DatabaseWitness, WalWitness, Witnesses } from './witnesses.ts';

/** Requests that change users, roles or authentication. */
export const ACCOUNT_WRITES = OTHER_WRITES.filter((name) => name !== 'leaseGrant');

/** A proposed result. The audit takes nothing on trust: `source` only tells it where to look. */
export interface RecoveryClaim {
  rows: BackendView;
  /** The state that the WAL was applied to. Undefined for a result that was put together from pieces. */
  source: { kind: 'live' | 'older'; path: string } | { kind: 'empty' } | undefined;
  /** The backup that the member is presumed to have been restored from. The planner reports that as a loss. */
  restoredFrom?: string | undefined;
  until?: Until | undefined;
  /** The history in which a deletion or a time was found. It keeps the records that a compaction would delete. */
  searched?: Pick<RecoveryClaim, 'rows' | 'source'> | undefined;
  keepsHistory?: boolean | undefined;
  /** Whether the operator accepts entries that are not known to be committed. */
  keepsTail?: boolean | undefined;
  /** The etcd version whose rules apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
}

/** The state that the result is derived from. */
export interface ProvenSource extends PlacedState {
  /** Undefined for the empty database. */
  witness: DatabaseWitness | undefined;
}

export interface AuditCase {
  claim: RecoveryClaim;
  result: PlacedState;
  witnesses: Witnesses;
  /** The WALs that are proven to be of the result's history. */
  ownWals: Set<WalWitness>;
  /** For each of these WALs, its writes that the source lacks. They may have failed. */
  absentWrites: Map<WalWitness, AbsentWrite[]>;
  /** The revisions of the source's live values that no WAL and no replay confirms. Undefined until a WAL has been compared with it. */
  uncoveredRevisions?: Set<number> | undefined;
  /** The databases that are later than the result, or of another history. */
  rivals: Map<DatabaseWitness, 'later' | 'foreign'>;
  /** The databases without damage of their own that a WAL refutes, each with the contradiction. */
  refuted: Map<DatabaseWitness, string>;
  /** Each loss makes the verdict PARTIAL. */
  losses: Loss[];
  keys: AffectedKey[];
  /** Reasons why later writes may have existed. Each makes the verdict CONSISTENT at best. */
  limits: string[];
  /** Why the result may lack an earlier write. It makes the verdict CONSISTENT at best, and goes into the origin record. */
  doubt?: string | undefined;
  /** The last entry that is known to be committed. It is set only if the result has later writes. */
  committedIndex?: number | undefined;
  /** The first applied entry whose outcome is unknown. */
  guessedIndex?: number | undefined;
  pacer: Pacer;
  disk: Disk;
}

/**
 * Returns the first contradiction between a state and a WAL that holds its last entry. Adds the writes that may be lost,
 * or may have failed, to `absentWrites`. Passes the revisions of the live values that the WAL does not confirm to `onUncovered`.
 */
export async function findContradiction(
  { rows, schema, index, term }: PlacedState,
  { wal: whole, name }: WalWitness,
  pacer: Pacer,
  {
    absentWrites,
    onUncovered,
  }: { absentWrites?: AbsentWrite[] | undefined; onUncovered?: (revisions: number[]) => void } = {},
): Promise<Finding | undefined> {
  const wal = whole.around(index);
  const walTerm = wal.termAt(index);
  const last = wal.spans().at(-1);
  if (walTerm === undefined || !isCertainSpan(last!)) return undefined;
  if (walTerm !== (term ?? walTerm) && index > wal.lastForcedIndex) return undefined;
  let first: Finding | undefined;
  const sink = (finding: Finding): void => {
    if (affectedBy(finding) === 'base') first ??= finding;
  };
  const onAbsentWrite = absentWrites && ((write: AbsentWrite): void => void absentWrites.push(write));
  const subject = { file: name, rows, schema, wal, sink, onAbsentWrite, pacer };
  const comparison = await checkAgreement(subject).catch(ignoreDamage);
  if (comparison?.hasComparedAllKeys) absentWrites?.splice(0);
  if (comparison) onUncovered?.(comparison.uncoveredRevisions);
  return first;
}

/** Names the keys that the entries of some WALs can write. */
export function nameKeysOf(
  wals: readonly WalWitness[],
  range: EntryRange,
  doubt: AffectedKey['doubt'],
  { keys }: AuditCase,
): void {
  const entries = certainEntries(
    wals.map(({ wal }) => wal),
    range,
  );
  for (const key of distinct(namedKeys(entries, doubt))) keys.push(key);
}

/** Formats a range of entries for a message. */
export function describeEntries(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

/** Returns where the audit finds a base of this kind. */
export function claimedSource(kind: BaseKind | 'backup', path: string): RecoveryClaim['source'] {
  return kind === 'empty database'
    ? { kind: 'empty' }
    : { kind: kind === 'older meta page' ? 'older' : 'live', path };
}
