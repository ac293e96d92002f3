/**
 * Applies the WAL entries after the consistent index to a backend, as etcd does when it starts.
 *
 * Entries are applied if they are known to be committed. If the member is the only voter, all entries are applied.
 * Source: etcd v3.6 server/etcdserver/bootstrap.go.
 */
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, RefusedError, UnsupportedError } from '../errors.ts';
import { Applier, type ApplierOptions, type Outcome } from '../store/apply/applier.ts';
import { RestrictedError, type Restriction } from '../store/apply/rejected.ts';
import { REPLAY_RULES } from '../store/apply/replay-rules.ts';
import type { Backend } from '../store/backend/backend.ts';
import { findRecreatedKeys } from '../store/mvcc/compaction.ts';
import type { IndexedRecords } from '../store/mvcc/index-records.ts';
import { type LiveCounts, MvccStore } from '../store/mvcc/store.ts';
import { isFutureVersion, knownVersion, TRAITS, type Version } from '../store/versions.ts';
import type { EffectiveWal, WalEntry } from './effective-wal.ts';
import { Reapplication } from './reapplication.ts';

/** Requests that never change the state. */
const READ_ONLY_REQUESTS: readonly Outcome['what'][] = [
  'range',
  'authenticate',
  'authStatus',
  'authUserGet',
  'authUserList',
  'authRoleGet',
  'authRoleList',
];

/** The reasons why a request that succeeds can have another effect. */
const DISPUTED_EFFECTS: Partial<Record<Outcome['what'], string>> = {
  authRoleGrantPermission: 'the role has several permissions for that key, in an unknown order',
  authUserChangePassword: 'only etcd 3.4 accepts the empty password at a login',
  txn: 'etcd may deny access to a range that ends before it begins',
};

const DROPPED_PUT = 'this compaction can lose a key that its revision deletes and then puts';
const REAPPLIED = 'etcd 3.4 may have applied it again at a restart, with later leases or alarms';

/** A request that was rejected and had no effect. Every member rejects it in the same way. */
export interface RejectedEntry {
  index: number;
  what: Outcome['what'];
  reason: string;
  /** Set if an alarm or the access rights were the reason. */
  restriction?: Restriction;
}

export interface Replay {
  /** Index of the last entry that the database had applied before the replay. */
  from: number;
  /** Index of the last entry applied after the replay. */
  to: number;
  /** Number of applied entries by request type. */
  counts: Map<Outcome['what'], number>;
  rejected: RejectedEntry[];
  /** Requests that this version applies at a replay, but that the running member may have rejected. */
  ambiguous: RejectedEntry[];
  /** Requests whose outcome depends on the release of etcd or on a restart. Earlier patch releases lack checks. */
  disputed: RejectedEntry[];
  /** Index of the last WAL entry. Entries after `to` are not known to be committed. */
  lastIndex: number;
  revisionBefore: number;
  revision: number;
  /** The live keys at that revision. */
  live: LiveCounts;
}

interface ReplayOptions extends ApplierOptions {
  /** The etcd version whose outcome is reproduced. */
  version: Version;
  /** Index up to which entries are committed. Set it if the caller knows a higher commit index than the WAL records. */
  commit?: number;
  /** Highest index to apply. */
  upTo?: number;
  pacer: Pacer;
}

/**
 * Applies the WAL entries to the backend. Throws `CorruptError` if the database or an entry is damaged. Throws
 * `RefusedError` if entries are missing between the consistent index and the start of the WAL.
 */
export async function replayWal(
  backend: Backend,
  wal: EffectiveWal,
  options: ReplayOptions,
): Promise<Replay> {
  const { commit, upTo = Infinity } = options;
  function* select(applier: Applier): Generator<WalEntry> {
    assertContinues(wal, applier.consistentIndex);
    for (const entry of entriesToApply(wal, applier, commit)) {
      if (entry.index > upTo) return;
      yield entry;
    }
  }
  return { ...(await replayEntries(backend, select, options)), lastIndex: wal.lastIndex };
}

interface EntriesOptions extends Omit<ReplayOptions, 'commit' | 'upTo'> {
  /** Index of the backend's records, if the caller has built it. The replay modifies it. */
  indexed?: IndexedRecords | undefined;
  /** Leaves the records in the backend that a compaction would delete. */
  keepsHistory?: boolean | undefined;
  /** Rejects a transaction whose read fails, as a running member does, in every version. */
  keepsTxnReads?: boolean | undefined;
  /** Returns the version whose rules apply to an entry, if that is not `version`. */
  versionAt?: ((index: number) => Version | undefined) | undefined;
  /** Receives the error of an entry that does not decode, which then ends the replay. By default it is thrown. */
  onMalformed?: (error: CorruptError, index: number) => void;
}

/** Applies the entries that `select` yields. Each entry is applied before the next one is requested. */
export async function replayEntries(
  backend: Backend,
  select: (applier: Applier) => Iterable<WalEntry>,
  options: EntriesOptions,
): Promise<Omit<Replay, 'lastIndex'>> {
  const { version, indexed, keepsHistory, keepsTxnReads, versionAt, onMalformed, pacer } = options;
  const keys = indexed ? new MvccStore(backend, indexed) : await MvccStore.open(backend, pacer);
  if (!keepsHistory) while (keys.pending?.step()) await pacer.yieldIfDue();
  const applier = new Applier(backend, keys, options);
  const from = applier.consistentIndex;
  const revisionBefore = keys.revision;
  const counts: Replay['counts'] = new Map();
  const rejected: RejectedEntry[] = [];
  const ambiguous: RejectedEntry[] = [];
  const disputed: RejectedEntry[] = [];
  let reapplication: Reapplication | undefined;
  using _ = pacer.step('applying entries');
  for (const entry of select(applier)) {
    const { index, at } = entry;
    const usual = REPLAY_RULES[versionAt?.(index) ?? version];
    const rules = keepsTxnReads ? { ...usual, dropsTxnReads: false } : usual;
    try {
      const { revision } = keys;
      const outcome = applier.apply(entry, at, rules);
      const { what, rejection, bypassed, isDisputed, compaction } = outcome;
      const mayRepeat = keys.revision === revision && repeatsEntries(applier);
      reapplication = mayRepeat ? (reapplication ?? new Reapplication()) : undefined;
      const repeated = reapplication?.add(entry, outcome);
      if (repeated) {
        disputed.push({ ...repeated, reason: REAPPLIED });
        reapplication = undefined;
      }
      if (compaction && findRecreatedKeys(backend, compaction.revision).length > 0)
        disputed.push({ index, what, reason: DROPPED_PUT });
      if (!keepsHistory) compaction?.finish();
      counts.set(what, (counts.get(what) ?? 0) + 1);
      if (rejection && !READ_ONLY_REQUESTS.includes(what))
        rejected.push({
          index,
          what,
          reason: rejection.message,
          ...(rejection instanceof RestrictedError && { restriction: rejection.restriction }),
        });
      if (isDisputed && !READ_ONLY_REQUESTS.includes(what))
        disputed.push({ index, what, reason: rejection?.message ?? DISPUTED_EFFECTS[what]! });
      if (bypassed && !READ_ONLY_REQUESTS.includes(what))
        ambiguous.push({ index, what, reason: bypassed.message });
    } catch (error) {
      assertKnownRules(applier);
      if (!onMalformed || !(error instanceof CorruptError) || error.where?.file !== at.file) throw error;
      onMalformed(error, index);
      break;
    }
    if (pacer.isDue()) await pacer.yieldIfDue(index - from, 0, 'entries');
  }
  if (counts.has('clusterVersionSet')) assertKnownRules(applier);
  const to = applier.consistentIndex;
  return {
    from,
    to,
    counts,
    rejected,
    ambiguous,
    disputed,
    revisionBefore,
    revision: keys.revision,
    live: keys.countLive(),
  };
}

/** Throws `schema.unsupported` if the entries have taken the cluster to a version that is newer than this build. */
function assertKnownRules({ cluster: { version } }: Applier): void {
  if (!isFutureVersion(version)) return;
  throw new UnsupportedError('schema.unsupported', `cluster version ${version} is not known to this build`, {
    hint: 'use a newer etcdkit',
  });
}

/** Returns whether a member of the cluster may apply entries again when it restarts. */
function repeatsEntries({ cluster }: Applier): boolean {
  const version = knownVersion(cluster.version ?? '');
  return version !== undefined && !TRAITS[version].keepsBucketsCurrent;
}

/**
 * Yields the entries that etcd would apply. The caller must apply each membership change before it reads the next
 * entry, because the number of voters determines whether uncommitted entries are included.
 */
export function* entriesToApply(wal: EffectiveWal, applier: Applier, commit = 0): Generator<WalEntry> {
  const after = applier.consistentIndex;
  const committed = Math.max(wal.commit, commit, after);
  yield* wal.entries({ after, upTo: committed });
  const voters = applier.cluster.members().filter(({ isLearner }) => !isLearner);
  if (voters.length === 1 && voters[0]!.id === wal.reader.metadata?.nodeId)
    yield* wal.entries({ after: committed, upTo: wal.lastIndex });
}

/** Throws `log.start` if entries are missing between the consistent index and the WAL. */
export function assertContinues({ firstIndex, segments }: EffectiveWal, consistentIndex: number): void {
  if (firstIndex <= consistentIndex + 1) return;
  throw new RefusedError(
    'log.start',
    `the database ends at entry ${consistentIndex}, but the WAL begins at entry ${firstIndex}`,
    { where: { file: segments[0]?.path ?? '' }, hint: 'use the WAL that belongs to this database' },
  );
}

/** Returns the error for a database that is lost and cannot be rebuilt, because the WAL is incomplete. */
export function cannotRebuild(reason: string, file: string, wal: EffectiveWal): CorruptError {
  const message = `${reason}; the database cannot be rebuilt, because ${wal.whyIncomplete}`;
  return new CorruptError('log.database-behind', message, {
    where: { file },
    hint: 'use another member or a backup',
  });
}
