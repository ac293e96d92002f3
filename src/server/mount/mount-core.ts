/**
 * The core of a mount: the state of a file at one revision. A read-only mount rejects all changes. With a scratch
 * layer, changes are temporary, so they are applied immediately without a WAL.
 */
import type { MessageInit } from '../../format/proto/field.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import { type ConfChange, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import { requestName } from '../../format/proto/request.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { Applier } from '../../store/apply/applier.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';
import type { Compactions, RunningCompaction } from '../compactions.ts';
import { accepted, type Applied, type Core, type Identity } from '../core.ts';
import type { ServerLog } from '../log.ts';
import type { RequestStats } from '../monitor/stats.ts';
import { readOnlyError } from '../rpc-errors.ts';
import type { MountBackend } from './mount-backend.ts';

export interface MountCoreOptions {
  applier: Applier;
  backend: MountBackend;
  identity: Identity;
  term: number;
  log: ServerLog;
  stats: RequestStats;
  /** Runner for background compactions. Undefined for a read-only mount. */
  compactions: Compactions | undefined;
}

export class MountCore implements Core {
  readonly applier: Applier;
  readonly keys: MvccStore;
  readonly backend: MountBackend;
  readonly identity: Identity;
  readonly term: number;
  readonly log: ServerLog;
  readonly #compactions: Compactions | undefined;
  readonly #stats: RequestStats;
  appliedIndex: number;

  constructor({ applier, backend, identity, term, log, stats, compactions }: MountCoreOptions) {
    this.applier = applier;
    this.keys = applier.keys;
    this.backend = backend;
    this.identity = identity;
    this.term = term;
    this.log = log;
    this.#stats = stats;
    this.#compactions = compactions;
    this.appliedIndex = applier.consistentIndex;
    if (compactions && this.keys.pending) void compactions.run(this.#gated(this.keys.pending));
  }

  get isReadOnly(): boolean {
    return this.#compactions === undefined;
  }

  get committedIndex(): number {
    return this.appliedIndex;
  }

  header(revision = this.keys.revision): ResponseHeader {
    const { clusterId, memberId } = this.identity;
    return { clusterId, memberId, revision, raftTerm: this.term };
  }

  async propose(request: MessageInit<InternalRaftRequest>): Promise<Applied> {
    const encode = (): Uint8Array =>
      internalRaftRequest.encode({ ...request, header: { ...request.header, id: 1n } });
    return accepted(
      await this.#stats.of(requestName(request)).time(() => this.#apply(ENTRY_TYPE.normal, encode)),
    );
  }

  async proposeChange(change: MessageInit<ConfChange>): Promise<Applied> {
    return accepted(await this.#apply(ENTRY_TYPE.confChange, () => confChange.encode(change)));
  }

  /** Wraps a compaction so that it pauses while the backend is copying its rows. */
  #gated(compaction: RunningCompaction): RunningCompaction {
    const { backend } = this;
    return {
      revision: compaction.revision,
      reads: compaction.reads,
      step: () => backend.isCopying || compaction.step(),
    };
  }

  async #apply(type: number, encode: () => Uint8Array): Promise<Applied> {
    if (!this.#compactions) throw readOnlyError();
    const data = encode();
    while (this.backend.isCopying) await this.backend.settled();
    const index = ++this.appliedIndex;
    const outcome = this.applier.apply({ index, term: this.term, type, data });
    const applied = { ...outcome, index, revision: this.keys.revision };
    if (!outcome.compaction) return applied;
    return { ...applied, compacted: this.#compactions.run(this.#gated(outcome.compaction)) };
  }
}
