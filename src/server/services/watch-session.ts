/**
 * Handles one stream of the Watch service. Only a limited amount of data is buffered for a slow client. Once the client
 * catches up, the watch hub reads the remaining events from the store again.
 */
import { latin1 } from '../../base/bytes/order.ts';
import type { MessageInit } from '../../format/proto/field.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import {
  WATCH_FILTER,
  type WatchCreateRequest,
  type WatchRequest,
  watchRequest,
  type WatchResponse,
  watchResponse,
} from '../../format/proto/watchpb.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import type { Access, Caller } from '../auth/access.ts';
import type { WatchStats } from '../monitor/stats.ts';
import { rpcErrorOf } from '../rpc-errors.ts';
import type { Stream } from '../transport/handler-types.ts';
import type { EventBatch } from '../watch/event-batch.ts';
import type { Subscriber, Watcher, WatchHub, WatchOptions } from '../watch/watch.ts';
import type { WatchFrames } from './watch-frames.ts';

export interface WatchClock {
  /** Calls `run` once after `ms` and returns a cancel function. */
  after(ms: number, run: () => void): () => void;
}

/** State shared by all watch streams. */
export interface WatchSessionOptions {
  access: Access;
  hub: WatchHub;
  header: () => ResponseHeader;
  frames: WatchFrames;
  queuedBytesMax: number;
  /** Number of streams whose client is not reading. */
  stalled: { count: number };
  progressNotifyMs: number;
  clock: WatchClock;
  stats: WatchStats;
  random: () => number;
}

/** Watch id of responses that apply to no watcher or to all watchers. */
const NO_WATCH_ID = -1n;
/** Total number of bytes buffered for all clients that are not reading, and the minimum that each one gets. */
const QUEUED_BYTES_ALL = 64 << 20;
const QUEUED_BYTES_MIN = 64 << 10;
/** Random fraction added to the progress interval, so that notifications are spread out. */
const JITTER = 0.1;

const RANGE_IS_EMPTY = 'mvcc: watcher range is empty';
const DUPLICATE_ID = 'mvcc: duplicate watch ID provided on the WatchStream';
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';
const CANCELED = 'etcdserver: watch canceled';

export class WatchSession {
  readonly #stream: Stream;
  readonly #options: WatchSessionOptions;
  readonly #subscriber: Subscriber;
  /** Watches by id. A watch that ended because of a compaction stays in the map until the client cancels it. */
  readonly #watches = new Map<bigint, Watch>();
  #nextId = 0n;
  /** Resolves when the client has read the queued data. */
  #draining: Promise<void> | undefined;
  /** Whether events are paused because too much data is queued. */
  #isFull = false;
  #stopTimer: (() => void) | undefined;
  #isOver = false;
  #fail: (error: unknown) => void = () => {};

  constructor(stream: Stream, options: WatchSessionOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#subscriber = options.hub.subscribe();
  }

  /** Runs until the call ends. Always rejects. */
  async run(): Promise<void> {
    this.#options.stats.streams++;
    const failed = new Promise<never>((_resolve, reject) => (this.#fail = reject));
    try {
      await Promise.race([this.#receiveAll(), failed]);
    } catch (error) {
      throw this.#stream.signal.aborted ? new RpcError(STATUS.cancelled, CANCELED, error) : error;
    } finally {
      this.#isOver = true;
      this.#options.stats.streams--;
      this.#stopTimer?.();
      this.#subscriber.close();
      this.#watches.clear();
    }
  }

  async #receiveAll(): Promise<void> {
    const { signal } = this.#stream;
    while (!this.#isOver) {
      const request = await this.#stream.receive();
      if (request === undefined) break;
      const asked = watchRequest.decode(request);
      // Existing watches continue, but a new watch needs a token that is still valid.
      if (asked.createRequest)
        this.#create(asked.createRequest, await this.#options.access.callerOf(this.#stream));
      else this.#take(asked);
      // Stop reading requests while the client is not reading responses, because each request queues another response.
      while (this.#draining) await this.#draining;
    }
    // Watches continue after the client half-closes the stream.
    if (!signal.aborted)
      await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    signal.throwIfAborted();
  }

  #take({ cancelRequest, progressRequest }: WatchRequest): void {
    if (cancelRequest) this.#cancel(cancelRequest.watchId);
    else if (progressRequest && this.#isCurrent()) this.#answer({ watchId: NO_WATCH_ID });
  }

  /** Returns whether a progress notification can be sent without overtaking events. */
  #isCurrent(): boolean {
    return !this.#isFull && this.#subscriber.isCurrent();
  }

  #create(request: WatchCreateRequest, caller: Caller): void {
    const cancelReason = this.#findCancelReason(request, caller);
    if (cancelReason !== undefined) {
      this.#answer({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
      return;
    }
    const watchId = request.watchId === 0n ? this.#unusedId() : request.watchId;
    this.#answer({ watchId, created: true });
    const watch: Watch = {
      watchId,
      isFragmented: request.fragment,
      isNotified: request.progressNotify,
      isIdle: true,
      watcher: undefined,
    };
    this.#watches.set(watchId, watch);
    watch.watcher = this.#subscriber.watch(watchOptionsOf(request), {
      events: (batch) => this.#send(watch, batch),
      compacted: (compactRevision) => {
        // As in etcd, this cancellation has a header revision of 0 and no cancel reason.
        const header = { ...this.#options.header(), revision: 0 };
        this.#answer({ header, watchId, canceled: true, compactRevision });
      },
      failed: (error) => this.#fail(error),
    });
    if (watch.isNotified) this.#startTimer();
  }

  /** Returns the reason for rejecting a watch, or undefined if it is valid. */
  #findCancelReason(request: WatchCreateRequest, caller: Caller): string | undefined {
    const { key, rangeEnd, startRevision, watchId } = request;
    if (startRevision < 0n) return COMPACTED;
    const denial = denialOf(request, caller);
    if (denial !== undefined) return denial;
    const hasEnd = rangeEnd.length > 0 && latin1(rangeEnd) !== FROM_KEY;
    if (hasEnd && nameOf(key) >= latin1(rangeEnd)) return RANGE_IS_EMPTY;
    return watchId !== 0n && this.#watches.has(watchId) ? DUPLICATE_ID : undefined;
  }

  #unusedId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(watchId: bigint): void {
    const watch = this.#watches.get(watchId);
    if (!watch) return;
    watch.watcher?.close();
    this.#watches.delete(watchId);
    this.#answer({ watchId, canceled: true });
  }

  #send(watch: Watch, batch: EventBatch): boolean {
    const { frames, stats } = this.#options;
    watch.isIdle = false;
    stats.events += batch.events.length;
    if (!watch.isFragmented) return this.#sent(this.#stream.send(frames.whole(watch.watchId, batch)));
    let isOpen = true;
    for (const frame of frames.fragments(watch.watchId, batch)) isOpen = this.#stream.send(frame);
    return this.#sent(isOpen);
  }

  #answer(response: MessageInit<WatchResponse>): void {
    const bytes = watchResponse.encode({ header: this.#options.header(), ...response });
    this.#sent(this.#stream.send(bytes));
  }

  /** Returns whether more events may be sent. If not, sending resumes once the stream drains. */
  #sent(isOpen: boolean): boolean {
    if (isOpen) return true;
    this.#draining ??= this.#drain();
    const { queuedBytesMax, stalled } = this.#options;
    const share = Math.max(QUEUED_BYTES_ALL / stalled.count, QUEUED_BYTES_MIN);
    this.#isFull ||= this.#stream.queuedBytes >= Math.min(queuedBytesMax, share);
    return !this.#isFull;
  }

  async #drain(): Promise<void> {
    const { stalled } = this.#options;
    stalled.count++;
    await this.#stream.drained();
    stalled.count--;
    this.#draining = undefined;
    this.#isFull = false;
    this.#subscriber.resume();
  }

  #startTimer(): void {
    if (this.#stopTimer) return;
    const { clock, random, progressNotifyMs } = this.#options;
    const intervalMs = progressNotifyMs * (1 + JITTER * random());
    const start = (): void => {
      this.#stopTimer = clock.after(intervalMs, () => {
        this.#notifyIdle();
        start();
      });
    };
    start();
  }

  #notifyIdle(): void {
    for (const watch of this.#watches.values()) {
      if (!watch.isNotified || !watch.watcher) continue;
      const isCurrent = this.#subscriber.isWatcherCurrent(watch.watcher);
      if (watch.isIdle && isCurrent && !this.#isFull) this.#answer({ watchId: watch.watchId });
      watch.isIdle = true;
    }
  }
}

interface Watch {
  readonly watchId: bigint;
  readonly isFragmented: boolean;
  /** Whether the client requested progress notifications. */
  readonly isNotified: boolean;
  /** Whether no events were sent since the last progress check. */
  isIdle: boolean;
  watcher: Watcher | undefined;
}

const FROM_KEY = '\0';

/** Formats a status as grpc-go does. Clients match on this text. */
const statusText = (code: string, text: string): string => `rpc error: code = ${code} desc = ${text}`;

/** Status names for authentication errors on a watch. All other errors become PermissionDenied. */
const DENIALS: Readonly<Record<string, string>> = {
  'etcdserver: invalid auth token': 'Unauthenticated',
  'etcdserver: revision of auth store is old': 'InvalidArgument',
  'etcdserver: user name is empty': 'InvalidArgument',
};

function denialOf({ key, rangeEnd }: WatchCreateRequest, caller: Caller): string | undefined {
  try {
    const range = { key: key.length === 0 ? SMALLEST_KEY : key, rangeEnd };
    caller.checkRead(range);
    return undefined;
  } catch (error) {
    const { message } = rpcErrorOf(error);
    const code = DENIALS[message];
    if (code !== undefined) return statusText(code, message);
    return statusText('PermissionDenied', 'etcdserver: permission denied');
  }
}

const SMALLEST_KEY = Uint8Array.of(0);

/** Converts a key to a `latin1` string. The empty key becomes `\0`, the smallest possible key. */
function nameOf(key: Uint8Array): string {
  return key.length === 0 ? '\0' : latin1(key);
}

function watchOptionsOf(request: WatchCreateRequest): WatchOptions {
  const { key, filters, prevKv, startRevision } = request;
  const rangeEnd = latin1(request.rangeEnd);
  const end = rangeEnd === FROM_KEY ? '' : rangeEnd;
  return {
    range: { key: nameOf(key), end: rangeEnd === '' ? undefined : end },
    startRevision: Number(startRevision),
    noPut: filters.includes(WATCH_FILTER.noPut),
    noDelete: filters.includes(WATCH_FILTER.noDelete),
    previous: prevKv,
  };
}
