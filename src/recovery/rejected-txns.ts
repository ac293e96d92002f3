/**
 * Decides the outcome of transactions that contain a failing read. A running etcd rejects them, but a replay by etcd
 * 3.6 or older applies their writes (`ReplayRules.dropsTxnReads`). The WAL does not record which of the two happened.
 */
import type { ReadableInputs } from './bases.ts';
import { replayTo, type Replayed, type ReplayJob } from './replay-to.ts';

/** Returns whether the replay applied such transactions, although the revision of a later database excludes them. */
export async function hasRejectedTxns(
  { base, replay }: Replayed,
  job: ReadableInputs & Omit<ReplayJob, 'goal'>,
): Promise<boolean> {
  const [first] = replay?.ambiguous ?? [];
  if (!first || base.kind === 'salvaged records') return false;
  const witness = job.databases.find(
    ({ live }) => live && !live.isOpenEnded && (live.index ?? 0) >= first.index,
  )?.live;
  if (!witness) return false;
  const goal = { revision: Infinity, index: witness.index! };
  const strict = await replayTo(base, { ...job, goal, keepsTxnReads: true });
  return strict?.isAtGoal === true && strict.revision === witness.revision;
}
