/** A core without WAL or disk. Proposals are applied asynchronously to rows in memory. */
import { MemorySource } from '../../src/base/fs/source.ts';
import type { MessageInit } from '../../src/format/proto/field.ts';
import type { ResponseHeader } from '../../src/format/proto/kvpb.ts';
import { encodeMember, type Member } from '../../src/format/proto/member-json.ts';
import { ENTRY_TYPE, type ConfChange, confChange } from '../../src/format/proto/raftpb.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { FileView } from '../../src/server/backend/views.ts';
import type { Applied, Core, Identity, Log } from '../../src/server/core.ts';
import { readOnlyError, rpcErrorOf } from '../../src/server/rpc-errors.ts';
import { Applier } from '../../src/store/apply/applier.ts';
import type { DurableBackend, DurableView } from '../../src/store/backend/backend.ts';
import { Overlay } from '../../src/store/backend/overlay.ts';
import { MvccStore } from '../../src/store/mvcc/store.ts';
import { BUCKETS } from '../../src/store/schema/buckets.ts';
import { buildDatabase, MEMBER, metaRows } from '../store/database-builder.ts';

/** An in-memory backend that counts views and defragmentations. */
export class MemoryBackend extends Overlay implements DurableBackend {
  readonly sizeBytes = 20_480;
  readonly inUseBytes = 16_384;
  readonly pendingCount = 0;
  openViewCount = 0;
  defragCount = 0;
  /** Error that `defrag` throws, if set. */
  defragFailure: unknown;

  constructor() {
    super({ get: () => undefined, scan: () => [] });
  }

  async commit(): Promise<void> {}

  /** Returns a database file with these rows. */
  file(): Uint8Array {
    const rows = BUCKETS.map((name) => [name, [...this.scan(name)].map(({ key, value }) => [key, value])]);
    return buildDatabase({ buckets: Object.fromEntries(rows) });
  }

  async openView(): Promise<DurableView> {
    this.openViewCount++;
    const view = new FileView(new MemorySource(this.file(), 'view.db'));
    return {
      leaves: () => view.leaves(),
      openFile: () => view.openFile(),
      close: () => void this.openViewCount--,
    };
  }

  async defrag(): Promise<void> {
    this.defragCount++;
    if (this.defragFailure) throw this.defragFailure;
  }

  async close(): Promise<void> {}
}

export interface MemoryCoreOptions {
  isReadOnly?: boolean;
  /** Defaults to {@link MEMBER}. The first member is the local one. */
  members?: readonly Member[];
  /** For example `3.6.0`. An empty string stores no version. */
  clusterVersion?: string;
}

type Told = [level: keyof Log, message: string];

export class MemoryCore implements Core {
  readonly backend = new MemoryBackend();
  readonly keys: MvccStore;
  readonly applier: Applier;
  readonly identity: Identity;
  readonly term = 3;
  readonly isReadOnly: boolean;
  appliedIndex = 10;
  /** Proposed requests in order, except those rejected as read-only. */
  readonly proposals: Array<MessageInit<InternalRaftRequest>> = [];
  readonly changes: Array<MessageInit<ConfChange>> = [];
  readonly told: Told[] = [];
  readonly log: Log = {
    debug: (_fields, message) => void this.told.push(['debug', message]),
    info: (_fields, message) => void this.told.push(['info', message]),
    warn: (_fields, message) => void this.told.push(['warn', message]),
    error: (_fields, message) => void this.told.push(['error', message]),
  };

  constructor({ isReadOnly = false, members = [MEMBER], clusterVersion = '3.6.0' }: MemoryCoreOptions = {}) {
    const put = (bucket: string, key: string, value: Uint8Array): void =>
      this.backend.put(bucket, Buffer.from(key), value);
    for (const [key, value] of metaRows()) this.backend.put('meta', key, value);
    for (const member of members) put('members', member.id.toString(16), encodeMember(member));
    if (clusterVersion !== '') put('cluster', 'clusterVersion', Buffer.from(clusterVersion));
    this.isReadOnly = isReadOnly;
    this.identity = { memberId: members[0]!.id, clusterId: 0xc1n, name: members[0]!.name };
    this.keys = new MvccStore(this.backend);
    this.applier = new Applier(this.backend, this.keys, { hasTerm: true });
  }

  get committedIndex(): number {
    return this.appliedIndex;
  }

  header(revision = this.keys.revision): ResponseHeader {
    const { clusterId, memberId } = this.identity;
    return { clusterId, memberId, revision, raftTerm: this.term };
  }

  async propose(request: MessageInit<InternalRaftRequest>): Promise<Applied> {
    if (this.isReadOnly) throw readOnlyError();
    this.proposals.push(request);
    return this.#apply(internalRaftRequest.encode(request), ENTRY_TYPE.normal);
  }

  async proposeChange(change: MessageInit<ConfChange>): Promise<Applied> {
    if (this.isReadOnly) throw readOnlyError();
    this.changes.push(change);
    return this.#apply(confChange.encode({ id: 77n, ...change }), ENTRY_TYPE.confChange);
  }

  async #apply(data: Uint8Array, type: number): Promise<Applied> {
    await Promise.resolve();
    const outcome = this.applier.apply({ index: ++this.appliedIndex, term: this.term, type, data });
    if (outcome.rejection) throw rpcErrorOf(outcome.rejection);
    return { ...outcome, index: this.appliedIndex, revision: this.keys.revision };
  }
}
