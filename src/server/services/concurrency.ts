/**
 * The FIFO queue behind locks and elections. Each contender is a key `name/lease`, and the oldest key wins. etcd v3.6
 * client/v3/concurrency, which the server runs on behalf of its clients.
 */
import { ascending, prefixEnd } from '../../base/bytes/order.ts';
import type { MessageInit } from '../../format/proto/field.ts';
import type { ResponseHeader, TxnResponse } from '../../format/proto/kvpb.ts';
import { type KeyValue, keyValue } from '../../format/proto/mvccpb.ts';
import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type InternalRaftRequest,
  type RequestOp,
  type TxnRequest,
} from '../../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { costOf } from '../../store/apply/quota.ts';
import type { KeyRange } from '../../store/mvcc/key-change.ts';
import type { Head, Stored } from '../../store/mvcc/stored-cache.ts';
import type { Access, Caller } from '../auth/access.ts';
import type { Applied, Core } from '../core.ts';
import { rpcErrorOf } from '../rpc-errors.ts';
import type { Call } from '../transport/handler-types.ts';
import type { KeyNotifier } from './key-notifier.ts';
import { freshLeaseId } from './lease-ids.ts';

/** TTL in seconds of the lease granted when a client supplies none. */
const SESSION_TTL = 60n;

/** Dependencies of locks and elections. */
export interface ContestOptions {
  access: Access;
  /** Raises the alarm and throws NOSPACE if `bytes` would exceed the quota. */
  admit: (bytes: number) => Promise<void> | undefined;
  notifier: KeyNotifier;
  /** Returns 64 random bits. */
  randomId: () => bigint;
}

/** A contender's key and its creation revision. */
export interface Stake {
  key: Uint8Array;
  createRevision: number;
}

/** An existing contender, with the header of the transaction that created or found its key. */
export interface Entered extends Stake {
  header: ResponseHeader;
  /** The key's record, if it already existed. */
  found: KeyValue | undefined;
}

/**
 * Performs lock and election requests on behalf of a caller. The caller is authenticated again at each step, because
 * its token can expire during a long wait.
 */
export class Acting {
  readonly core: Core;
  readonly signal: AbortSignal;
  readonly #options: ContestOptions;
  readonly #call: Call;

  constructor(core: Core, options: ContestOptions, call: Call) {
    this.core = core;
    this.signal = call.signal;
    this.#options = options;
    this.#call = call;
  }

  async caller(): Promise<Caller> {
    return this.#options.access.callerOf(this.#call);
  }

  async propose(request: MessageInit<InternalRaftRequest>): Promise<Applied> {
    return this.core.propose({ ...request, header: (await this.caller()).signature });
  }

  /** Returns the client's lease, or grants a new one if `given` is 0. */
  async lease(given: bigint): Promise<bigint> {
    if (given !== 0n) return given;
    await this.#options.admit(costOf({ leaseGrant: { id: 0n, ttl: SESSION_TTL } }));
    (await this.caller()).requireLogin();
    const id = freshLeaseId(this.core.applier.leases, this.#options.randomId);
    await this.propose({ leaseGrant: { id, ttl: SESSION_TTL } });
    return id;
  }

  /** Runs `success` if the key has the given creation revision (0 if absent), and `failure` otherwise. */
  async transact(
    { key, createRevision }: Stake,
    [success, failure]: [success: MessageInit<RequestOp>, failure?: MessageInit<RequestOp>],
  ): Promise<Transacted> {
    const is = { result: COMPARE_RESULT.equal, target: COMPARE_TARGET.create };
    const txn: MessageInit<TxnRequest> = {
      compare: [{ ...is, key, createRevision: BigInt(createRevision) }],
      success: [success],
      failure: failure ? [failure] : [],
    };
    await this.#options.admit(costOf({ txn }));
    const response = (await this.propose({ txn })).response as TxnResponse;
    const { revision } = response.header ?? this.core.header();
    return { response, header: { ...this.core.header(), revision } };
  }
}

interface Transacted {
  /** Header with the revision of the transaction. */
  header: ResponseHeader;
  response: TxnResponse;
}

export class Contest {
  /** Key range of all contenders. */
  readonly range: KeyRange & { end: Uint8Array };
  readonly #acting: Acting;
  readonly #notifier: KeyNotifier;

  constructor(acting: Acting, notifier: KeyNotifier, name: Uint8Array) {
    const key = Buffer.concat([name, Buffer.from('/')]);
    this.range = { key, end: prefixEnd(key) };
    this.#acting = acting;
    this.#notifier = notifier;
  }

  /** Creates the key for a lease unless it exists. */
  async enter(lease: bigint, value: Uint8Array): Promise<Entered> {
    const key = Buffer.concat([this.range.key, Buffer.from(lease.toString(16))]);
    const { header, response } = await this.#acting.transact({ key, createRevision: 0 }, [
      { requestPut: { key, value, lease } },
      { requestRange: { key } },
    ]);
    const bytes = response.responses[0]?.responseRange?.kvs[0];
    const found = bytes && keyValue.decode(bytes);
    return { key, header, found, createRevision: found?.createRevision ?? header.revision };
  }

  /**
   * Returns the oldest contender. Throws unless the caller may read all contenders. This method is synchronous so that
   * no change is missed between the read and a subsequent wait.
   */
  first(caller: Caller): Stored | undefined {
    const [head] = this.#heads(caller);
    return head && this.#acting.core.keys.range({ key: Buffer.from(head.key, 'latin1'), end: undefined })[0];
  }

  /** Waits until all older contenders are gone. Throws if the call ends first. */
  async turnOf({ createRevision }: Stake): Promise<void> {
    const { signal } = this.#acting;
    for (;;) {
      const caller = await this.#acting.caller();
      const before = this.#heads(caller).findLast((head) => head.createRevision < createRevision);
      if (!before) return;
      await this.#notifier.deletionOf(Buffer.from(before.key, 'latin1'), signal);
    }
  }

  /** Returns the contenders, oldest first. */
  #heads(caller: Caller): Head[] {
    const { key, end } = this.range;
    caller.checkRead({ key, rangeEnd: end });
    const byAge = (a: Head, b: Head): number =>
      a.createRevision - b.createRevision || ascending(a.key, b.key);
    return this.#acting.core.keys.heads(this.range).sort(byAge);
  }
}

/**
 * Converts an etcd error to one with the status UNKNOWN. etcd does the same, because it runs locks and elections
 * through an internal client that drops the original status.
 */
export function clientError(error: unknown): RpcError {
  const told = rpcErrorOf(error);
  const isEtcds = told.message.startsWith('etcdserver: ') && told.status !== STATUS.cancelled;
  return isEtcds ? new RpcError(STATUS.unknown, told.message, error) : told;
}
