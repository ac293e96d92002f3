/** A watch that continues on another connection after a failure, without missing or repeating an event. */
import { onDispose } from '../base/closing.ts';
import type { MessageInit } from '../format/proto/field.ts';
import { event } from '../format/proto/mvccpb.ts';
import {
  type WatchCreateRequest,
  watchRequest,
  type WatchResponse,
  watchResponse,
} from '../format/proto/watchpb.ts';
import { API } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { Attempts, type RequestOptions } from './attempts.ts';
import type { ClientStream } from './client-stream.ts';
import type { Pool } from './pool.ts';

const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';

/** Settings of one watch. */
export interface ClientWatchOptions extends Pick<RequestOptions, 'signal' | 'onFailure'> {
  /** Whether to leave a member that has no leader, because it receives no events. Defaults to true. */
  requiresLeader?: boolean | undefined;
  /** Yields the server's first confirmation of the watch, which has `created` set and no events. */
  yieldsCreated?: boolean | undefined;
}

/** The server has ended a watch. `response.compactRevision` is set if the next events have been compacted. */
export class WatchCanceledError extends RpcError {
  readonly response: WatchResponse;

  constructor(response: WatchResponse) {
    const isCompacted = response.compactRevision !== 0;
    super(
      isCompacted ? STATUS.outOfRange : STATUS.failedPrecondition,
      isCompacted ? COMPACTED : response.cancelReason || 'the server canceled the watch',
    );
    this.response = response;
  }
}

/** The watch starts with the iteration, and ends when the loop is left. */
export class Watch implements AsyncIterable<WatchResponse> {
  readonly #pool: Pool;
  readonly #request: MessageInit<WatchCreateRequest>;
  readonly #options: ClientWatchOptions;
  /** First revision that has not been delivered. It is 0 until a watch without a start revision is confirmed. */
  #nextRevision: bigint;
  /** The stream on which the watch is confirmed. */
  #stream: ClientStream | undefined;
  #wasCreated = false;
  #wantsProgress = false;

  constructor(pool: Pool, request: MessageInit<WatchCreateRequest>, options: ClientWatchOptions) {
    this.#pool = pool;
    this.#request = request;
    this.#options = options;
    this.#nextRevision = request.startRevision ?? 0n;
  }

  /** Asks for a response without events that holds the current revision. etcd ignores this while a watch is behind. */
  requestProgress(): void {
    this.#wantsProgress = true;
    this.#stream?.send(watchRequest.encode({ progressRequest: {} }));
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void> {
    const { signal, onFailure, requiresLeader = true } = this.#options;
    const attempts = new Attempts(this.#pool, 'Watch', { signal, onFailure, requiresLeader });
    using _ = onDispose(() => attempts.end());
    for (;;) {
      const { channel, call } = await attempts.next();
      try {
        yield* this.#follow(channel.stream(API.Watch.path, call), attempts);
      } catch (error) {
        await attempts.fail(error);
      }
    }
  }

  /** Yields the responses of one stream, with fragments joined. Always ends with an error. */
  async *#follow(stream: ClientStream, attempts: Attempts): AsyncGenerator<WatchResponse, never> {
    // Progress notifications keep the revision of an idle watch ahead of compactions, so they are always requested.
    const createRequest = { ...this.#request, startRevision: this.#nextRevision, progressNotify: true };
    stream.send(watchRequest.encode({ createRequest }));
    let fragments: Uint8Array[][] = [];
    try {
      for await (const message of stream) {
        const response = watchResponse.decode(message);
        if (response.canceled || response.compactRevision !== 0) throw new WatchCanceledError(response);
        if (response.created) {
          attempts.succeed();
          if (this.#confirm(stream, response)) yield response;
          continue;
        }
        fragments.push(response.events);
        if (response.fragment) continue;
        response.events = fragments.flat();
        fragments = [];
        if (this.#advance(response)) yield response;
      }
    } finally {
      this.#stream = undefined;
    }
    throw new RpcError(STATUS.unavailable, 'the server ended the watch stream');
  }

  /** Handles the confirmation of the watch. Returns whether the caller receives it. */
  #confirm(stream: ClientStream, { header }: WatchResponse): boolean {
    this.#stream = stream;
    if (this.#nextRevision === 0n) this.#nextRevision = BigInt(header?.revision ?? 0) + 1n;
    if (this.#wantsProgress) this.requestProgress();
    const isFirst = !this.#wasCreated;
    this.#wasCreated = true;
    return isFirst && this.#options.yieldsCreated === true;
  }

  /** Moves the next revision past a response. Returns whether the caller receives the response. */
  #advance({ events, header }: WatchResponse): boolean {
    const last = events.at(-1);
    if (last) {
      // The header's revision can be ahead of the events while the watch catches up.
      this.#nextRevision = BigInt(event.decode(last).kv!.modRevision) + 1n;
      return true;
    }
    // A member that lags behind the previous one reports an older revision.
    const next = BigInt(header?.revision ?? 0) + 1n;
    if (next < this.#nextRevision) return false;
    this.#nextRevision = next;
    const isWanted = this.#wantsProgress || this.#request.progressNotify === true;
    this.#wantsProgress = false;
    return isWanted;
  }
}
