/**
 * Finds the versions of objects that a WAL has written behind a gap, where no replay can decide the compares.
 *
 * The API server makes each write depend on the mod revision that it has read of that key, or on the key's absence. These
 * revisions only grow, so a write that names no newer one than an earlier write has failed. A write has also failed if a later
 * one names a revision that lies between the one that it expected and the lowest that it can have got.
 */
import { compareBytes, fromLatin1, latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { countPossibleRevisions, expectedModRevision, isInRange } from '../../check/agreement/writes.ts';
import type { DeleteRangeRequest, PutRequest, RequestOp } from '../../format/proto/rpcpb.ts';
import { requestIn, writeIn } from '../../recovery/evidence/shared-history.ts';
import type { SinceBackup } from '../../state/since-backup.ts';
import { scanOf } from '../../store/mvcc/store.ts';

export interface WalQuery {
  /** Returns whether the versions of a `latin1` key are needed. */
  isWanted(key: string): boolean;
  /** Returns the mod revision of a key before the gap, or undefined if it did not exist then. */
  findOldRevision(key: string): number | undefined;
  /** The revision after the last entry. */
  revision: number;
  pacer: Pacer;
}

/** A put or a deletion of one key. */
interface Attempt {
  index: number;
  isPut: boolean;
  /** The mod revision that it expects, or 0 for an absent key. Undefined if it has no compare. */
  expected: number | undefined;
  /** The lowest revision that it can have got. */
  revisionMin: number;
}

type Entries = NonNullable<SinceBackup['behindGap']>;

/** Yields the puts that have succeeded, in order. Each is valid until the next. Memory grows with the writes of the wanted keys. */
export async function* listWalVersions(entries: Entries, query: WalQuery): AsyncGenerator<PutRequest> {
  const applied = new Map<string, Set<number>>();
  for (const [key, attempts] of await readAttempts(entries, query))
    applied.set(key, new Set(selectApplied(attempts, query.findOldRevision(key)).map(({ index }) => index)));
  for (const entry of entries.wal.entries(entries)) {
    if (query.pacer.isDue()) await query.pacer.yieldIfDue();
    for (const { put } of listWrites(writeIn(entry)))
      if (put && applied.get(latin1(put.key))?.has(entry.index)) yield put;
  }
}

interface Write {
  put?: PutRequest | undefined;
  deletion?: DeleteRangeRequest | undefined;
  expected: number | undefined;
}

/** Returns the writes that depend on nothing, or only on the mod revision of their key. The API server sends no others. */
function listWrites(op: RequestOp | undefined): Write[] {
  const { compare = [], success = op ? [op] : [] } = op?.requestTxn ?? {};
  const [only, second] = compare;
  const expected = only && expectedModRevision(only);
  if (second || (only && expected === undefined)) return [];
  return success.flatMap(({ requestPut: put, requestDeleteRange: deletion }) => {
    const key = (put ?? deletion)?.key;
    const isDecided = key !== undefined && (!only || compareBytes(only.key, key) === 0);
    return isDecided && !put?.ignoreValue ? { put, deletion, expected } : [];
  });
}

async function readAttempts(entries: Entries, query: WalQuery): Promise<Map<string, Attempt[]>> {
  const { revision, pacer } = query;
  const attempts = new Map<string, Attempt[]>();
  // Each entry adds at most one revision, which bounds the revisions from the end.
  let revisionMin = revision - countPossibleRevisions(entries.wal.entries(entries));
  for (const entry of entries.wal.entries(entries)) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    revisionMin += countPossibleRevisions([entry]);
    // The keys of a lease are unknown.
    if (requestIn(entry)?.leaseRevoke) continue;
    for (const { put, deletion, expected } of listWrites(writeIn(entry))) {
      if ((expected ?? 0) > revision) continue;
      const keys = deletion?.rangeEnd.length
        ? [...attempts.keys()].filter((key) => isInRange(fromLatin1(key), scanOf(deletion)))
        : [latin1((put ?? deletion)!.key)].filter((key) => query.isWanted(key));
      const attempt = { index: entry.index, isPut: put !== undefined, expected, revisionMin };
      for (const key of keys) attempts.getOrInsert(key, []).push(attempt);
    }
  }
  return attempts;
}

/** Returns the puts of one key that have succeeded. `oldRevision` is its mod revision before the gap. */
function selectApplied(attempts: readonly Attempt[], oldRevision: number | undefined): Attempt[] {
  const applied: Attempt[] = [];
  /** The lowest mod revision that the key can have. */
  let floor = oldRevision ?? 1;
  let exists: boolean | undefined;
  /** The creation of a key that existed before the gap. It counts only if a later write names its revision. */
  let doubtful: Attempt | undefined;
  for (const attempt of attempts) {
    const { isPut, expected, revisionMin } = attempt;
    if (expected === 0 && (exists || !isPut)) continue;
    if (expected === 0 && exists === undefined && oldRevision !== undefined) doubtful = attempt;
    if (expected) {
      // A deletion that nothing follows has succeeded, since the key is gone.
      const isFinal = !isPut && attempt === attempts.at(-1);
      if (expected < floor && !isFinal) continue;
      while (applied.length > 0 && isRefutedBy(applied.at(-1)!, expected)) applied.pop();
      doubtful = undefined;
    }
    if (expected !== 0) floor = Math.max(floor + 1, expected ? expected + 1 : revisionMin);
    exists = isPut;
    if (isPut) applied.push(attempt);
  }
  return applied.filter((attempt) => attempt !== doubtful);
}

/** Returns whether a put has failed if its key had this mod revision afterwards. */
const isRefutedBy = ({ expected, revisionMin }: Attempt, modRevision: number): boolean =>
  expected !== undefined && (modRevision <= expected || modRevision < revisionMin);
