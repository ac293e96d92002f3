/**
 * Decides how long a request is repeated. The SDK decides which failures are transient, but its own strategy counts
 * attempts with random pauses, and so outlasts no given time.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from './sdk.ts';

/** Number of attempts that every request gets, as in the SDK. An outage may last as many timeouts. */
const ATTEMPTS_MIN = 3;
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 10_000;

type Strategy = Extract<Sdk.S3ClientConfig['retryStrategy'], { recordSuccess: unknown }>;
type Token = Awaited<ReturnType<Strategy['acquireInitialRetryToken']>>;

/** An error of the SDK or of Node's sockets. */
export interface S3Failure {
  name?: string;
  code?: string;
  $metadata?: { httpStatusCode?: number };
}

/** Returns whether a request has timed out. The SDK also gives that name to a lost connection. */
export function isSilence({ name, code = name }: S3Failure): boolean {
  return code === 'TimeoutError' || code === 'ETIMEDOUT';
}

/** The retries of all requests to one server. */
export class Retries {
  readonly #timeoutMs: number;
  readonly #sleep: typeof sleep;
  /** Until the first success, an unreachable server is more likely a wrong endpoint than an outage. */
  #hasSucceeded = false;
  /** Time until which no request waits, because an earlier one has waited in vain. */
  #hopelessUntilMs = 0;

  constructor(timeoutMs: number, pause: typeof sleep = sleep) {
    this.#timeoutMs = timeoutMs;
    this.#sleep = pause;
  }

  /** Returns the SDK's `retryStrategy`. `signal` ends the wait for an outage, even if the request must not be aborted. */
  strategy(signal: AbortSignal | undefined): Strategy {
    const outageMsMax = ATTEMPTS_MIN * this.#timeoutMs;
    return {
      acquireInitialRetryToken: async () => createToken(0, 0),
      recordSuccess: () => {
        this.#hasSucceeded = true;
        this.#hopelessUntilMs = 0;
      },
      refreshRetryTokenForRetry: async (token, { error, errorType }) => {
        if (errorType !== 'THROTTLING' && errorType !== 'TRANSIENT') throw error;
        const failure = error as S3Failure;
        const failureCount = token.getRetryCount() + 1;
        const silentMs = isSilence(failure) ? this.#timeoutMs : 0;
        const outageMs = (token as OutageToken).outageMs + silentMs;
        const isOutage = failureCount >= ATTEMPTS_MIN;
        if (isOutage && !this.#mayRecover(failure)) throw error;
        if (isOutage && outageMs >= outageMsMax) {
          this.#hopelessUntilMs = performance.now() + outageMsMax;
          throw error;
        }
        // The jitter keeps the jobs of many clusters from returning at the same moment.
        const pauseMs =
          Math.min(PAUSE_MS_MIN * 2 ** (failureCount - 1), PAUSE_MS_MAX) * (1 - Math.random() / 2);
        await this.#sleep(pauseMs, undefined, { signal: isOutage ? signal : undefined });
        return createToken(failureCount, outageMs + pauseMs);
      },
    };
  }

  #mayRecover({ $metadata }: S3Failure): boolean {
    if (performance.now() < this.#hopelessUntilMs) return false;
    const status = $metadata?.httpStatusCode;
    return status === undefined ? this.#hasSucceeded : isUnavailable(status);
  }
}

/** Returns whether an HTTP status asks the client to come back later. */
export const isUnavailable = (status: number): boolean => [429, 500, 502, 503, 504].includes(status);

interface OutageToken extends Token {
  /** Sum of the pauses and the timeouts of the request so far. */
  outageMs: number;
}

function createToken(failureCount: number, outageMs: number): OutageToken {
  return { outageMs, getRetryCount: () => failureCount, getRetryDelay: () => 0 };
}
