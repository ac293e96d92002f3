/** The interface that all services use: the applied state, the member's identity and the write path. */
import type { MessageInit } from '../format/proto/field.ts';
import type { ResponseHeader } from '../format/proto/kvpb.ts';
import type { ConfChange } from '../format/proto/raftpb.ts';
import type { InternalRaftRequest } from '../format/proto/rpcpb.ts';
import type { Applier, Outcome } from '../store/apply/applier.ts';
import type { DurableBackend } from '../store/backend/backend.ts';
import type { MvccStore } from '../store/mvcc/store.ts';
import type { ServerLog } from './log.ts';
import { rpcErrorOf } from './rpc-errors.ts';

export type { ServerLog as Log };

export interface Identity {
  memberId: bigint;
  clusterId: bigint;
  name: string;
}

/** Outcome of a request, with the store's revision immediately after it. */
export interface Applied extends Outcome {
  revision: number;
  /** Index of the request's entry. */
  index: number;
  /** Set only for a compaction request. Resolves when the compacted records have been removed. */
  compacted?: Promise<void>;
}

/** Returns `applied`. Throws etcd's error if the state machine rejected the request. */
export function accepted(applied: Applied): Applied {
  if (applied.rejection) throw rpcErrorOf(applied.rejection);
  return applied;
}

export interface Core {
  readonly applier: Applier;
  readonly keys: MvccStore;
  readonly backend: DurableBackend;
  readonly identity: Identity;
  readonly term: number;
  /** Index of the last applied entry. */
  readonly appliedIndex: number;
  /** Index of the last durable entry. */
  readonly committedIndex: number;
  /** Whether this is a read-only mount. */
  readonly isReadOnly: boolean;
  /** Whether the last database commit failed because the disk was full. */
  readonly isDiskFull?: boolean;
  readonly log: ServerLog;
  /** Returns a response header. `revision` defaults to the store's revision. */
  header(revision?: number): ResponseHeader;
  /**
   * Proposes a request and resolves once it is durable and applied. The request header identifies the caller. Throws
   * an `RpcError` with etcd's status and message if the request is rejected.
   */
  propose(request: MessageInit<InternalRaftRequest>): Promise<Applied>;
  /** Like `propose`, for a membership change. */
  proposeChange(change: MessageInit<ConfChange>): Promise<Applied>;
}
