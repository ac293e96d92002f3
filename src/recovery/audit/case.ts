/** The facts that the rules of the audit read, and the losses and limits that they yield. */
import type { Disk } from '../../base/fs/disk.ts';
import { fromLatin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import { OTHER_WRITES } from '../../check/agreement/writes.ts';
import { affectedBy, type Finding } from '../../errors.ts';
import { certainEntries, type EntryRange, isCertainSpan } from '../../datadir/effective-wal.ts';
import { type PlacedState, placeState } from '../evidence/comparison.ts';
import { type AffectedKey, distinct, type Loss, namedKeys, type Uncertainty } from '../evidence/losses.ts';
import type { RecoveryClaim } from '../evidence/claim.ts';
import { compareWithWal, type FilledTree, type TreeFacts, type WalComparison } from '../evidence/facts.ts';
import type { LocatedDamage } from '../evidence/located-damage.ts';
import type { ScannedDatabase, ScannedWal, Scans } from './scans.ts';

/** Requests that change users, roles or authentication. */
export const ACCOUNT_WRITES = OTHER_WRITES.filter((name) => name !== 'leaseGrant');

/** The facts that every rule reads. No rule changes them. */
export interface AuditCase {
  readonly claim: RecoveryClaim;
  readonly result: PlacedState;
  readonly scans: Scans;
  /** The WALs that are proven to be of the result's history. */
  readonly ownWals: ReadonlySet<ScannedWal>;
  /** Whether the result is a salvage that is compared with the intact pages of its database, so that only their holes are open. */
  readonly isBounded: boolean;
  readonly pacer: Pacer;
  readonly disk: Disk;
}

/** The state that the result is derived from. */
export interface ProvenSource extends StoredState {
  /** Undefined for the empty database. */
  scan: ScannedDatabase | undefined;
  /** The damage of its file, if that is located outside of the rows that the source has taken from there. */
  locatedDamage?: LocatedDamage | undefined;
}

/** The parts of the source that the WALs leave open. */
export interface SourceGaps {
  /** For each WAL of its history, the writes that the source lacks. They may have failed. */
  absentWrites: ReadonlyMap<ScannedWal, readonly AbsentWrite[]>;
  /** The revisions of the live values that nothing confirms. Undefined if no WAL was compared with the source. */
  uncoveredRevisions: ReadonlySet<number> | undefined;
}

/** A source after its comparison with the WALs and the other databases. */
export interface CheckedSource extends ProvenSource, SourceGaps {
  /** The highest revision up to which another database confirms its records. */
  confirmedRevision: number;
}

/** How a database that the result does not account for relates to it. */
export type Rivalry = 'later' | 'foreign';

/** A loss or a limit that a rule has found, and the facts about it that later rules need. */
export interface LossOrLimit {
  /** Makes the verdict PARTIAL. */
  loss?: Loss;
  /** The keys that may be wrong. They make the verdict PARTIAL. */
  keys?: Iterable<AffectedKey>;
  /** A reason why later writes may have existed. */
  limit?: string;
  /** A reason why the result may lack an earlier write. The first one goes into the origin record. */
  doubt?: string;
  /** The first applied entry whose outcome is unknown. */
  guessedIndex?: number;
  /** The last entry that is known to be committed, if the result has later writes. */
  committedIndex?: number;
  rival?: { database: ScannedDatabase; rivalry: Rivalry };
  /** A database that contradicts the result, and whose keys the rule has named itself. */
  foreign?: ScannedDatabase;
  /** A database without damage of its own that a WAL refutes. */
  refuted?: { database: ScannedDatabase; contradiction: string };
}

/** The losses and limits that a rule yields. `Result` is what the rule has established for later ones. */
export type LossesAndLimits<Result = void> = AsyncGenerator<LossOrLimit, Result>;

export type Rule<Facts extends unknown[]> = (
  ...facts: Facts
) => Iterable<LossOrLimit> | AsyncIterable<LossOrLimit>;

export function reportLoss(kind: Loss['kind'], message: string): LossOrLimit {
  return { loss: { kind, message } };
}

/** Reports a loss that nothing bounds. */
export function reportAnyKey(kind: Loss['kind'], message: string): LossOrLimit {
  return { loss: { kind, message, isOfAnyKey: true } };
}

/** Names some `latin1` keys. */
export function nameKeys(names: Iterable<string>, doubt: Uncertainty): LossOrLimit {
  return { keys: Array.from(names, (name) => ({ key: fromLatin1(name), doubt })) };
}

/** Returns whether the WAL in the directory of a database is of the result's history. */
export function hasOwnWal({ member }: ScannedDatabase, { ownWals }: AuditCase): boolean {
  return member?.wal !== undefined && ownWals.has(member.wal);
}

/** Returns the databases in the directory of a WAL. */
export function databasesBeside({ member }: ScannedWal, { scans }: AuditCase): ScannedDatabase[] {
  return scans.databases.filter((database) => member !== undefined && database.member === member);
}

export const isIntact = ({ damage }: ScannedDatabase): boolean => damage === undefined;

/** A state, and the facts about it if it is the tree of a file, or that tree with its holes filled. */
export type StoredState = PlacedState & { tree?: TreeFacts | undefined; filled?: FilledTree | undefined };

/** Reads the position of a file's tree. */
export const placeTree = (tree: TreeFacts): StoredState => ({
  ...placeState(tree.view(), tree.source.name),
  tree,
});

/** Compares a state with a WAL. Returns undefined unless that WAL holds its last entry. */
export async function compareState(
  { rows, schema, index, term, tree, filled }: StoredState,
  { wal, name }: ScannedWal,
  pacer: Pacer,
): Promise<(WalComparison & { contradiction: Finding | undefined }) | undefined> {
  const part = wal.around(index);
  const walTerm = part.termAt(index);
  if (walTerm === undefined || !isCertainSpan(part.spans().at(-1)!)) return undefined;
  if (walTerm !== (term ?? walTerm) && index > wal.lastForcedIndex) return undefined;
  const shared = filled
    ? filled.wal === wal
      ? filled.compare()
      : undefined
    : tree?.compareWith(wal, schema.term);
  const comparison = await (shared ?? compareWithWal({ file: name, rows, schema, wal, pacer }));
  return {
    ...comparison,
    contradiction: comparison.findings.find((finding) => affectedBy(finding) === 'base'),
  };
}

/** Names the keys that the entries of some WALs can write. */
export function nameWrittenKeys(
  wals: readonly ScannedWal[],
  range: EntryRange,
  doubt: Uncertainty,
): LossOrLimit {
  const entries = certainEntries(
    wals.map(({ wal }) => wal),
    range,
  );
  return { keys: distinct(namedKeys(entries, doubt)) };
}

export const ALL_ENTRIES: EntryRange = { after: 0, upTo: Infinity };

/** Formats a range of entries for a message. */
export function describeEntries(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}
