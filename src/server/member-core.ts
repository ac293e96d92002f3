/**
 * The core of a running member. Entries are written to the WAL before they are applied, and the database is committed
 * asynchronously. A failure that leaves the disk in an unknown state stops the server.
 */
import type { MessageInit } from '../format/proto/field.ts';
import type { ResponseHeader } from '../format/proto/kvpb.ts';
import type { ConfChange } from '../format/proto/raftpb.ts';
import { requestName } from '../format/proto/request.ts';
import type { InternalRaftRequest } from '../format/proto/rpcpb.ts';
import type { Applier, CommittedEntry } from '../store/apply/applier.ts';
import type { DurableBackend } from '../store/backend/backend.ts';
import type { MvccStore } from '../store/mvcc/store.ts';
import { TRAITS } from '../store/versions.ts';
import { BatchCommitter } from './commits.ts';
import { Compactions } from './compactions.ts';
import { accepted, type Applied, type Core, type Identity } from './core.ts';
import type { ServerLog } from './log.ts';
import type { Stats } from './monitor/stats.ts';
import { Proposer } from './propose.ts';
import { Snapshots } from './raft-log/snapshots.ts';
import { raiseNoSpace } from './services/quota.ts';
import type { OpenedMember } from './start/member-options.ts';
import { raftSnapshotOf } from './start/membership.ts';

export interface MemberCoreOptions {
  log: ServerLog;
  /** Number of entries between raft snapshots. */
  snapshotCount: number;
  commitIntervalMs: number;
  commitChangesMax: number;
  requestSizeMax: number;
  /** Called once, on the first fatal error. */
  onFailure: (error: unknown) => void;
  /** Time after which a pending request fails with a timeout. */
  requestTimeoutMs: number;
  /** An entry that takes longer than this to apply is logged as slow. */
  warningApplyMs: number;
  stats: Stats;
}

export class MemberCore implements Core {
  readonly applier: Applier;
  readonly keys: MvccStore;
  readonly backend: DurableBackend;
  readonly identity: Identity;
  readonly term: number;
  readonly log: ServerLog;
  readonly isReadOnly = false;
  readonly #opened: OpenedMember;
  readonly #stats: Stats;
  readonly #warningApplyMs: number;
  readonly #proposer: Proposer;
  readonly #committer: BatchCommitter;
  readonly #compactions: Compactions;
  readonly #snapshots: Snapshots;
  #hasFailed = false;

  constructor(opened: OpenedMember, options: MemberCoreOptions) {
    const { applier, backend, identity, term, version, log: raftLog } = opened;
    const { log, stats } = options;
    const onFailure = (error: unknown): void => {
      if (this.#hasFailed) return;
      this.#hasFailed = true;
      options.onFailure(error);
    };
    this.#opened = opened;
    this.#stats = stats;
    this.#warningApplyMs = options.warningApplyMs;
    stats.writes.leaderChanges++;
    this.applier = applier;
    this.keys = applier.keys;
    this.backend = backend;
    this.identity = identity;
    this.term = term;
    this.log = log;
    this.#committer = new BatchCommitter(backend, {
      intervalMs: options.commitIntervalMs,
      changesMax: options.commitChangesMax,
      onFailure,
      onCommit: (tookMs) => stats.disk.backendCommit.observe(tookMs / 1000),
    });
    this.#compactions = new Compactions({
      backend,
      log,
      stats: stats.compaction,
    });
    this.#snapshots = new Snapshots({
      backend,
      raftLog,
      lastIndex: opened.snapshotIndex,
      everyCount: options.snapshotCount,
      current: (index) => raftSnapshotOf({ applier, backend, version }, { term, index }),
      log,
      onFailure,
    });
    this.#proposer = new Proposer({
      log: raftLog,
      sink: {
        revisionNow: () => this.keys.revision,
        apply: (entry) => this.#apply(entry),
      },
      term,
      lastIndex: opened.lastIndex,
      commit: raftLog.state.commit,
      memberId: identity.memberId,
      nextRequestId: () => opened.requestIds.next(),
      requestSizeMax: options.requestSizeMax,
      timeoutMs: options.requestTimeoutMs,
      zeros: TRAITS[version].zeros,
      onFailure,
      stats: stats.writes,
      onSync: (tookMs) => stats.disk.walFsync.observe(tookMs / 1000),
    });
    // Sort the keys now, so that the first range request is not delayed by sorting.
    this.keys.sort();
    if (this.keys.pending) void this.#compactions.run(this.keys.pending);
    this.#committer.changed();
  }

  get appliedIndex(): number {
    return this.#proposer.appliedIndex;
  }

  get committedIndex(): number {
    return this.#proposer.committedIndex;
  }

  get isDiskFull(): boolean {
    return this.#committer.isDiskFull;
  }

  header(revision = this.keys.revision): ResponseHeader {
    const { clusterId, memberId } = this.identity;
    return { clusterId, memberId, revision, raftTerm: this.term };
  }

  async propose(request: MessageInit<InternalRaftRequest>): Promise<Applied> {
    // As in etcd, a request that is applied counts as a success, even if the state machine rejects it.
    const applied = await this.#stats.requests
      .of(requestName(request))
      .time(() => this.#proposer.propose(request));
    // A request that passed the quota check can still exceed the quota, because the database may have grown while the
    // request waited for the WAL.
    if (applied.isOverQuota) await raiseNoSpace(this);
    return accepted(applied);
  }

  async proposeChange(change: MessageInit<ConfChange>): Promise<Applied> {
    return accepted(await this.#proposer.proposeChange(change));
  }

  /** Applies an entry and starts any commit, snapshot or compaction that it triggers. */
  #apply(entry: CommittedEntry): Omit<Applied, 'revision' | 'index'> {
    const began = performance.now();
    const outcome = this.applier.apply(entry);
    const tookMs = performance.now() - began;
    this.#stats.writes.applied(outcome.what, { isDone: outcome.rejection === undefined, tookMs });
    if (tookMs > this.#warningApplyMs) this.#tellSlow(outcome.what, tookMs);
    this.#committer.changed();
    this.#snapshots.applied(entry.index);
    if (!outcome.compaction) return outcome;
    return { ...outcome, compacted: this.#compactions.run(outcome.compaction) };
  }

  #tellSlow(request: string, tookMs: number): void {
    this.#stats.writes.slowApplies++;
    const [took, expected] = [tookMs, this.#warningApplyMs].map((ms) => `${Math.round(ms)}ms`);
    this.log.warn({ took, 'expected-duration': expected, request }, 'apply request took too long');
  }

  /** Finishes accepted requests, commits, closes and unlocks the directory. */
  async stop(): Promise<void> {
    await this.#proposer.stop();
    await this.#compactions.stop();
    this.#committer.stop();
    await this.#snapshots.stop();
    await this.#opened.release();
  }
}
