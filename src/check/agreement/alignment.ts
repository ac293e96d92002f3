/**
 * Assigns revisions to WAL entries, from the newest to the oldest.
 *
 * The WAL does not record whether an entry had an effect. An alignment therefore keeps a range of possible positions,
 * `low` to `high`: the revisions that may be the next one to explain. A matching entry lowers `low`. An entry that must
 * write lowers `high`, and raises `low` again if an entry without effect has taken its revision.
 *
 * Invariant: in a healthy member the true position is always within the range of the alignment without differences.
 *
 * At an entry that does not match, further alignments branch off that assume a difference. Differences add to the cost
 * and matches reduce it. The cheapest alignment wins, so one changed byte yields one difference.
 */
import type { Pacer } from '../../base/work/pacer.ts';
import type { RequestOp } from '../../format/proto/rpcpb.ts';
import type { EffectiveWal, EntryRange } from '../../datadir/effective-wal.ts';
import type { AccessJudge } from './restrictions.ts';
import type { RevisionReader } from './revisions.ts';
import { canProduce, isDistinctive, mustWrite, decodeV3Request, toWriteOp } from './writes.ts';

export interface Difference {
  /** `content`: a value or lease differs. `keys`: the keys differ. `lost`: the entry has no revision. */
  kind: 'content' | 'keys' | 'lost';
  index: number;
  /** The revision that differs. For a lost write, the last revision before the missing one. */
  revision: number;
}

export interface Alignment {
  /** Lowest revision that may be the next one to assign to an entry. All higher revisions are already assigned. */
  low: number;
  /** Highest revision that may be the next one to assign to an entry. */
  high: number;
  /** Lowest revision that a distinctive entry matches. Where a purged WAL begins, a failed entry can match by chance. */
  distinctRevision?: number;
  cost: number;
  /** Differences between the database and the WAL that this alignment assumes, newest first. */
  differences: readonly Difference[];
  /** Index of the entry that matches the newest revision. */
  newestIndex: number | undefined;
  /** Number of revisions that are assigned to entries after the consistent index. */
  aheadCount: number;
}

export interface AlignmentInput {
  wal: EffectiveWal;
  revisions: RevisionReader;
  entries: EntryRange;
  consistentIndex: number;
  /** Current revision of the database. */
  revision: number;
  /** Revision of the last compaction, or 1. Only revisions above it are compared. */
  floor: number;
  /** Index of the WAL entry that requested the last compaction, or 0. Later entries only write above `floor`. */
  floorIndex: number;
  judgeAccess: AccessJudge;
  /** If the newest revision deletes keys, the lease that the first of them had, or 0n. */
  newestLease: bigint | undefined;
  /** Whether every revision must have an entry. */
  isComplete: boolean;
  pacer: Pacer;
}

/**
 * Costs that are used to rank alignments. Matches have negative costs: three distinctive matches, or a hundred ordinary
 * ones, make up for one changed value.
 */
export const COSTS = {
  content: 100,
  lost: 150,
  keys: 200,
  unexplained: 300,
  distinctiveMatch: -40,
  match: -1,
};
/** The search stops after this many differences. */
export const DIFFERENCES_MAX = 100;
const ALIGNMENTS_MAX = 6;
/** An alignment is dropped when its cost exceeds the cost of the cheapest alignment by more than this amount. */
const COST_SPREAD_MAX = 900;
/** Maximum number of revisions that an alignment with differences backtracks to match an entry that must write. */
const BACKTRACK_MAX = 8;

interface Write {
  op: RequestOp;
  index: number;
  isCertain: boolean;
}

const isClean = ({ differences }: Alignment): boolean => differences.length === 0;

/**
 * Returns the cheapest alignment, and passes each write that it reads to `onWrite`. Throws `CorruptError` for a record or
 * entry that does not decode.
 */
export async function align(input: AlignmentInput, onWrite?: (op: RequestOp) => void): Promise<Alignment> {
  const { wal, revision, floor, floorIndex, pacer } = input;
  let alignments: Alignment[] = [
    { low: revision, high: revision, cost: 0, differences: [], newestIndex: undefined, aheadCount: 0 },
  ];
  for (const entry of wal.entries(input.entries, 'backward')) {
    const { index } = entry;
    const leader = alignments.find(isClean) ?? alignments[0]!;
    if (leader.low === floor && index < floorIndex) return leader;
    if (leader.differences.length >= DIFFERENCES_MAX) return leader;
    if (pacer.isDue()) await pacer.yieldIfDue();
    const request = decodeV3Request(entry);
    const op = toWriteOp(request);
    if (!op) continue;
    onWrite?.(op);
    const isCertain =
      index <= input.consistentIndex && mustWrite(op) && input.judgeAccess(request!, index) === 'allowed';
    // A revocation matches any tombstone. If it took the newest one by mistake, it would hide the lost writes before it.
    const revoked = request!.leaseRevoke?.id;
    const isOtherLease = revoked !== undefined && revoked !== (input.newestLease ?? revoked);
    const next: Alignment[] = [];
    for (const alignment of alignments) {
      if (isOtherLease && alignment.low === revision) next.push(alignment);
      else advance(alignment, { op, index, isCertain }, input, next);
    }
    alignments = next.length > 1 ? prune(next) : next;
  }
  const finalCost = ({ cost, low }: Alignment): number =>
    input.isComplete && low > floor ? cost + COSTS.unexplained : cost;
  const perfect = alignments.find((alignment) => isClean(alignment) && alignment.low === floor);
  return perfect ?? alignments.sort((a, b) => finalCost(a) - finalCost(b))[0]!;
}

/** Extends an alignment by one WAL entry and adds the resulting alignments to `next`. Modifies `alignment`. */
function advance(alignment: Alignment, write: Write, input: AlignmentInput, next: Alignment[]): void {
  const { op, index, isCertain } = write;
  const { low, high } = alignment;
  if (low === input.floor && index < input.floorIndex) {
    // In this alignment, the revision of the entry was removed by the compaction. That counts as a match, because the
    // competing alignments have to assume that the entry failed.
    if (isDistinctive(op)) alignment.cost += COSTS.match;
    next.push(alignment);
    return;
  }
  const matched = findMatch(alignment, write, input);
  // The database has normally not applied entries after the consistent index, so they have no revision.
  const canDiffer = index <= input.consistentIndex || alignment.aheadCount > 0;
  if (matched !== low && low > input.floor && canDiffer) {
    const kind = canProduce(op, input.revisions.changesAt(low), 'keys') ? 'content' : 'keys';
    next.push({ ...withDifference(alignment, kind, index), low: low - 1, high: high - 1 });
  }
  if (matched === undefined) {
    next.push(isCertain ? withDifference(alignment, 'lost', index) : alignment);
    return;
  }
  if (matched === low)
    alignment.cost += isCertain || isDistinctive(op) ? COSTS.distinctiveMatch : COSTS.match;
  if (isCertain) alignment.high--;
  if (isDistinctive(op)) alignment.distinctRevision = matched;
  if (index > input.consistentIndex) alignment.aheadCount++;
  alignment.low = matched - 1;
  alignment.newestIndex ??= index;
  next.push(alignment);
}

/** Returns the lowest possible position whose records the entry can produce. */
function findMatch(
  alignment: Alignment,
  write: Write,
  { revisions, floor }: AlignmentInput,
): number | undefined {
  const { low, high } = alignment;
  const reach = isClean(alignment) ? high : Math.min(high, low + BACKTRACK_MAX);
  // A damaged revision can be so large that adding 1 does not change it.
  const last = Math.min(write.isCertain ? reach : low, Number.MAX_SAFE_INTEGER);
  for (let revision = Math.max(low, floor + 1); revision <= last; revision++)
    if (canProduce(write.op, revisions.changesAt(revision), 'exact')) return revision;
  return undefined;
}

function withDifference(alignment: Alignment, kind: Difference['kind'], index: number): Alignment {
  const { cost, differences, low: revision } = alignment;
  return { ...alignment, cost: cost + COSTS[kind], differences: [...differences, { kind, index, revision }] };
}

/**
 * Drops expensive alignments and returns the rest, sorted by cost. Keeps the cheapest alignment for each position, and
 * always keeps the alignment that has no differences.
 */
function prune(alignments: Alignment[]): Alignment[] {
  alignments.sort((a, b) => a.cost - b.cost);
  const costMax = alignments[0]!.cost + COST_SPREAD_MAX;
  const kept: Alignment[] = [];
  for (const alignment of alignments) {
    const isPromising = alignment.cost <= costMax && kept.every(({ low }) => low !== alignment.low);
    if (isClean(alignment) || (isPromising && kept.length < ALIGNMENTS_MAX)) kept.push(alignment);
  }
  return kept;
}
