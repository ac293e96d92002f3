/**
 * Locks and elections. Each contender is a key `name/lease`, and the oldest key wins. The keys are those of etcd v3.6
 * client/v3/concurrency, so contenders of both clients exclude each other. Unlike a call to the Lock service, a
 * contender keeps its place in the queue when a member fails.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { prefixEnd } from '../base/bytes/order.ts';
import { ToolError } from '../errors.ts';
import type { RangeResponse } from '../format/proto/kvpb.ts';
import { event, EVENT_TYPE, keyValue } from '../format/proto/mvccpb.ts';
import { SORT_ORDER, SORT_TARGET } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Client } from './client.ts';
import { WatchCanceledError } from './watch.ts';

const OLDEST = { sortTarget: SORT_TARGET.create, sortOrder: SORT_ORDER.ascend, limit: 1n };
const NEWEST = { ...OLDEST, sortOrder: SORT_ORDER.descend };
const WATCH_RETRY_MS = 500;

interface Range {
  key: Uint8Array;
  rangeEnd?: Uint8Array;
}

/** The contender's lease has expired or was revoked, or its key was deleted. */
export class SessionExpiredError extends ToolError {
  constructor() {
    super('rpc.status', 'session expired');
  }
}

function rangeOf(name: Uint8Array): Range {
  const key = Buffer.concat([name, Buffer.from('/')]);
  return { key, rangeEnd: prefixEnd(key) };
}

export class Contender {
  readonly key: Uint8Array;
  /** Aborts if the lease can no longer be renewed, or with CANCELLED if the caller's signal aborts. */
  readonly ended: AbortSignal;
  /** Resolves if the lease can no longer be renewed, even after the caller's signal has aborted. */
  readonly expired: Promise<void>;
  readonly #end = new AbortController();
  readonly #client: Client;
  readonly #range: Range;
  readonly #lease: bigint;
  readonly #renewals = new AbortController();

  /** Starts to renew `lease`. The renewals continue after `signal` aborts, until {@link leave} is called. */
  constructor(client: Client, name: Uint8Array, lease: bigint, signal: AbortSignal) {
    this.#client = client;
    this.#range = rangeOf(name);
    this.#lease = lease;
    this.key = Buffer.concat([this.#range.key, Buffer.from(lease.toString(16))]);
    this.ended = this.#end.signal;
    const cancel = (): void => this.#end.abort(new RpcError(STATUS.cancelled, 'context canceled'));
    if (signal.aborted) cancel();
    signal.addEventListener('abort', cancel, { signal: this.ended });
    this.expired = new Promise((resolve) => {
      const expire = (): void => {
        if (this.#renewals.signal.aborted) return;
        this.#end.abort(new SessionExpiredError());
        resolve();
      };
      this.#renew().then(expire, expire);
    });
  }

  async #renew(): Promise<void> {
    const renewals = this.#client.keepAlive(this.#lease, { signal: this.#renewals.signal });
    while (!(await renewals.next()).done);
  }

  /** Joins the queue and waits until all older contenders are gone. Returns a read of the contender's key. */
  async win(value: Uint8Array): Promise<RangeResponse> {
    const [client, key, signal] = [this.#client, this.key, this.ended];
    try {
      const { header } = await client.call('Put', { key, value, lease: this.#lease }, { signal });
      const maxCreateRevision = BigInt(header!.revision - 1);
      const waiting = { signal, timeoutMs: Infinity };
      for (;;) {
        const older = await client.call('Range', { ...this.#range, ...NEWEST, maxCreateRevision }, waiting);
        if (!older.kvs[0]) break;
        for await (const _ of updatesOf(client, older, signal));
      }
      const own = await client.call('Range', { key }, waiting);
      if (own.kvs.length === 0) throw new SessionExpiredError();
      return own;
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    }
  }

  /** Returns whether the contender's key still exists. */
  async hasKey(): Promise<boolean> {
    return (await this.#client.call('Range', { key: this.key })).kvs.length > 0;
  }

  /** Resolves if the key is deleted or the lease can no longer be renewed. Call it after {@link win}. */
  untilLost(): Promise<void> {
    return Promise.race([this.expired, new Promise<void>((resolve) => void this.#watchKey(resolve))]);
  }

  async #watchKey(onDeleted: () => void): Promise<void> {
    const { signal } = this.#renewals;
    while (!signal.aborted) {
      try {
        const own = await this.#client.call('Range', { key: this.key }, { signal, timeoutMs: Infinity });
        if (own.kvs.length === 0) return onDeleted();
        for await (const _ of updatesOf(this.#client, own, signal));
      } catch {
        // A failed read says nothing about the key. If the cluster stays unreachable, the lease expires.
        await sleep(WATCH_RETRY_MS, undefined, { signal }).catch(() => {});
      }
    }
  }

  /** Revokes the lease, which deletes the key. */
  async leave(): Promise<void> {
    this.#renewals.abort();
    try {
      await this.#client.call('LeaseRevoke', { id: this.#lease });
    } catch (error) {
      if (!(error instanceof RpcError && error.status === STATUS.notFound)) throw error;
    }
  }
}

/** Yields the key of each leader of an election, and again whenever that leader changes its value. */
export async function* leadersOf(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, never> {
  const range = rangeOf(name);
  for (;;) {
    const read = await client.call('Range', { ...range, ...OLDEST }, { signal, timeoutMs: Infinity });
    const first = read.kvs[0] ? read : await firstPut(client, range, read, signal);
    if (!first) continue;
    yield { ...first, more: false, count: 0 };
    yield* updatesOf(client, first, signal);
  }
}

/** Waits for the first key in a range that was empty in `read`. Returns undefined if the events were compacted. */
async function firstPut(
  client: Client,
  range: Range,
  read: RangeResponse,
  signal: AbortSignal,
): Promise<RangeResponse | undefined> {
  for await (const change of changesAfter(client, range, read, signal)) if (change.kvs[0]) return change;
  return undefined;
}

/** Yields the new versions of the key in `read`. Ends when the key is deleted or the events are compacted. */
async function* updatesOf(
  client: Client,
  read: RangeResponse,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, void> {
  const { key } = keyValue.decode(read.kvs[0]!);
  for await (const change of changesAfter(client, { key }, read, signal)) {
    if (!change.kvs[0]) return;
    yield change;
  }
}

/** Yields each later event as a read at its revision, without a key for a deletion. Ends at a compaction. */
async function* changesAfter(
  client: Client,
  range: Range,
  read: RangeResponse,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, void> {
  const startRevision = BigInt(read.header!.revision + 1);
  try {
    for await (const { header, events } of client.watch({ ...range, startRevision }, { signal })) {
      for (const { type, kv } of events.map((bytes) => event.decode(bytes))) {
        const kvs = type === EVENT_TYPE.put ? [keyValue.encode(kv!)] : [];
        yield { header: { ...header!, revision: kv!.modRevision }, kvs, more: false, count: 0 };
      }
    }
  } catch (error) {
    if (!(error instanceof WatchCanceledError && error.response.compactRevision !== 0)) throw error;
  }
}
