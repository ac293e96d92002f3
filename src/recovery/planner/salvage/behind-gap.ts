/**
 * Applies the intact entries behind a gap in the WAL. An entry holds whole keys and values, but the revisions behind a gap
 * are unknown, and the compares of transactions name them.
 *
 * The store's revision is therefore kept as a lower bound of the cluster's: it is raised to each revision that an entry
 * names. A compare that names at least the stored mod revision of its key has then seen the key's last write, or a lost
 * one, and passes. A compare that names less is from a client that had missed a write, and fails.
 */
import { latin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { countWrites, expectedModRevision, flatten, toWriteOp } from '../../../check/agreement/writes.ts';
import { ignoreDamage } from '../../../errors.ts';
import { ENTRY_TYPE } from '../../../format/proto/raftpb.ts';
import { requestOf } from '../../../format/proto/request.ts';
import { type Compare, internalRaftRequest } from '../../../format/proto/rpcpb.ts';
import type { EntryRange, WalEntry } from '../../../datadir/effective-wal.ts';
import { listVoterIds } from '../../../datadir/membership.ts';
import { schemaOfView } from '../../../datadir/schema-reader.ts';
import { appendRange, countRevisions, type RevisionRange } from '../../evidence/ranges.ts';
import { Applier } from '../../../store/apply/applier.ts';
import { REPLAY_RULES } from '../../../store/apply/replay-rules.ts';
import type { Backend } from '../../../store/backend/backend.ts';
import type { Overlay } from '../../../store/backend/overlay.ts';
import type { Change } from '../../../store/mvcc/key-change.ts';
import { encodeRevision } from '../../../store/mvcc/record.ts';
import { MvccStore } from '../../../store/mvcc/store.ts';
import { TRAITS, type Version } from '../../../store/versions.ts';
import type { AppliedPoint, MergedWal } from '../inputs/merged-wal.ts';
import { REPLACED_LEASE_TTL, liftLaterRestrictions, replaceLostLeases } from './small-buckets.ts';

const BUMPED_REVISION_MAX = 2 ** 52;

/** The entries that were applied behind a gap, in `(after, upTo]`. */
export interface BehindGap extends EntryRange {
  /** Indexes of the entries that no WAL holds. */
  missing: RevisionRange[];
  revision: number;
  isCompacted: boolean;
}

/**
 * Changes the rows of `state`, and compacts them above every revision that the cluster can have reached. Returns undefined,
 * and changes nothing, if no committed write follows entry `after`.
 */
export async function replayBehindGap(
  { rows, point }: { rows: Overlay; point: AppliedPoint | undefined },
  after: number,
  job: LenientJob & { keepTail: boolean; keepsGaps: boolean },
): Promise<BehindGap | undefined> {
  const { wal, keepTail } = job;
  const { members } = schemaOfView(rows, 'the result', () => {});
  // An empty or stale database does not show the voters. The result is partial anyway, so it takes all entries.
  const upTo = wal.lastCommitted({
    voters: () => listVoterIds(members),
    keepTail: keepTail || !wal.isOfAny(members.map(({ id }) => id)),
  });
  // In one log the terms never fall, so an entry of an earlier term was replaced.
  function* entries(): Generator<WalEntry> {
    let term = after === point?.index ? (point.term ?? 0) : 0;
    for (const entry of wal.entriesIn(after, upTo)) {
      if (entry.term >= term) yield entry;
      term = Math.max(term, entry.term);
    }
  }
  if (countWrites(entries()) === 0) return undefined;
  if (after !== point?.index) liftLaterRestrictions(rows, entries());
  const { keys, missing, last } = await applyLeniently(rows, entries(), { after }, job);
  if (job.keepsGaps) return { after, upTo, missing, revision: keys.revision, isCompacted: false };
  const revision = keys.revision + countRevisions(missing) + (wal.lastIndex - last) + 1;
  keys.revision = revision;
  keys.compact(revision).finish();
  // As after `--bump-revision`, an empty record holds the revision.
  rows.put('key', encodeRevision(revision, 0), new Uint8Array());
  return { after, upTo, missing, revision, isCompacted: true };
}

export interface LenientJob {
  wal: MergedWal;
  /** The etcd version of the data, and the version whose rules apply the WAL. */
  version: Version;
  targetVersion: Version;
  pacer: Pacer;
}

interface LenientStart {
  /** The last entry that the rows reflect. */
  after: number;
  /** Whether a later compaction has removed records from the rows, so that a compare can name one that they lack. */
  isCompacted?: boolean;
  onChange?: (change: Change, index: number) => void;
}

/** Applies entries to a state that may lack writes. Returns the index of the last one, and those that were absent. */
export async function applyLeniently(
  rows: Backend,
  entries: Iterable<WalEntry>,
  start: LenientStart,
  { version, targetVersion, pacer }: LenientJob,
): Promise<{ keys: MvccStore; missing: RevisionRange[]; last: number }> {
  const keys = await MvccStore.open(rows, pacer);
  keys.pending?.finish();
  // The leases can be those of a later entry. A revocation deletes only the keys of a lease that exists.
  replaceLostLeases(rows, keys.leased());
  const applier = new Applier(rows, keys, { hasTerm: TRAITS[version].storesTerm });
  const rules = { ...REPLAY_RULES[targetVersion], dropsTxnReads: true };
  const translator = new CompareTranslator(keys, start);
  const missing: RevisionRange[] = [];
  let last = start.after;
  keys.onRevision = (revision, changes) => {
    for (const change of changes) {
      if (change.isDelete) translator.deletions.set(change.key, revision);
      start.onChange?.(change, last);
    }
  };
  for (const entry of entries) {
    appendRange(missing, last + 1, entry.index - 1);
    last = entry.index;
    try {
      applier.apply(withoutLostState(entry, applier, translator), entry.at, rules);
    } catch (error) {
      ignoreDamage(error);
      appendRange(missing, last, last);
    }
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return { keys, missing, last };
}

/** Returns the entry in a form that does not depend on the effects of lost entries. */
function withoutLostState(entry: WalEntry, applier: Applier, translator: CompareTranslator): WalEntry {
  const found = entry.type === ENTRY_TYPE.normal ? requestOf(entry.data, entry.at) : undefined;
  if (found?.kind !== 'v3') return entry;
  const { request } = found;
  if (request.compaction) return { ...entry, data: new Uint8Array() };
  if (request.leaseGrant) translator.knownLeases.add(request.leaseGrant.id);
  if (request.leaseRevoke) translator.knownLeases.add(request.leaseRevoke.id);
  const op = request.leaseRevoke ? undefined : toWriteOp(request);
  for (const { requestPut: put } of op ? flatten(op) : []) {
    if (!put?.lease || translator.knownLeases.has(put.lease)) continue;
    translator.knownLeases.add(put.lease);
    // The grant is rejected if the lease exists.
    const data = internalRaftRequest.encode({
      id: 1n,
      leaseGrant: { id: put.lease, ttl: BigInt(REPLACED_LEASE_TTL) },
    });
    applier.apply({ ...entry, data });
  }
  const txn = request.txn && {
    ...request.txn,
    compare: request.txn.compare.map((compare) => translator.translate(compare, entry.index)),
  };
  // The auth revision of the state is that of another time.
  const header = request.header?.username
    ? { ...request.header, authRevision: applier.users.revision }
    : undefined;
  if (!txn && !header) return entry;
  return {
    ...entry,
    data: internalRaftRequest.encode({ ...request, ...(txn && { txn }), ...(header && { header }) }),
  };
}

/** Translates the revisions that clients saw to those of the store. */
class CompareTranslator {
  /** The leases that an intact entry has granted, revoked or used. */
  readonly knownLeases = new Set<bigint>();
  /** The revision of each deletion behind the gap, by `latin1` key. */
  readonly deletions = new Map<string, number>();
  readonly #keys: MvccStore;
  readonly #revisionBeforeGap: number;
  readonly #indexBeforeGap: number;
  /** Revision up to which the store has every record that a compare can match. */
  readonly #exactRevision: number;

  constructor(keys: MvccStore, { after, isCompacted }: LenientStart) {
    this.#indexBeforeGap = after;
    this.#keys = keys;
    this.#revisionBeforeGap = keys.revision;
    this.#exactRevision = isCompacted ? 1 : keys.revision;
  }

  translate(compare: Compare, index: number): Compare {
    const { key } = compare;
    const seen = expectedModRevision(compare) ?? 0;
    if (seen <= this.#exactRevision || seen > this.#revisionMax(index)) return compare;
    const stored = this.#keys.heads({ key, end: undefined })[0]?.modRevision;
    if (seen < (stored ?? this.deletions.get(latin1(key)) ?? 0)) return compare;
    this.#keys.revision = Math.max(this.#keys.revision, seen);
    return { ...compare, modRevision: BigInt(stored ?? 0) };
  }

  /** A client can send any number. Each entry adds at most one revision, unless a restore has raised it. */
  #revisionMax(index: number): number {
    return this.#indexBeforeGap === 0
      ? BUMPED_REVISION_MAX
      : this.#revisionBeforeGap + index - this.#indexBeforeGap;
  }
}
