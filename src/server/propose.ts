/**
 * The write path: append the request to the WAL, sync, apply, respond. An entry is never applied or acknowledged
 * before it is durable. One sync runs at a time, and requests that arrive meanwhile form the next batch. etcd v3.6
 * server/etcdserver/raft.go, v3_server.go, for a single-member cluster.
 */
import type { MessageInit } from '../format/proto/field.ts';
import { type ConfChange, confChange, ENTRY_TYPE, type HardState } from '../format/proto/raftpb.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { CommittedEntry } from '../store/apply/applier.ts';
import type { Applied } from './core.ts';
import { isDiskFull } from './failures.ts';
import { WriteStats } from './monitor/stats.ts';
import type { EntryInput } from './raft-log/frames.ts';

/** The part of the WAL that the proposer uses. */
export interface EntryLog {
  /** Writes without syncing. If it throws, nothing was appended. The WAL remains usable after `io.no-space`. */
  append(entries: readonly EntryInput[], state: HardState | undefined): void;
  /** Makes appended entries durable. A failure is permanent, because the disk state is then unknown. */
  sync(): Promise<void>;
  /** Syncs the WAL on the calling thread. Returns false, without syncing, if the WAL is busy. */
  syncHere(): boolean;
}

/** The part of the state machine that the proposer uses. */
export interface EntrySink {
  apply(entry: CommittedEntry): Omit<Applied, 'revision' | 'index'>;
  /** Returns the store's revision. */
  revisionNow(): number;
}

export interface ProposerOptions {
  log: EntryLog;
  sink: EntrySink;
  term: number;
  /** Index of the last entry in the WAL. All entries have been applied. */
  lastIndex: number;
  /** Commit index stored in the WAL. */
  commit: number;
  memberId: bigint;
  /** Returns a request id that is unique for this member. */
  nextRequestId: () => bigint;
  /** Maximum size of an encoded request in bytes. */
  requestSizeMax: number;
  /** Maximum number of pending requests. */
  pendingMax?: number;
  /**
   * Maximum total size of queued requests, excluding the batch being synced. A request is accepted regardless of its
   * size if the queue is empty.
   */
  waitingBytesMax?: number;
  /** How the emulated etcd encodes proto2 zero values. */
  zeros: 'write' | 'omit';
  /** Called on a failure that prevents all further writes. */
  onFailure: (error: unknown) => void;
  /** Time after which a request fails with a timeout. It may still be applied later. */
  timeoutMs?: number;
  stats?: WriteStats;
  /** Called with the duration of each sync. */
  onSync?: (tookMs: number) => void;
}

interface Waiting {
  sinceMs: number;
  type: number;
  data: Uint8Array;
  resolve: (applied: Applied) => void;
  reject: (error: unknown) => void;
}

/** Requests that share one write and one sync. */
interface Batch {
  waiting: readonly Waiting[];
  /** Index of the first entry. */
  first: number;
}

/** Default limit on pending requests. etcd rejects requests when this many are committed but not yet applied. */
const PENDING_MAX = 5000;
const WAITING_BYTES_MAX = 512 * 1024 * 1024;
const TIMEOUT_MS = 7000;
const EXPIRY_INTERVAL_MS = 500;
/**
 * Syncs faster than this may run on the main thread, because passing them to another thread would cost as much as the
 * sync itself.
 */
const QUICK_SYNC_MS = 0.4;
/** Weight of the latest sample in the moving average of sync durations. */
const SYNC_WEIGHT = 0.2;

export class Proposer {
  readonly #options: ProposerOptions;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /** Requests whose sync is in progress. */
  #syncing: readonly Waiting[] = [];
  #expiry: NodeJS.Timeout | undefined;
  #isScheduled = false;
  #running: Promise<void> | undefined;
  #failure: unknown;
  #isStopped = false;
  #stored: number;
  /** Index of the last durable entry. */
  committedIndex: number;
  /** Index of the last applied entry. */
  appliedIndex: number;
  readonly #stats: WriteStats;
  /** Moving average of the sync duration. */
  #syncMs = 1;

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new WriteStats();
    this.committedIndex = options.lastIndex;
    this.appliedIndex = options.lastIndex;
    this.#stored = options.commit;
  }

  /** Number of unanswered requests. */
  get pendingCount(): number {
    return this.#waiting.length + this.#syncing.length;
  }

  /**
   * Proposes a request and resolves once it is durable and applied. If the state machine refuses the request, the
   * promise still resolves and the result holds the error.
   */
  async propose(request: MessageInit<InternalRaftRequest>): Promise<Applied> {
    const data = internalRaftRequest.encode({
      ...request,
      header: { ...request.header, id: this.#options.nextRequestId() },
    });
    if (data.length > this.#options.requestSizeMax)
      throw new RpcError(STATUS.invalidArgument, 'etcdserver: request is too large');
    return this.#enqueue(ENTRY_TYPE.normal, data);
  }

  async proposeChange(change: MessageInit<ConfChange>): Promise<Applied> {
    const { nextRequestId, zeros } = this.#options;
    const data = confChange.encode({ id: nextRequestId(), ...change }, { zeros });
    return this.#enqueue(ENTRY_TYPE.confChange, data);
  }

  #enqueue(type: number, data: Uint8Array): Promise<Applied> {
    const { pendingMax = PENDING_MAX, waitingBytesMax = WAITING_BYTES_MAX } = this.#options;
    if (this.#isStopped || this.#failure !== undefined) throw this.#stopped();
    // Limit the queued bytes as well as the request count, so that a stalled disk cannot exhaust memory. etcd limits
    // only the count, to 5000.
    const isTooMuch = this.#waitingBytes > 0 && this.#waitingBytes + data.length > waitingBytesMax;
    if (this.pendingCount >= pendingMax || isTooMuch) {
      this.#stats.failed++;
      throw new RpcError(STATUS.resourceExhausted, 'etcdserver: too many requests');
    }
    return new Promise((resolve, reject) => {
      this.#stats.pending++;
      const waiting = { sinceMs: performance.now(), type, data, resolve, reject };
      this.#waiting.push(waiting);
      this.#waitingBytes += data.length;
      this.#schedule();
    });
  }

  #stopped(): RpcError {
    return new RpcError(STATUS.unavailable, 'etcdserver: server stopped', this.#failure);
  }

  /** Schedules a batch for all requests that arrive in this turn of the event loop. */
  #schedule(): void {
    if (this.#isScheduled || this.#running) return;
    this.#isScheduled = true;
    this.#expiry ??= setInterval(() => this.#expire(), EXPIRY_INTERVAL_MS).unref();
    setImmediate(() => {
      this.#isScheduled = false;
      this.#running = this.#run().finally(() => {
        this.#running = undefined;
        if (this.#waiting.length > 0) this.#schedule();
      });
    });
  }

  /** Rejects the promises of requests that have timed out. The requests stay queued and may still be applied. */
  #expire(): void {
    const { timeoutMs = TIMEOUT_MS } = this.#options;
    const limit = performance.now() - timeoutMs;
    for (const { sinceMs, reject } of [...this.#syncing, ...this.#waiting]) {
      if (sinceMs > limit) break;
      reject(new RpcError(STATUS.unavailable, 'etcdserver: request timed out'));
    }
    if (this.pendingCount > 0) return;
    clearInterval(this.#expiry);
    this.#expiry = undefined;
  }

  /** Processes batches. Each batch is applied and answered while the next one is being synced. */
  async #run(): Promise<void> {
    let durable: Batch | undefined;
    while (this.#waiting.length > 0 && this.#failure === undefined) {
      this.#waitingBytes = 0;
      const batch = this.#append(this.#waiting.splice(0));
      if (!batch) continue;
      this.#syncing = batch.waiting;
      const began = performance.now();
      try {
        const synced = this.#startSync(batch);
        this.#apply(durable);
        durable = undefined;
        await synced;
        durable = batch;
        this.committedIndex += batch.waiting.length;
        this.#tookMs(performance.now() - began);
      } catch (error) {
        this.#fail(error, batch.waiting);
      }
      this.#syncing = [];
    }
    this.#apply(durable);
  }

  /**
   * Starts syncing a batch. If only one request is pending and recent syncs were fast, syncs on the calling thread to
   * reduce latency and returns undefined.
   */
  #startSync({ waiting }: Batch): Promise<void> | undefined {
    const { log } = this.#options;
    const isAlone = waiting.length === 1 && this.#waiting.length === 0;
    return isAlone && this.#syncMs < QUICK_SYNC_MS && log.syncHere() ? undefined : log.sync();
  }

  #tookMs(syncMs: number): void {
    this.#syncMs += (syncMs - this.#syncMs) * SYNC_WEIGHT;
    this.#options.onSync?.(syncMs);
  }

  /** Appends a batch to the WAL. Returns undefined if the write failed. */
  #append(waiting: readonly Waiting[]): Batch | undefined {
    const { log, term } = this.#options;
    const first = this.committedIndex + 1;
    const entries = waiting.map(({ type, data }, i): EntryInput => ({ type, term, index: first + i, data }));
    try {
      // As in a single-voter etcd, the commit index of the previous batch is written together with this batch.
      log.append(entries, this.#stored === this.committedIndex ? undefined : this.state);
      this.#stored = this.committedIndex;
      return { waiting, first };
    } catch (error) {
      this.#stats.failed += waiting.length;
      // A full disk is a transient error.
      if (isDiskFull(error)) {
        this.#stats.pending -= waiting.length;
        for (const { reject } of waiting) reject(noRoom(error));
      } else this.#fail(error, waiting);
      return undefined;
    }
  }

  #apply(batch: Batch | undefined): void {
    for (const [i, waiting] of batch?.waiting.entries() ?? []) {
      if (this.#failure === undefined) this.#applyOne(waiting, batch!.first + i);
      else this.#turnAway([waiting]);
    }
  }

  /** The hard state to persist in the WAL. */
  get state(): HardState {
    const { term, memberId } = this.#options;
    return { term, vote: memberId, commit: this.committedIndex };
  }

  /**
   * Applies a request. Uses the encoded bytes from the WAL entry, so that replaying the WAL at startup produces the
   * same result.
   */
  #applyOne({ type, data, resolve, reject }: Waiting, index: number): void {
    const { sink, term } = this.#options;
    try {
      const outcome = sink.apply({ index, term, type, data });
      this.appliedIndex = index;
      this.#stats.pending--;
      resolve({ ...outcome, index, revision: sink.revisionNow() });
    } catch (error) {
      this.#stats.pending--;
      reject(error);
      this.#fail(error, []);
    }
  }

  #fail(error: unknown, batch: readonly Waiting[]): void {
    this.#failure ??= error;
    this.#turnAway([...batch, ...this.#waiting]);
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#options.onFailure(error);
  }

  #turnAway(requests: readonly Waiting[]): void {
    this.#stats.pending -= requests.length;
    for (const { reject } of requests) reject(this.#stopped());
  }

  /** Stops accepting requests and resolves when all accepted ones are answered. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    while (this.pendingCount > 0 && this.#failure === undefined) {
      await (this.#running ?? new Promise<void>((resolve) => setImmediate(resolve)));
    }
  }
}

function noRoom(cause: unknown): RpcError {
  return new RpcError(STATUS.resourceExhausted, 'etcdserver: mvcc: database space exceeded', cause);
}
