/**
 * Places the last write of another member by its position and a digest. Each request has an id of its own, so two WALs
 * with the same request at one index and term are of one history, and equal up to there.
 */
import { shortDigest } from '../base/hash/short-digest.ts';
import type { EffectiveWal, WalEntry } from '../datadir/effective-wal.ts';
import { ENTRY_TYPE } from '../format/proto/raftpb.ts';
import { countWrites } from './agreement/writes.ts';

const DIGEST_BITS = 28;

interface Request {
  index: number;
  digest: number;
}

export interface LastWrite extends Request {
  term: number;
  /** The last committed request, if the write is not known to be committed. It shows the history of an overwritten write. */
  committed: Request | undefined;
}

/**
 * - `kept`: the state has the write, or a later leader has overwritten it before it was committed.
 * - `ahead`: it lies after the end of the state.
 * - `foreign`: it is of another history.
 * - `unknown`: the WAL does not hold that index.
 */
export type WritePlace = 'kept' | 'ahead' | 'foreign' | 'unknown';

const toRequest = ({ index, data }: WalEntry): Request => ({ index, digest: shortDigest(data, DIGEST_BITS) });
const isRequest = ({ type, data }: WalEntry): boolean => type === ENTRY_TYPE.normal && data.length > 0;

/** Returns the last write, or else the last other request. `appliedIndex` is the consistent index of the database. */
export function findLastWrite(wal: EffectiveWal, appliedIndex: number): LastWrite | undefined {
  const findLast = (upTo: number, isWanted: typeof isRequest): (Request & { term: number }) | undefined => {
    for (const entry of wal.entries({ after: 0, upTo }, 'backward'))
      if (isWanted(entry)) return { ...toRequest(entry), term: entry.term };
    return undefined;
  };
  const last =
    findLast(wal.lastIndex, (entry) => countWrites([entry]) > 0) ?? findLast(wal.lastIndex, isRequest);
  const commit = Math.max(wal.commit, appliedIndex);
  const committed = last && last.index > commit ? findLast(commit, isRequest) : undefined;
  return last && { ...last, committed: committed && { index: committed.index, digest: committed.digest } };
}

/** `end` is the last entry of a state, and `wal` is of its history. */
export function placeLastWrite(
  write: LastWrite,
  end: { term?: number | undefined; index: number },
  wal: EffectiveWal | undefined,
): WritePlace {
  const { term: endTerm = write.term } = end;
  if (write.term > endTerm || (write.term === endTerm && write.index > end.index)) return 'ahead';
  const holds = ({ index, digest }: Request): boolean | undefined => {
    const [entry] = wal?.termAt(index) === undefined ? [] : wal.entries({ after: index - 1, upTo: index });
    return entry && toRequest(entry).digest === digest;
  };
  if (holds(write) && write.index <= end.index) return 'kept';
  // Only a leader of a later term overwrites entries, and it has all committed ones.
  const shown = write.committed && write.term < endTerm ? write.committed : write;
  if (shown.index > end.index) return 'foreign';
  const isHeld = holds(shown);
  if (isHeld === undefined) return 'unknown';
  return isHeld ? 'kept' : 'foreign';
}
