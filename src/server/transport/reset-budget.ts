/**
 * Limits how many calls a client may cancel on one connection. nghttp2 also counts cancellations, and when its count
 * exceeds 1000 it stops responding without notifying Node. The server must drain or close the connection before the
 * count gets that high.
 */

/** Rate at which nghttp2's count decays. */
const FORGOTTEN_PER_SECOND = 33;

export class ResetBudget {
  readonly #softMax: number;
  readonly #hardMax: number;
  #level = 0;
  #sinceMs = 0;

  constructor({ resetsSoftMax, resetsHardMax }: { resetsSoftMax: number; resetsHardMax: number }) {
    this.#softMax = resetsSoftMax;
    this.#hardMax = resetsHardMax;
  }

  /** Counts a cancellation. Returns `move` if the client should reconnect, and `end` if the connection must close. */
  spend(nowMs: number): 'fine' | 'move' | 'end' {
    this.#level = this.levelAt(nowMs) + 1;
    this.#sinceMs = nowMs;
    if (this.#level > this.#hardMax) return 'end';
    return this.#level > this.#softMax ? 'move' : 'fine';
  }

  /** Returns the number of recent cancellations. The number decreases over time, like nghttp2's own count. */
  levelAt(nowMs: number): number {
    return Math.max(0, this.#level - ((nowMs - this.#sinceMs) / 1000) * FORGOTTEN_PER_SECOND);
  }
}
