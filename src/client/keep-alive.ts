/** Renews a lease three times per TTL, as etcd v3.6 client/v3/lease.go does. */
import { setTimeout as sleep } from 'node:timers/promises';
import { TIMER_MS_MAX } from '../base/text/duration.ts';
import type { ResponseOf } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { RequestOptions } from './attempts.ts';

/** The TTL that is assumed until the first response. */
const FIRST_TTL_MS = 6000;
const RENEWALS_PER_TTL = 3;

export type Renewal = ResponseOf<'LeaseKeepAlive'>;
type Renew = (options: RequestOptions) => Promise<Renewal>;

/**
 * Yields the newest renewal whenever there is one. Renewals run in the background, so a slow consumer does not lose the
 * lease. `signals` end the renewals with CANCELLED.
 */
export async function* keepAlive(
  renew: Renew,
  signals: ReadonlyArray<AbortSignal | undefined>,
): AsyncGenerator<Renewal, void> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  for (const signal of signals) {
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort);
  }
  const state: { newest?: Renewal | undefined; isOver?: boolean; wake?: () => void } = {};
  const renewing = renewUntilGone(renew, stop.signal, (renewal) => {
    state.newest = renewal;
    state.wake?.();
  });
  const finish = (): void => {
    state.isOver = true;
    state.wake?.();
  };
  renewing.then(finish, finish);
  try {
    while (!state.isOver) {
      const { newest } = state;
      state.newest = undefined;
      if (newest) yield newest;
      else await new Promise<void>((resolve) => (state.wake = resolve));
    }
    await renewing;
  } finally {
    abort();
    for (const signal of signals) signal?.removeEventListener('abort', abort);
  }
}

async function renewUntilGone(
  renew: Renew,
  signal: AbortSignal,
  report: (renewal: Renewal) => void,
): Promise<void> {
  let ttlMs = FIRST_TTL_MS;
  let expiryMs = performance.now() + ttlMs;
  for (;;) {
    const sentMs = performance.now();
    // One renewal gets only a part of the time, so that another member can be tried if this one is frozen.
    const timeoutMs = Math.min(expiryMs - sentMs, ttlMs / RENEWALS_PER_TTL);
    try {
      const renewal = await renew({ signal, timeoutMs, requiresLeader: true });
      if (renewal.ttl <= 0n) return;
      ttlMs = Math.min(Number(renewal.ttl) * 1000, TIMER_MS_MAX);
      // The server restarted the TTL at some time after the request was sent.
      expiryMs = sentMs + ttlMs;
      report(renewal);
    } catch (error) {
      const isLate = error instanceof RpcError && error.status === STATUS.deadlineExceeded;
      if (isLate && performance.now() < expiryMs) continue;
      throw error;
    }
    // After an abort, the next renewal throws.
    await sleep(Math.max(0, sentMs + ttlMs / RENEWALS_PER_TTL - performance.now()), undefined, {
      signal,
    }).catch(() => {});
  }
}
