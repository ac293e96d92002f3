/**
 * Requires that the result is the point that `--until` names, and states which of its rows can be later.
 *
 * If `--until` must drop revisions from a later database, only the keys go back. It is a limit if leases, users or
 * roles may have changed since, and a loss if a WAL shows that users or roles have. etcd 3.4 stores leases ahead of its
 * consistent index, so they can be later than `--until index:` too.
 */
import { ToolError } from '../../errors.ts';
import type { InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { EffectiveWal, WalEntry } from '../../datadir/effective-wal.ts';
import { type PlacedState, placeState } from '../evidence/comparison.ts';
import type { Loss } from '../evidence/losses.ts';
import { findAnchors } from '../evidence/rebuild/anchors.ts';
import { requestIn } from '../evidence/shared-history.ts';
import { describeRestoreAround } from '../evidence/restored-bracket.ts';
import { type ResolvedUntil, resolveUntil, type Until } from '../evidence/until.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  ACCOUNT_WRITES,
  type AuditCase,
  reportLoss,
  type LossOrLimit,
  type LossesAndLimits,
  type ProvenSource,
} from './case.ts';
import { isFromStart } from './same-history.ts';

/** The audit of the whole history in which a point was searched. */
export interface SearchedHistory {
  losses: readonly Loss[];
  limits: readonly string[];
  source: ProvenSource | undefined;
}

const missed = (message: string): LossOrLimit => reportLoss('later-writes', message);

export async function* auditGoal(
  audit: AuditCase,
  auditHistory: () => Promise<SearchedHistory>,
): LossesAndLimits {
  const { claim, result } = audit;
  const { until } = claim;
  if (!until || ('index' in until && until.index === result.index)) return;
  const searched = 'revision' in until ? undefined : claim.searched;
  const history = searched ? placeState(searched.rows, 'the history') : result;
  const point = await findPoint(until, history, audit);
  if (point?.revision !== result.revision)
    return yield missed(`revision ${result.revision} is not provably the point that --until names`);
  const wals = [...audit.ownWals].map(({ wal }) => wal);
  const [restore] = wals.flatMap((wal) => describeRestoreAround(point, history.rows, wal) ?? []);
  if (restore !== undefined) yield reportLoss('history', restore);
  // A later deletion of the key, or a later write before that time, would move the point.
  const needsEnd = 'deletedKey' in until || ('timeMs' in until && result.revision === history.revision);
  if (needsEnd) yield* auditSearch(until, result.revision, await auditHistory());
}

/** Returns the point that `until` names in a history. */
async function findPoint(
  until: Until,
  history: PlacedState,
  { ownWals, pacer }: AuditCase,
): Promise<ResolvedUntil | undefined> {
  const wals = [...ownWals].map(({ wal }) => wal);
  const [span] = wals.flatMap((wal) => wal.spans()).sort((a, b) => a.firstIndex - b.firstIndex);
  const entries = (): Iterable<WalEntry> => span?.entries({ after: 0, upTo: history.index }) ?? [];
  try {
    return await resolveUntil(until, { ...history, entries, isFromStart: wals.some(isFromStart), pacer });
  } catch (error) {
    if (error instanceof ToolError && error.code === 'recover.until') return undefined;
    throw error;
  }
}

function* auditSearch(
  until: Until,
  revision: number,
  { losses, limits, source }: SearchedHistory,
): Iterable<LossOrLimit> {
  const [reason] = losses.filter(({ kind }) => kind !== 'uncommitted' || 'timeMs' in until);
  if (reason || !source)
    yield missed(
      `the point may be later, because the history has holes${reason ? `: ${reason.message}` : ''}`,
    );
  else if (revision < source.compactRevision)
    yield missed('the point may be earlier, because a compaction has removed the history before it');
  else if (limits.length > 0) yield { limit: `the point may be later, because ${limits[0]}` };
}

/** etcd 3.4 stores leases early, so a source can hold those of an entry after the one that `--until` names. */
export function* auditEarlyLeases(audit: AuditCase, source: ProvenSource): Iterable<LossOrLimit> {
  const { claim, result, ownWals } = audit;
  const isAtEntry = claim.until !== undefined && 'index' in claim.until && !isRolledBack(source, audit);
  if (!isAtEntry || !source.scan || result.revision > source.revision) return;
  if (schemaTraitsOf(source.schema).keepsBucketsCurrent) return;
  const wals = [...ownWals].map(({ wal }) => wal);
  if (wals.length === 0 || wals.some(({ cluster }) => cluster.lastAccessEntry > result.index))
    yield { limit: 'the leases may be those of a later entry, because etcd 3.4 stores them early' };
}

export function isRolledBack(source: ProvenSource, { claim: { until }, result }: AuditCase): boolean {
  return (
    result.revision < source.revision ||
    (until !== undefined && 'index' in until && until.index < source.index)
  );
}

/**
 * Only keys have a history. States a limit for the other rows, unless a WAL shows that they have not changed since the
 * result. Objects if it shows that users or roles have.
 */
export async function* auditRollback(audit: AuditCase, source: ProvenSource): LossesAndLimits {
  if (!isRolledBack(source, audit)) return;
  const { claim, result, ownWals, pacer } = audit;
  const until = claim.until!;
  const wal = [...ownWals].find((own) => own.wal.termAt(source.index) !== undefined)?.wal;
  const precedesResult = async (change: number): Promise<boolean> => {
    if (!wal) return false;
    const after = Math.max(change, wal.firstIndex - 1);
    if ('index' in until) return after <= until.index;
    const [anchor] = await findAnchors(source.rows, wal.entries({ after, upTo: source.index }), pacer);
    return anchor !== undefined && anchor.revision <= result.revision + 1;
  };
  // etcd 3.4 stores leases ahead of its consistent index.
  if (!(await precedesResult(findLastRequest(['leaseGrant', 'leaseRevoke'], wal, Infinity))))
    yield { limit: `the leases are those of revision ${source.revision}` };
  const changed = findLastRequest(ACCOUNT_WRITES, wal, source.index);
  const hasHadAccounts = (source.schema.authRevision ?? 1) > 1;
  if (!hasHadAccounts || (await precedesResult(changed))) return;
  const message = `the users and roles are those of revision ${source.revision}`;
  if (changed === 0) yield { limit: message };
  else yield reportLoss('bucket', `${message}, and entry ${changed} has changed them`);
}

/** Returns the index of the last entry with one of the requests, or 0. */
function findLastRequest(
  names: ReadonlyArray<keyof InternalRaftRequest>,
  wal: EffectiveWal | undefined,
  upTo: number,
): number {
  for (const entry of wal?.entries({ after: 0, upTo }, 'backward') ?? []) {
    const request = requestIn(entry);
    if (names.some((name) => request?.[name])) return entry.index;
  }
  return 0;
}
