/**
 * Applies the entries between the source and the result, and requires that no outcome was guessed.
 *
 * An outcome is certain if it is the same in every release and after each restart, or if a database shows the rows that
 * the entry can have changed. etcd 3.5 can briefly forget that a user has gained or lost the role `root`, which shows
 * only while the WAL holds the change. A compaction can lose a key that its revision deletes and then puts. That is
 * reported while the WAL holds the put, and until the next compaction.
 *
 * Not detected: members that have diverged, if only one side is an input. The minimum TTL depends on
 * `--election-timeout`, so a replayed grant keeps a short TTL that the member has raised.
 */
import { plural } from '../../base/text/humanize.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { ALARM_ACTION } from '../../format/proto/rpcpb.ts';
import type { RejectedEntry } from '../../datadir/replay.ts';
import { ACCESS_BUCKETS, findConflictingKeys, findDifferentRow, placeState } from '../evidence/comparison.ts';
import { findReapplied } from '../evidence/early-rows.ts';
import { requestIn } from '../evidence/shared-history.ts';
import type { Restriction } from '../../store/apply/rejected.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  ACCOUNT_WRITES,
  type AuditCase,
  hasOwnWal,
  isIntact,
  type LossesAndLimits,
  type LossOrLimit,
  type ProvenSource,
  reportAnyKey,
  reportLoss,
} from './case.ts';
import { CompareCheck } from './compares.ts';
import { type EntryLink, linkedEntries, linkEntries, replayLinks } from './links.ts';
import { isFromStart } from './same-history.ts';

const KEY_REQUESTS: ReadonlyArray<RejectedEntry['what']> = ['put', 'deleteRange', 'txn', 'compaction'];
const COMPARED_BUCKETS = ['key', 'members', ...ACCESS_BUCKETS] as const;

type LinkReplay = NonNullable<Awaited<ReturnType<typeof replayLinks>>>;

/** The facts of one replay. */
interface Replayed {
  audit: AuditCase;
  source: ProvenSource;
  links: readonly EntryLink[];
  replay: LinkReplay;
  /** Whether a SHA-256 or, from etcd 3.5, a complete WAL confirms the users, roles and alarms of the source. */
  isCovered: boolean;
}

/** Returns the first difference between the result and the audit's own replay. A guessed outcome ends the comparison. */
export async function* replayAndCompare(
  links: readonly EntryLink[],
  source: ProvenSource,
  audit: AuditCase,
): LossesAndLimits<string | undefined> {
  const { result, pacer } = audit;
  if (result.revision < source.revision) return await compareRollback(source, audit);
  if (links.length === 0) return await compareUnchanged(source, audit);
  const reapplied = findReappliedEntry(links, source, audit);
  if (reapplied) return void (yield reapplied);

  const compares = new CompareCheck(source, links[0]!.span.termAt(source.index) ?? source.term);
  const first = await replayLinks(links, source, audit, { onEntry: compares.add.bind(compares) });
  if (!first) return 'an entry does not decode';
  const doubtful = [...first.ambiguous, ...first.disputed].sort((a, b) => a.index - b.index);
  const isCertain = doubtful.length === 0;
  if (!isCertain && !(await isOutcomeShown(source, audit))) return void (yield* describeDoubtful(doubtful));
  const replay = isCertain ? first : (await replayLinks(links, source, audit, { keepsTxnReads: true }))!;
  const replayed = { audit, source, links, replay, isCovered: isAccessCovered(source, audit) };
  const outdated = await findUnconfirmedRefusal(replayed);
  if (outdated) return void (yield outdated);
  // If its WAL is deleted, etcd begins a new one on the old database.
  if (compares.isRenumbered) return 'no guard holds, so the WAL probably began on a database with keys';
  if (isCertain) yield* auditCompares(compares, replayed);
  yield* auditRefusals(replayed);
  return await findDifferentRow(replay.rows, result.rows, COMPARED_BUCKETS, pacer);
}

/** Only the keys have a history, and the verdict says so. */
async function compareRollback(
  source: ProvenSource,
  { claim, result, pacer }: AuditCase,
): Promise<string | undefined> {
  if (!claim.until || result.revision < source.compactRevision) return 'it lacks revisions';
  const rows = new AtRevision(new Overlay(source.rows), result.revision);
  return await findDifferentRow(rows, result.rows, ['key'], pacer);
}

async function compareUnchanged(
  source: ProvenSource,
  { result, pacer }: AuditCase,
): Promise<string | undefined> {
  const rows = new Overlay(source.rows);
  const compare = (): Promise<string | undefined> =>
    findDifferentRow(rows, result.rows, COMPARED_BUCKETS, pacer);
  if ((await compare()) === undefined) return undefined;
  // Like etcd, a replay first finishes an interrupted compaction.
  (await MvccStore.open(rows, pacer)).pending?.finish();
  return await compare();
}

function guessedAt(guessedIndex: number, message: string): LossOrLimit {
  return { ...reportLoss('entries', message), guessedIndex };
}

function findReappliedEntry(
  links: readonly EntryLink[],
  source: ProvenSource,
  { result }: AuditCase,
): LossOrLimit | undefined {
  // The source can hold the effects of entries after the result too.
  const rest = { ...links.at(-1)!, after: result.index, upTo: Infinity };
  const index = source.scan && findReapplied(linkedEntries([...links, rest]), source);
  if (index === undefined || index > result.index) return undefined;
  return guessedAt(
    index,
    `entry ${index} may have had another outcome, because etcd 3.4 stores leases and alarms ahead of its consistent index`,
  );
}

function* describeDoubtful(doubtful: readonly RejectedEntry[]): Iterable<LossOrLimit> {
  const { index, what, reason } = doubtful[0]!;
  const count = plural(doubtful.length, 'request');
  yield guessedAt(
    index,
    `etcd may have applied or rejected ${count}; the first is entry ${index} (${what}: ${reason})`,
  );
  const other = doubtful.find((request) => !KEY_REQUESTS.includes(request.what));
  if (other) yield reportLoss('bucket', `leases, users or roles may be wrong from entry ${other.index} on`);
}

function isAccessCovered({ scan, schema }: ProvenSource, { ownWals }: AuditCase): boolean {
  if (!scan || scan.isSealed) return true;
  return schemaTraitsOf(schema).keepsBucketsCurrent && [...ownWals].some(({ wal }) => isFromStart(wal));
}

function refusedBy(wanted: Restriction, { rejected }: LinkReplay): number[] {
  return rejected.flatMap(({ restriction, index }) => (restriction === wanted ? index : []));
}

/** Reports an entry that only the auth revision of the source refuses, unless an entry confirms that revision. */
async function findUnconfirmedRefusal({
  audit,
  source,
  links,
  replay,
  isCovered,
}: Replayed): Promise<LossOrLimit | undefined> {
  const [index, ...more] = refusedBy('auth-revision', replay);
  if (index === undefined || source.scan?.isSealed !== false) return undefined;
  const countsChanges = isCovered || more.length === 0;
  if (await isAuthRevisionConfirmed(links, source, { countsChanges, pacer: audit.pacer })) return undefined;
  return guessedAt(
    index,
    `etcd may have applied entry ${index}: only the auth revision of ${source.scan.name} refuses it, and no entry confirms that revision`,
  );
}

/** States the refusals that rest on rows without a second copy. */
function* auditRefusals({ source, links, replay, isCovered }: Replayed): Iterable<LossOrLimit> {
  if (isCovered) return;
  const { name } = source.scan!;
  const [[denied], [blocked]] = [refusedBy('permission', replay), refusedBy('alarm', replay)];
  if (denied) yield { limit: `only the roles in ${name} show that etcd refused entry ${denied}` };
  if (blocked && !areAlarmsLogged(links[0]!, source))
    yield { doubt: `only the alarms in ${name} show that etcd refused entry ${blocked}` };
}

/** Returns whether the WAL holds the entry that raised each alarm of the source. */
function areAlarmsLogged({ span }: EntryLink, { schema, index }: ProvenSource): boolean {
  let open = schema.alarms;
  for (const entry of open.length > 0 ? span.entries({ after: 0, upTo: index }) : []) {
    const raised = requestIn(entry)?.alarm;
    if (raised?.action !== ALARM_ACTION.activate) continue;
    open = open.filter(({ alarm, memberId }) => alarm !== raised.alarm || memberId !== raised.memberId);
  }
  return open.length === 0;
}

/** Objects if the clients have seen other revisions than the replay has. */
function* auditCompares(
  compares: CompareCheck,
  { audit, source, isCovered }: Replayed,
): Iterable<LossOrLimit> {
  const [first] = isCovered ? [] : compares.impossible;
  const claim = first && `entry ${first.index} expects revision ${first.named}, which its key never had`;
  if (first && compares.isRefuted) {
    yield guessedAt(first.index, `${source.scan!.name} contradicts what clients saw: ${claim}`);
    if (first.damagedKey) yield { keys: [{ key: first.damagedKey, doubt: 'conflict' }] };
    return;
  }
  if (claim) yield { doubt: claim };
  yield* auditComparesAfterRestart(compares, audit);
}

/** Reports a restart after which the compares contradict the replay, unless a database shows what etcd has applied since. */
function* auditComparesAfterRestart(compares: CompareCheck, audit: AuditCase): Iterable<LossOrLimit> {
  const applied = audit.scans.databases.filter(
    (database) => isIntact(database) && hasOwnWal(database, audit),
  );
  const restart = compares.findRestart(Math.max(0, ...applied.map(({ index }) => index)));
  if (!restart) return;
  const claim = `after entry ${restart.index}, clients expect revisions that their keys never had`;
  const message = `any key may be wrong or missing: ${claim}, so etcd has probably restarted on a WAL that had lost entries`;
  if (restart.unmatched.size === 1) yield { doubt: claim };
  else yield { ...reportAnyKey('unproven', message), guessedIndex: restart.index };
}

/**
 * Returns whether a client has seen the auth revision of the source. With `countsChanges`, it suffices that the logged changes
 * reach it. That is weaker, because a change may have failed.
 */
async function isAuthRevisionConfirmed(
  links: readonly EntryLink[],
  { schema, index }: ProvenSource,
  { countsChanges, pacer }: { countsChanges: boolean; pacer: Pacer },
): Promise<boolean> {
  const { span } = links[0]!;
  let reached = 1;
  for (const entry of span.entries({ after: 0, upTo: span.lastIndex })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const request = requestIn(entry);
    reached = Math.max(reached, request?.header?.authRevision ?? 0);
    const isChange = !request?.authEnable && ACCOUNT_WRITES.some((name) => request?.[name]);
    if (isChange && entry.index <= index && countsChanges) reached++;
  }
  return reached >= (schema.authRevision ?? 0);
}

/**
 * Returns whether an undamaged database has the state that results if every failing read rejects its transaction, as its client
 * saw. For any other doubtful request, the database must also show the rows of the result that the request can change.
 */
async function isOutcomeShown(source: ProvenSource, audit: AuditCase): Promise<boolean> {
  const { scans, result, pacer, disk } = audit;
  for (const { name, source: file, index, damage, origin } of scans.databases) {
    if (damage !== undefined || origin || index < result.index) continue;
    const shown = placeState(new BoltView(file), name);
    const links = linkEntries(source.index, shown, audit);
    const replayed = links && (await replayLinks(links, source, audit, { keepsTxnReads: true }));
    if (replayed?.revision !== shown.revision) continue;
    // Only the keys have a history, and only above the compaction.
    const isVisible = ({ index: doubtful, what }: RejectedEntry): boolean =>
      doubtful > result.index ||
      index === result.index ||
      (KEY_REQUESTS.includes(what) && shown.compactRevision <= result.revision);
    if (![...replayed.ambiguous, ...replayed.disputed].every(isVisible)) continue;
    const conflicts = await findConflictingKeys(placeState(replayed.rows, name), shown, { pacer, disk });
    const difference = await findDifferentRow(replayed.rows, shown.rows, ACCESS_BUCKETS, pacer);
    if (conflicts.size === 0 && difference === undefined) return true;
  }
  return false;
}
