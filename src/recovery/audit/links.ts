/**
 * Finds the entries between two states in the WALs of the result's history, and applies them.
 *
 * An entry behind damage does not confirm the uncommitted entries before the damage, unless it has their term or begins
 * the next one. One case remains undetected: the lost records are all the changes of a `--force-new-cluster`.
 */
import { writesOfOldUsers } from '../../check/agreement/restrictions.ts';
import { ignoreDamage } from '../../errors.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import {
  type EntryRange,
  type EntrySpan,
  isCertainSpan,
  type WalEntry,
} from '../../datadir/effective-wal.ts';
import { type Replay, replayEntries } from '../../datadir/replay.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import type { Applier } from '../../store/apply/applier.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { knownVersion, type Version } from '../../store/versions.ts';
import type { AuditCase } from './case.ts';
import type { CompareCheck } from './compares.ts';
import type { ScannedWal } from './scans.ts';

/** Consecutive entries of one WAL, in `(after, upTo]`. */
export interface EntryLink extends EntryRange {
  span: EntrySpan;
  owner: ScannedWal;
}

/**
 * Returns the entries that lead from index `after` to a state. It works backwards: in raft, two logs with the same term at one
 * index are equal up to it, and all logs are equal in their committed entries.
 */
export function linkEntries(
  after: number,
  result: Pick<PlacedState, 'index' | 'term'>,
  { ownWals }: AuditCase,
): EntryLink[] | undefined {
  const spans = [...ownWals].flatMap((owner) =>
    owner.wal
      .spans()
      .filter(isCertainSpan)
      .map((span) => ({ span, owner })),
  );
  const lastTerm = ({ span }: (typeof spans)[number]): number => span.termAt(span.lastIndex)!;
  spans.sort((a, b) => lastTerm(b) - lastTerm(a) || a.span.firstIndex - b.span.firstIndex);
  const links: EntryLink[] = [];
  for (let upTo = result.index; upTo > after; upTo = links[0]!.after) {
    const nextTerm = links[0]?.span.termAt(upTo + 1);
    const fits = ({ span, owner }: (typeof spans)[number]): boolean => {
      const term = span.termAt(upTo);
      if (term === undefined || owner.wal.unverifiedIndexes.includes(upTo)) return false;
      if (nextTerm === undefined) return term === (result.term ?? term);
      // The leader of a term writes one entry for each index, and never replaces it.
      return (
        term === nextTerm || span.termAt(upTo + 1) === nextTerm || (span.commit >= upTo && term < nextTerm)
      );
    };
    const found = spans.find(fits);
    if (!found) return undefined;
    const unverified = found.owner.wal.unverifiedIndexes.filter((index) => index < upTo);
    links.unshift({ ...found, after: Math.max(after, found.span.firstIndex - 1, ...unverified), upTo });
  }
  return result.index < after ? undefined : links;
}

export function* linkedEntries(links: readonly EntryLink[]): Generator<WalEntry> {
  for (const link of links) yield* link.span.entries(link);
}

interface ReplayOptions {
  keepsTxnReads?: boolean;
  /** Receives each entry before it is applied. */
  onEntry?: CompareCheck['add'] | undefined;
}

/** Returns undefined if an entry does not decode. */
export async function replayLinks(
  links: readonly EntryLink[],
  source: PlacedState,
  { claim, pacer }: AuditCase,
  { keepsTxnReads = false, onEntry }: ReplayOptions,
): Promise<(Omit<Replay, 'lastIndex'> & { rows: Overlay }) | undefined> {
  const rows = new Overlay(source.rows);
  const version = claim.targetVersion ?? detectDataVersion(source.schema, links[0]!.owner.wal);
  const { keepsHistory } = claim;
  const options = {
    version,
    hasTerm: false,
    keepsHistory,
    keepsTxnReads,
    versionAt: claim.targetVersion ? undefined : versionsByIndex(links, source),
    passwordCost: THROWAWAY_PASSWORD_COST,
    pacer,
  };
  function* select({ keys }: Applier): Generator<WalEntry> {
    for (const entry of linkedEntries(links)) {
      onEntry?.(entry, keys, rows);
      yield entry;
    }
  }
  const replay = await replayEntries(rows, select, options).catch(ignoreDamage);
  if (!replay) return undefined;
  const ofOldUsers = links.flatMap((link) => [
    ...writesOfOldUsers({ ...source, wal: link.owner.wal }, linkedEntries([link]), links[0]!.after),
  ]);
  return { ...replay, disputed: [...replay.disputed, ...ofOldUsers], rows };
}

/** Returns the cluster version by index. Before an upgrade, the older etcd has applied the entries with its own rules. */
function versionsByIndex(
  links: readonly EntryLink[],
  { schema }: PlacedState,
): (index: number) => Version | undefined {
  const changes = links.flatMap(({ owner, after, upTo }) =>
    owner.wal.cluster.events.flatMap((event) =>
      event.kind === 'version' && after < event.index && event.index <= upTo ? event : [],
    ),
  );
  const stored = schema.consistentIndex ? schema.clusterVersion : undefined;
  const last = changes.at(-1)?.index ?? 0;
  return (index) =>
    index < last
      ? knownVersion(changes.findLast((change) => change.index <= index)?.version ?? stored ?? '')
      : undefined;
}
