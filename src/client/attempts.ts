/** The attempts of one call: its deadline, the choice of a connection, and the pauses between retries. */
import { setTimeout as sleep } from 'node:timers/promises';
import { TIMER_MS_MAX } from '../base/text/duration.ts';
import type { MethodName } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Channel } from './channel.ts';
import { type CallOptions, ConnectionError, UnsentError } from './call.ts';
import type { Link, Pool } from './pool.ts';
import { classify, hasOldAuthRevision, isExpiry, lacksLeader, REPEATABLE } from './retry.ts';

const PAUSE_MS_MIN = 25;
const PAUSE_MS_MAX = 500;
/** Time by which the server's report of an expired deadline may precede the client's own timer. */
const EXPIRY_SLACK_MS = 10;
/** Limit of consecutive logins. */
const LOGINS_MAX = 5;
/** Limit of attempts while users or roles are being changed. clientv3 has the same. */
const AUTH_CHANGES_MAX = 100;

/** Settings of one call. Times are in milliseconds. */
export interface RequestOptions {
  /** Time after which the call fails with DEADLINE_EXCEEDED. It includes connecting, logging in and all retries. */
  timeoutMs?: number | undefined;
  /** For `stream`: the longest wait for the next response, or 0 for no limit. Defaults to 5 minutes, and to 0 for `Observe`. */
  silenceMs?: number | undefined;
  /** Signal that makes the call fail with CANCELLED. */
  signal?: AbortSignal | undefined;
  /** Makes a member without a leader fail the call. By default, a unary call then tries the next endpoint. */
  requiresLeader?: boolean | undefined;
  /** Fails after one attempt for each endpoint. Only an election is waited for, and only under a deadline. */
  failsFast?: boolean | undefined;
  /** Receives the error of each failed attempt, whether or not another one follows. */
  onFailure?: ((error: unknown) => void) | undefined;
}

export interface AttemptOptions extends RequestOptions {
  /** Like `requiresLeader`, but a rejected call goes to the next endpoint, until the deadline. */
  seeksLeader?: boolean | undefined;
}

export class Attempts {
  readonly #pool: Pool;
  readonly #method: MethodName;
  readonly #options: AttemptOptions;
  readonly #deadlineMs: number | undefined;
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #over = new AbortController();
  readonly #cancel = (): void => this.#over.abort(new RpcError(STATUS.cancelled, 'context canceled'));
  #link: Link | undefined;
  #lastError: unknown;
  /** The last rejection by a member. It explains a missed deadline better than a later failure to connect. */
  #rejection: { endpoint?: Link['endpoint']; error: RpcError } | undefined;
  #failureCount = 0;
  #loginCount = 0;

  /** Starts the clock. The caller must call {@link end}. */
  constructor(pool: Pool, method: MethodName, options: AttemptOptions) {
    this.#pool = pool;
    this.#method = method;
    this.#options = options;
    const { timeoutMs, signal } = options;
    if (timeoutMs !== undefined && timeoutMs <= TIMER_MS_MAX) {
      this.#deadlineMs = performance.now() + timeoutMs;
      if (timeoutMs <= 0) this.#expire();
      else this.#timer = setTimeout(() => this.#expire(), timeoutMs);
    }
    for (const each of [signal, pool.closed]) {
      if (each?.aborted) this.#cancel();
      each?.addEventListener('abort', this.#cancel);
    }
  }

  #expire(): void {
    const [link, rejection] = [this.#link, this.#rejection];
    if (link) this.#pool.avoid(link);
    const cause =
      link && link.endpoint !== rejection?.endpoint
        ? new RpcError(
            STATUS.deadlineExceeded,
            `${link.endpoint.name} received the request, but did not answer`,
          )
        : (rejection?.error ?? this.#lastError ?? this.#pool.pendingError());
    this.#over.abort(new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded', cause));
  }

  /** Waits for a connection, and returns it with the options for one attempt. */
  async next(): Promise<{ channel: Channel; call: CallOptions }> {
    const { signal } = this.#over;
    const { requiresLeader, seeksLeader = false } = this.#options;
    const probes = seeksLeader && this.#pool.size > 1;
    while (!this.#link) {
      try {
        this.#link = await this.#pool.acquire({ signal, probes, onFailure: (error) => this.#note(error) });
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof UnsentError) || this.#options.failsFast) throw error;
        this.#failureCount += this.#pool.size;
        await this.#pause();
      }
    }
    const { channel, metadata } = this.#link;
    const call = {
      signal,
      timeoutMs: this.#deadlineMs === undefined ? undefined : this.#deadlineMs - performance.now(),
      metadata: requiresLeader || seeksLeader ? { ...metadata, hasleader: 'true' } : metadata,
    };
    return { channel, call };
  }

  /** Records the failure of an attempt. Throws the call's error, unless another attempt is allowed. */
  async fail(error: unknown, { canRetry = true } = {}): Promise<void> {
    if (isExpiry(error) && performance.now() + EXPIRY_SLACK_MS >= (this.#deadlineMs ?? Infinity))
      this.#expire();
    this.#over.signal.throwIfAborted();
    const [pool, link, failure] = [this.#pool, this.#link!, classify(this.#method, error)];
    this.#link = undefined;
    if (error instanceof RpcError && !(error instanceof ConnectionError)) {
      const named = new RpcError(error.status, `${link.endpoint.name}: ${error.message}`, error);
      this.#rejection = { endpoint: link.endpoint, error: named };
    }
    this.#note(error);
    if (failure === 'token') {
      pool.dropToken(link);
      const loginsMax = hasOldAuthRevision(error) ? AUTH_CHANGES_MAX : pool.hasUser ? LOGINS_MAX : 0;
      if (canRetry && ++this.#loginCount <= loginsMax) return;
      throw error;
    }
    if (failure === 'final') throw error;
    pool.avoid(link);
    const isSeeking = this.#options.seeksLeader === true && lacksLeader(error);
    const isAllowed =
      isSeeking ||
      failure === 'unsent' ||
      (failure === 'learner' ? pool.size > 1 : REPEATABLE.has(this.#method));
    if (!canRetry || !isAllowed) throw error;
    // Every endpoint gets an attempt before the first pause.
    if (++this.#failureCount < pool.size) return;
    const awaitsElection = isSeeking && this.#deadlineMs !== undefined;
    if (this.#options.failsFast && !awaitsElection) throw error;
    await this.#pause();
  }

  #note(error: unknown): void {
    this.#lastError = error;
    // A rejected login has no link.
    if (error instanceof UnsentError && lacksLeader(error.cause)) this.#rejection = { error };
    this.#options.onFailure?.(error);
  }

  /** Records that a stream works, so that its next failure is retried without a pause. */
  succeed(): void {
    this.#failureCount = this.#loginCount = 0;
  }

  async #pause(): Promise<void> {
    const { signal } = this.#over;
    const roundCount = Math.floor(this.#failureCount / this.#pool.size);
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (roundCount - 1));
    // The jitter keeps the clients of a failed member from returning at the same moment.
    await sleep(pauseMs * (0.8 + 0.4 * Math.random()), undefined, { signal }).catch(() => {});
    signal.throwIfAborted();
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#options.signal?.removeEventListener('abort', this.#cancel);
    this.#pool.closed.removeEventListener('abort', this.#cancel);
  }
}
