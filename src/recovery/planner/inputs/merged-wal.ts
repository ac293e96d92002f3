/**
 * Combines the intact entries of the WALs of one cluster, and decides which of them are committed.
 *
 * An entry is committed if a hard state or a database says so, or if a majority of the voters holds it. Entries that
 * only a search has found are left out, because a value can hold such bytes. They are used if their CRCs lead to the
 * end of their segment or to a cut, or if the unreadable bytes cannot hold that many other entries.
 */
import {
  type EffectiveWal,
  type EntrySpan,
  isCertainSpan,
  type WalEntry,
} from '../../../datadir/effective-wal.ts';
import type { Finding } from '../../../errors.ts';
import type { FillingWal } from '../../evidence/rebuild/holes.ts';

/** The WAL of one member. */
export interface InputWal extends FillingWal {
  path: string;
  /** The first damage, and the warning that names it. */
  damage?: Finding | undefined;
  warning?: string | undefined;
  /** The reason why entries may be missing at the end. */
  endLoss?: string | undefined;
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
  keepTail: boolean;
}

interface InputSpan extends EntrySpan {
  owner: EffectiveWal;
}

export class MergedWal {
  /** Index of the last entry of the longest WAL, or 0. */
  readonly lastIndex: number;
  /** Index of the first entry in any WAL, or Infinity. */
  readonly firstIndex: number;
  /** Entries that a search has found, and that may be bytes of a value. They are never applied. */
  readonly uncertain: readonly EntrySpan[];
  /** Spans, with the longest WAL first. As in raft, a later term counts more than a higher index. */
  readonly #spans: InputSpan[];

  /** `applied` holds the positions of the databases. An entry that a database has applied is committed. */
  constructor(wals: ReadonlyArray<Pick<InputWal, 'wal'>>, applied: readonly AppliedPoint[]) {
    const all = wals.flatMap(({ wal }) => wal.spans().map((span) => ({ ...span, owner: wal })));
    const spans = all.filter(isCertainSpan);
    this.uncertain = all.filter((span) => !isCertainSpan(span));
    for (const span of spans) {
      for (const { index, term } of applied)
        if (term !== undefined && span.termAt(index) === term) span.commit = Math.max(span.commit, index);
    }
    const lastTerm = (span: EntrySpan): number => span.termAt(span.lastIndex)!;
    this.#spans = spans.sort((a, b) => lastTerm(b) - lastTerm(a) || b.lastIndex - a.lastIndex);
    this.lastIndex = this.#spans[0]?.lastIndex ?? 0;
    this.firstIndex = spans.reduce((lowest, span) => Math.min(lowest, span.firstIndex), Infinity);
  }

  /** Whether the entries begin with an empty store. The WAL of a restored member begins with the keys of a backup. */
  get isFromStart(): boolean {
    const first = this.#spans.filter(({ firstIndex }) => firstIndex === 1);
    return first.some(({ owner }) => owner.hasNormalEntry && !owner.isRestored);
  }

  /** Returns whether one of the members has written a WAL, or a WAL does not name its member. */
  isOfAny(memberIds: readonly bigint[]): boolean {
    const writers = this.#spans.map(({ owner }) => owner.reader.metadata?.nodeId);
    return memberIds.some((id) => writers.some((writer) => (writer ?? id) === id));
  }

  /** Returns the term of an entry in the longest WAL that holds it. */
  termAt(index: number): number | undefined {
    return this.#holding(index)[0]?.termAt(index);
  }

  /** Yields the consecutive committed entries after `start`. The caller must apply each before it reads the next. */
  *entriesAfter(start: AppliedPoint, rule: TailRule): Generator<WalEntry> {
    for (let at = start, next = this.#next(at, rule); next; next = this.#next(at, rule)) {
      const { span, upTo } = next;
      yield* span.entries({ after: at.index, upTo });
      at = { index: upTo, term: span.termAt(upTo) };
    }
  }

  /** Yields the entries in `(after, upTo]` and skips gaps. Where WALs differ, it prefers committed entries. */
  *entriesIn(after: number, upTo: number): Generator<WalEntry> {
    for (let index = after; index < upTo;) {
      const first = index + 1;
      const holding = this.#holding(first);
      const committed = holding.find(({ commit }) => commit >= first);
      const span = committed ?? holding[0];
      const starts = this.#spans.map(({ firstIndex }) => firstIndex).filter((start) => start > first);
      const beforeNext = starts.reduce((lowest, start) => Math.min(lowest, start - 1), upTo);
      const end = Math.min(upTo, committed?.commit ?? Math.min(beforeNext, span?.lastIndex ?? upTo));
      if (span) yield* span.entries({ after: index, upTo: end });
      index = end;
    }
  }

  /** Returns the index of the last entry that follows a state without a gap, whether it is committed or not. */
  reach(start: AppliedPoint): number {
    const rule = { voters: () => [], keepTail: true };
    let at = start;
    for (let next = this.#next(at, rule); next; next = this.#next(at, rule))
      at = { index: next.upTo, term: next.span.termAt(next.upTo) };
    return at.index;
  }

  /** Returns the last entry that is committed by the rule, whether or not a gap precedes it. */
  lastCommitted(rule: TailRule): number {
    const lastIndexes = this.#spans.map((span) => {
      const last = rule.keepTail
        ? span.lastIndex
        : this.#lastAgreed(span, span.firstIndex - 1, rule.voters());
      return last < span.firstIndex ? 0 : last;
    });
    return Math.max(0, ...lastIndexes);
  }

  /** Returns whether a WAL continues a state without a gap. */
  continues(point: AppliedPoint): boolean {
    return this.#continuing(point).length > 0;
  }

  /** Returns whether the state has applied another entry than the WALs hold at its index. */
  contradicts(point: AppliedPoint): boolean {
    const holding = this.#holding(point.index);
    return holding.length > 0 && holding.every((span) => !agrees(span, point));
  }

  /** Returns whether the state is of a later term than every entry, so that it replaces the uncommitted ones. */
  isOverwrittenBy({ index, term = 0 }: AppliedPoint): boolean {
    return this.#spans.every((span) => span.commit < index && span.termAt(span.lastIndex)! < term);
  }

  #holding(index: number): InputSpan[] {
    return this.#spans.filter(({ firstIndex, lastIndex }) => firstIndex <= index && index <= lastIndex);
  }

  #continuing(point: AppliedPoint): InputSpan[] {
    const { index, term = 0 } = point;
    return this.#holding(index + 1).filter((span) => agrees(span, point) && span.termAt(index + 1)! >= term);
  }

  #next(point: AppliedPoint, rule: TailRule): { span: InputSpan; upTo: number } | undefined {
    const spans = this.#continuing(point);
    const limits: Array<(span: InputSpan) => number> = [
      ({ commit }) => commit,
      (span) => this.#lastAgreed(span, point.index, rule.voters()),
      ({ lastIndex }) => (rule.keepTail ? lastIndex : 0),
    ];
    for (const lastUsableIndex of limits) {
      for (const span of spans) {
        const upTo = lastUsableIndex(span);
        if (upTo > point.index) return { span, upTo };
      }
    }
    return undefined;
  }

  /** Returns the last index of a span that a majority of the voters holds, or that another WAL has committed. */
  #lastAgreed(span: InputSpan, after: number, voters: readonly bigint[]): number {
    for (let index = span.lastIndex; index > after; index--) {
      const term = span.termAt(index);
      const holding = this.#holding(index).filter((other) => other.termAt(index) === term);
      const ids = new Set(holding.map(({ owner }) => owner.reader.metadata?.nodeId));
      const isMajority = voters.filter((id) => ids.has(id)).length > voters.length / 2;
      if (isMajority || holding.some(({ commit }) => commit >= index)) return index;
    }
    return after;
  }
}

/** Returns whether the span can follow the entry. `--force-new-cluster` replaces entries that were applied. */
function agrees(span: InputSpan, { index, term }: AppliedPoint): boolean {
  return term === undefined || index <= span.owner.lastForcedIndex || (span.termAt(index) ?? term) === term;
}
