/** Records the use of each page in one byte. Each page can be claimed once. */

export const CLAIM = { none: 0, meta: 1, branch: 2, leaf: 3, freelist: 4, overflow: 5, free: 6 } as const;
export type Claim = (typeof CLAIM)[keyof typeof CLAIM];

export class ReachablePages {
  readonly #claims: Uint8Array;

  constructor(highWaterMark: number) {
    this.#claims = new Uint8Array(highWaterMark);
    this.#claims.fill(CLAIM.meta, 0, 2);
  }

  get highWaterMark(): number {
    return this.#claims.length;
  }

  of(id: number): Claim {
    return this.#claims[id] as Claim;
  }

  /** Claims page `id` and its overflow. Returns the first page that was already claimed; that claim is kept. */
  claim(id: number, overflow: number, claim: Claim): number | undefined {
    let taken: number | undefined;
    for (let at = id; at <= id + overflow && at < this.#claims.length; at++) {
      if (this.#claims[at] === CLAIM.none) this.#claims[at] = at === id ? claim : CLAIM.overflow;
      else taken ??= at;
    }
    return taken;
  }

  /** Releases the overflow pages that follow page `id`. */
  releaseOverflow(id: number): void {
    for (let at = id + 1; this.#claims[at] === CLAIM.overflow; at++) this.#claims[at] = CLAIM.none;
  }

  count(claim: Claim): number {
    let count = 0;
    const claims = this.#claims;
    // An iterator would allocate for each page until the loop is optimized.
    for (let id = 0; id < claims.length; id++) if (claims[id] === claim) count++;
    return count;
  }

  /** Yields the runs of consecutive pages that no tree or freelist occupies. Call it after all buckets were walked. */
  *freeRuns(): Generator<{ id: number; count: number }> {
    const claims = this.#claims;
    const isFree = (id: number): boolean => claims[id] === CLAIM.none || claims[id] === CLAIM.free;
    for (let id = 0; id < claims.length; id++) {
      const first = id;
      while (isFree(id)) id++;
      if (id > first) yield { id: first, count: id - first };
    }
  }

  /** Yields the ids of the pages with `claim` in ascending order. */
  *pages(claim: Claim): Generator<number> {
    for (let id = 0; id < this.#claims.length; id++) if (this.#claims[id] === claim) yield id;
  }
}
