/**
 * Moves the history check of a large rewrite to a worker, which reads the file a second time.
 *
 * The worker can only confirm that the history is intact. If it does not, for whatever reason, the check is repeated on
 * the main thread. Results and errors are therefore the same with any number of cores.
 */
import { once } from '../base/work/once.ts';
import { nextTurn } from '../base/work/pacer.ts';
import { spawnWorker } from '../base/work/program.ts';
import { isWorthWorker, type PendingJob, startJob, untilCoreIsFree } from '../base/work/worker-job.ts';
import { CorruptError, UnsupportedError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import type { Database } from '../store/database.ts';
import { type CopiedRows, NO_TARGET, type PageObserver, type RewriteTarget } from '../store/rewrite.ts';
import type { CheckedHistory, WalkRequest } from './history-worker.ts';
import { HistoryCheck, type CheckedRecords } from './history.ts';

/**
 * Rewrites `bolt` into `target`, and passes the leaves of bucket `key` to `history`. With `awaitRows` it need not hash the
 * rows, unless it edits them.
 */
export type ObservedRewrite = <Written>(
  bolt: BoltFile,
  history: PageObserver,
  target: RewriteTarget<Written>,
  awaitRows?: () => Promise<CopiedRows>,
) => Promise<Written & CopiedRows>;

const UNOBSERVED: PageObserver = { leaf() {}, lost() {} };

/**
 * Runs `rewrite` and checks the history of `database`, whose `bolt` must not have been walked yet. Throws the first
 * damage in the order of the walk. `onChecked` receives the summary of the check.
 */
export async function rewriteCheckingHistory<Written>(
  { bolt, path, source, trailer }: Database,
  target: RewriteTarget<Written>,
  rewrite: ObservedRewrite,
  onChecked?: (summary: CheckedRecords) => void,
): Promise<Written & CopiedRows> {
  const onMainThread = async <Result>(
    file: BoltFile,
    output: RewriteTarget<Result>,
  ): Promise<Result & CopiedRows> => {
    const history = new HistoryCheck(file);
    const written = await rewrite(file, history, output);
    onChecked?.(history.summary);
    return written;
  };
  if (!isWorthWorker(source.size)) return onMainThread(bolt, target);

  let job: PendingJob<CheckedHistory> | undefined;
  let isOver = false;
  // The SHA-256 of a backup gets a core first, because it can take longer than everything else. That leaves no time for a hash.
  const skipsHash = trailer !== undefined;
  const start = (): PendingJob<CheckedHistory> =>
    (job ??= startJob(spawnWorker('history'), { path, skipsHash } satisfies WalkRequest));
  const confirm = once(async (): Promise<CopiedRows> => {
    const checked = await start().result.catch(() => undefined);
    if (checked?.fingerprint !== source.fingerprint)
      return await onMainThread(new BoltFile(source), NO_TARGET);
    onChecked?.(checked.summary);
    return checked.rows;
  });
  void nextTurn()
    .then(untilCoreIsFree)
    .then(() => isOver || start());
  try {
    const written = await rewrite(bolt, UNOBSERVED, target, skipsHash ? undefined : confirm).catch(
      async (error: unknown) => {
        if (error instanceof CorruptError || error instanceof UnsupportedError) await confirm();
        throw error;
      },
    );
    await confirm();
    return written;
  } finally {
    isOver = true;
    job?.cancel();
  }
}
