/**
 * Determines which WAL entries are in force, meaning that no later entry overwrites them. An entry overwrites all
 * earlier entries with the same or a higher index. The caller therefore reads the WAL twice, calling `add` in the first
 * pass and `next` in the second. Memory use grows only with the number of overwrites and index gaps.
 */

interface Run {
  from: number;
  to: number;
}

/** A truncation of the WAL. The entry at position `ordinal` overwrites all earlier entries from `index` on. */
interface Cut {
  ordinal: number;
  index: number;
}

export class EntriesInForce {
  /** Ranges of consecutive indexes, in ascending order. */
  readonly #runs: Run[] = [];
  /** Truncations, ascending by ordinal and index. Superseded truncations are removed. */
  readonly #cuts: Cut[] = [];
  #count = 0;
  #asked = 0;
  #cutsPassed = 0;

  /** Records the next entry of the first pass. */
  add(index: number): void {
    const last = this.#runs.at(-1);
    if (last && index <= last.to) this.#cut(index);
    const before = this.#runs.at(-1);
    if (before?.to === index - 1) before.to = index;
    else this.#runs.push({ from: index, to: index });
    this.#count++;
  }

  #cut(index: number): void {
    while ((this.#runs.at(-1)?.from ?? -1) >= index) this.#runs.pop();
    const last = this.#runs.at(-1);
    if (last) last.to = Math.min(last.to, index - 1);
    while ((this.#cuts.at(-1)?.index ?? -1) >= index) this.#cuts.pop();
    this.#cuts.push({ ordinal: this.#count, index });
  }

  /**
   * Counts the entries in force whose index is greater than `after` and less than `before`. Returns the count and the
   * highest such index.
   */
  within({ after, before }: { after: number; before: number }): { count: number; last: number | undefined } {
    let count = 0;
    let last: number | undefined;
    for (const { from, to } of this.#runs) {
      const [first, end] = [Math.max(from, after + 1), Math.min(to, before - 1)];
      if (first > end) continue;
      count += end - first + 1;
      last = end;
    }
    return { count, last };
  }

  /**
   * Reports whether the next entry of the second pass is in force. Returns undefined if the first pass ended before
   * that entry.
   */
  next(index: number): boolean | undefined {
    if (this.#asked === this.#count) return undefined;
    const ordinal = this.#asked++;
    while ((this.#cuts[this.#cutsPassed]?.ordinal ?? Infinity) <= ordinal) this.#cutsPassed++;
    return index < (this.#cuts[this.#cutsPassed]?.index ?? Infinity);
  }
}
