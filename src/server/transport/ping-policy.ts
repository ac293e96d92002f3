/** gRPC's keepalive enforcement policy: a client that pings too early three times is disconnected. */

const STRIKES_MAX = 2;
/** Minimum ping interval for a client without open calls, unless `canPingWithoutStream` is set. */
const IDLE_INTERVAL_MS = 2 * 3600 * 1000;

interface PingLimits {
  pingIntervalMinMs: number;
  canPingWithoutStream: boolean;
}

export class PingPolicy {
  readonly #limits: PingLimits;
  #strikes = 0;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  /**
   * Whether the server has sent data since the last ping. A ping that follows data is never too early, because grpc-go
   * sends such pings to estimate bandwidth.
   */
  #isForgiven = false;

  constructor(limits: PingLimits) {
    this.#limits = limits;
  }

  /** Records that a DATA or HEADERS frame was sent. */
  forgive(): void {
    this.#isForgiven = true;
  }

  /** Counts a ping and reports whether the client has exceeded the limit. */
  isTooMany(nowMs: number, openStreams: number): boolean {
    const sinceMs = nowMs - this.#lastPingMs;
    this.#lastPingMs = nowMs;
    if (this.#isForgiven) {
      this.#isForgiven = false;
      this.#strikes = 0;
      return false;
    }
    const { pingIntervalMinMs, canPingWithoutStream } = this.#limits;
    const interval = openStreams === 0 && !canPingWithoutStream ? IDLE_INTERVAL_MS : pingIntervalMinMs;
    if (sinceMs < interval) this.#strikes++;
    return this.#strikes > STRIKES_MAX;
  }
}
