/**
 * Places a database before or after the result, or in another history.
 *
 * Two states are compared by a rule that survives compaction: a key that is live in the later state, and was not
 * modified after the earlier one, has the same record in both. The leaves and branch pages of a damaged database place
 * it.
 *
 * An input with a lower revision that contradicts nothing is assumed to be older. So a restored cluster with few
 * changes can pass as an old copy, once the result has compacted or replaced them. If no record and no WAL shows the
 * same history, that is a limit.
 */
import { isDeepStrictEqual } from 'node:util';
import { RESTORE_TERM } from '../../datadir/start.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import type { Loss } from '../evidence/losses.ts';
import { endsInBump, shareMember } from '../evidence/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { describeUnused, isEdited, startsHistory } from '../../store/schema/origin.ts';
import { type AuditCase, hasOwnWal, isIntact } from './case.ts';
import { isFromStart } from './same-history.ts';
import type { ScannedDatabase, ScannedWal } from './scans.ts';

/** The facts that place one database. */
export interface Placing {
  database: ScannedDatabase;
  audit: AuditCase;
  /** Whether the result is derived from this database. */
  isSource: boolean;
  /** Whether the result has a proven source. */
  isProven: boolean;
}

/** Each of these shows that a database is not of the result's history. */
const OTHER_HISTORY_SIGNS: ReadonlyArray<(placing: Placing) => boolean> = [
  isOfOtherCluster,
  isRenumbered,
  hasLaterTerm,
  isOfRestoredMember,
];

/** Returns a loss if the database is later than the result, or of a history that the result does not descend from. */
export function placeDatabase(placing: Placing): Loss | undefined {
  const { database, audit } = placing;
  const { name, origin, revision, index } = database;
  const { result, claim } = audit;
  if (isUnusedEdit(placing)) return { kind: 'history', message: describeUnused(name, origin!) };
  // The WAL of its own directory explains a database whose records and consistent index do not fit.
  const isOwn = hasOwnWal(database, audit) && !isOfOtherCluster(placing);
  if (!isOwn && OTHER_HISTORY_SIGNS.some((hasSign) => hasSign(placing))) return placeOtherHistory(placing);
  const isDerived = origin !== undefined && !isEdited(origin);
  if (claim.until || !(isDerived ? isLaterDerivation : isLater)(database, audit)) return undefined;
  const position = revision > result.revision ? `revision ${revision}` : `entry ${index}`;
  return {
    kind: 'later-writes',
    message: `writes after revision ${result.revision} are missing: ${name} reaches ${position}`,
  };
}

/** Returns whether the database is an edited backup of this cluster, and the result lacks the edit. */
function isUnusedEdit(placing: Placing): boolean {
  const { database, audit, isSource } = placing;
  const { storedOrigin } = audit.result.schema;
  if (!isEdited(database.origin) || isOfOtherCluster(placing) || isRestored(audit)) return false;
  const isUsed = isSource || isDeepStrictEqual(database.origin, storedOrigin);
  // A rollback of the edited source is compared like any other state.
  const isRollback = audit.claim.until !== undefined && isEdited(storedOrigin);
  return !isUsed && !isRollback;
}

function isOfOtherCluster({ database: { schema }, audit }: Placing): boolean {
  return schema !== undefined && !shareMember(schema, audit.result.schema);
}

/** A restore numbers the entries anew, so the order by entry can differ from the order by revision. */
function isRenumbered({ database, audit: { result }, isProven }: Placing): boolean {
  const { index, revision, origin, isOpen } = database;
  // The position of a damaged database is a guess, and counts only against a salvage.
  const hasPosition = isIntact(database) || (!isProven && !isOpen);
  return hasPosition && !origin && (index - result.index) * (revision - result.revision) < 0;
}

function hasLaterTerm({ database, audit }: Placing): boolean {
  const { index, schema, origin } = database;
  return isIntact(database) && !origin && isOfLaterTerm({ index, term: schema?.term }, audit.result);
}

/** Returns whether the database is from after a restore, which the history of the result does not have. */
function isOfRestoredMember({ database, audit }: Placing): boolean {
  return !database.isOpen && !database.origin && looksRestored(database) && isNeverRestored(audit);
}

/** Returns a loss for a database of another history, unless a restore joins that history and the result's. */
function placeOtherHistory(placing: Placing): Loss | undefined {
  const { database, audit, isProven } = placing;
  const { name, revision } = database;
  if (isProven && hasOwnWal(database, audit) && !isMisplacedRestore(placing))
    return { kind: 'entries', message: `the WAL of ${name} continues another history` };
  const unknown: Loss = {
    kind: 'history',
    message: `${name} is of another history, and may hold later writes`,
  };
  if (revision > audit.result.revision) return mayFollowGoal(placing) ? undefined : unknown;
  if (!mayDescend(audit, database) && !isMisplacedRestore(placing)) return unknown;
  // Only the comparison with a proven result can confirm an ancestor, and a salvage may have taken its records.
  // A bounded one can have taken them only into its holes, which are a loss anyway.
  const message = `${name} is probably from before a restore, but only an undamaged database can confirm that`;
  return isProven || (audit.isBounded && isIntact(database)) ? undefined : { kind: 'history', message };
}

/** Returns whether the database was restored from an earlier state and put beside the old WAL. It is then compared like a backup. */
function isMisplacedRestore({ database: { member, index, revision }, audit }: Placing): boolean {
  const wal = member?.wal?.wal;
  return wal?.isRestored === false && wal.termAt(index) === RESTORE_TERM && revision <= audit.result.revision;
}

/** A restore after the point of `--until` can change the ids. `agrees` and `restores.ts` check that descent. */
function mayFollowGoal(placing: Placing): boolean {
  const { database, audit, isProven } = placing;
  const isRestoredMember = isIntact(database) && database.member?.wal?.wal.isRestored === true;
  return audit.claim.until !== undefined && (!isOfOtherCluster(placing) || (isProven && isRestoredMember));
}

/** An undamaged database at the revision of the result is compared with it instead. */
function isLater(database: ScannedDatabase, audit: AuditCase): boolean {
  const { result } = audit;
  if (database.revision > result.revision) return true;
  return !isIntact(database) && database.index > result.index && !hasIndexFromBeforeRestore(database, audit);
}

/** The free pages of a backup can hold such an index. A later entry would not have a lower revision. */
function hasIndexFromBeforeRestore(
  { isTreeIntact, revision, schema }: ScannedDatabase,
  audit: AuditCase,
): boolean {
  const { result } = audit;
  const isEarlier = revision < result.revision && (schema?.consistentIndex ?? Infinity) <= result.index;
  return isTreeIntact && isEarlier && isRestored(audit);
}

/** Like {@link isLater}, for the result of an earlier recovery. */
function isLaterDerivation(database: ScannedDatabase, audit: AuditCase): boolean {
  const { index, revision, source } = database;
  const hasLaterWrite = revision > audit.result.revision && !endsInBump(new BoltView(source), revision);
  if (index <= audit.result.index && !hasLaterWrite) return false;
  return !isJudgedByWal(database, audit) && !isRollbackOfInput(database, audit);
}

/** Returns whether a derived backup ends in entries that a WAL still has, and that may never have been committed. */
function isJudgedByWal({ origin, index, schema }: ScannedDatabase, { ownWals }: AuditCase): boolean {
  const holds = ({ wal }: ScannedWal): boolean =>
    wal.termAt(index) !== undefined && wal.termAt(index) === (schema?.term ?? wal.termAt(index));
  return startsHistory(origin) && [...ownWals].some(holds);
}

/** Returns whether a derived backup is an earlier revision of another input, which is placed on its own. */
function isRollbackOfInput({ schema, index, revision }: ScannedDatabase, { scans }: AuditCase): boolean {
  return scans.databases.some(
    (other) =>
      !other.origin &&
      other.damage === undefined &&
      other.index === index &&
      other.schema?.term === schema?.term &&
      other.revision > revision,
  );
}

/** Returns whether a state has a later term than the result without a later entry. In one history, terms only grow. */
export const isOfLaterTerm = (
  { index, term = 0 }: Pick<PlacedState, 'index' | 'term'>,
  result: PlacedState,
): boolean => index <= result.index && term > (result.term ?? Infinity);

/** Returns whether a state has more revisions than entries, which only a restore causes. */
export const looksRestored = ({ revision, index }: { revision: number; index: number }): boolean =>
  index > 0 && revision > index + 1;

export const isRestored = ({ result, ownWals }: AuditCase): boolean =>
  looksRestored(result) || [...ownWals].some(({ wal }) => wal.isRestored);

const isNeverRestored = ({ ownWals }: AuditCase): boolean => [...ownWals].some(({ wal }) => isFromStart(wal));

/** Returns whether a restore can lie between the database and the result, in this order. */
function mayDescend(audit: AuditCase, database: ScannedDatabase): boolean {
  if (isRestored(audit)) return true;
  return audit.ownWals.size > 0 && !isNeverRestored(audit) && !looksRestored(database);
}
