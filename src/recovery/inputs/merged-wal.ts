/** Combines the intact entries of the WALs of one cluster, and decides which of them are committed. */
import type { EffectiveWal, Stretch, WalEntry } from '../../member/effective-wal.ts';

/** The WAL of one member. */
export interface SurvivingWal {
  path: string;
  wal: EffectiveWal;
  /** The reason why entries may be missing at the end. */
  endLoss: string | undefined;
}

/** The last entry that a state has applied. etcd 3.4 does not store its term. */
export interface AppliedPoint {
  index: number;
  term: number | undefined;
}

export interface TailRule {
  /** Returns the ids of the voting members in the current state. */
  voters(): readonly bigint[];
  /** Accepts entries that are not known to be committed. */
  keepsTail: boolean;
}

interface Held extends Stretch {
  owner: EffectiveWal;
}

export class MergedWal {
  /** Index of the last entry of the longest WAL, or 0. */
  readonly lastIndex: number;
  /** Stretches, with the longest WAL first. As in raft, a later term counts more than a higher index. */
  readonly #stretches: Held[];

  /** `applied` holds the positions of the databases. An entry that a database has applied is committed. */
  constructor(wals: readonly SurvivingWal[], applied: readonly AppliedPoint[]) {
    const stretches = wals.flatMap(({ wal }) =>
      wal.stretches().map((stretch) => ({ ...stretch, owner: wal })),
    );
    for (const stretch of stretches) {
      for (const { index, term } of applied)
        if (term !== undefined && stretch.termAt(index) === term)
          stretch.commit = Math.max(stretch.commit, index);
    }
    const lastTerm = (stretch: Stretch): number => stretch.termAt(stretch.lastIndex)!;
    this.#stretches = stretches.sort((a, b) => lastTerm(b) - lastTerm(a) || b.lastIndex - a.lastIndex);
    this.lastIndex = this.#stretches[0]?.lastIndex ?? 0;
  }

  /** Whether the entries begin with an empty store. The WAL of a restored member begins with the keys of a backup. */
  get isFromStart(): boolean {
    const first = this.#stretches.filter(({ firstIndex }) => firstIndex === 1);
    return first.some(({ owner }) => owner.hasNormalEntry && !owner.isRestored);
  }

  /** Returns the term of an entry in the longest WAL that holds it. */
  termAt(index: number): number | undefined {
    return this.#holding(index)[0]?.termAt(index);
  }

  /** Yields the consecutive committed entries after `start`. The caller must apply each before it reads the next. */
  *entriesAfter(start: AppliedPoint, rule: TailRule): Generator<WalEntry> {
    for (let at = start, next = this.#next(at, rule); next; next = this.#next(at, rule)) {
      const { stretch, upTo } = next;
      yield* stretch.entries({ after: at.index, upTo });
      at = { index: upTo, term: stretch.termAt(upTo) };
    }
  }

  /** Yields the entries in `(after, upTo]` and skips gaps. Where WALs differ, it prefers committed entries. */
  *entriesIn(after: number, upTo: number): Generator<WalEntry> {
    for (let index = after; index < upTo;) {
      const first = index + 1;
      const holding = this.#holding(first);
      const committed = holding.find(({ commit }) => commit >= first);
      const stretch = committed ?? holding[0];
      const starts = this.#stretches.map(({ firstIndex }) => firstIndex).filter((start) => start > first);
      const beforeNext = starts.reduce((lowest, start) => Math.min(lowest, start - 1), upTo);
      const end = Math.min(upTo, committed?.commit ?? Math.min(beforeNext, stretch?.lastIndex ?? upTo));
      if (stretch) yield* stretch.entries({ after: index, upTo: end });
      index = end;
    }
  }

  /** Returns the index of the last entry that follows a state without a gap, whether it is committed or not. */
  reach(start: AppliedPoint): number {
    const rule = { voters: () => [], keepsTail: true };
    let at = start;
    for (let next = this.#next(at, rule); next; next = this.#next(at, rule))
      at = { index: next.upTo, term: next.stretch.termAt(next.upTo) };
    return at.index;
  }

  /** Returns whether a WAL continues a state without a gap. */
  continues(point: AppliedPoint): boolean {
    return this.#continuing(point).length > 0;
  }

  /** Returns whether the state has applied another entry than the WALs hold at its index. */
  contradicts(point: AppliedPoint): boolean {
    const holding = this.#holding(point.index);
    return holding.length > 0 && holding.every((stretch) => !agrees(stretch, point));
  }

  #holding(index: number): Held[] {
    return this.#stretches.filter(({ firstIndex, lastIndex }) => firstIndex <= index && index <= lastIndex);
  }

  #continuing(point: AppliedPoint): Held[] {
    const { index, term = 0 } = point;
    return this.#holding(index + 1).filter(
      (stretch) => agrees(stretch, point) && stretch.termAt(index + 1)! >= term,
    );
  }

  #next(point: AppliedPoint, rule: TailRule): { stretch: Held; upTo: number } | undefined {
    const stretches = this.#continuing(point);
    const limits: Array<(stretch: Held) => number> = [
      ({ commit }) => commit,
      (stretch) => this.#lastAgreed(stretch, point.index, rule.voters()),
      ({ lastIndex }) => (rule.keepsTail ? lastIndex : 0),
    ];
    for (const limitOf of limits) {
      for (const stretch of stretches) {
        const upTo = limitOf(stretch);
        if (upTo > point.index) return { stretch, upTo };
      }
    }
    return undefined;
  }

  /** Returns the last index of a stretch that a majority of the voters holds, or that another WAL has committed. */
  #lastAgreed(stretch: Held, after: number, voters: readonly bigint[]): number {
    for (let index = stretch.lastIndex; index > after; index--) {
      const term = stretch.termAt(index);
      const holding = this.#holding(index).filter((other) => other.termAt(index) === term);
      const ids = new Set(holding.map(({ owner }) => owner.reader.metadata?.nodeId));
      const isMajority = voters.filter((id) => ids.has(id)).length > voters.length / 2;
      if (isMajority || holding.some(({ commit }) => commit >= index)) return index;
    }
    return after;
  }
}

/** Returns whether the stretch can follow the entry. `--force-new-cluster` replaces entries that were applied. */
function agrees(stretch: Held, { index, term }: AppliedPoint): boolean {
  return (
    term === undefined || index <= stretch.owner.lastForcedIndex || (stretch.termAt(index) ?? term) === term
  );
}
