/**
 * Checks the history of a file without a SHA-256 beside the work of its reader. A stale page is well-formed, so nothing
 * else shows it. As in `concurrent-history.ts`, the worker can only confirm that the history is intact.
 */
import type { Source } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { spawnWorker } from '../base/work/program.ts';
import { isWorthWorker, type PendingJob, startJob } from '../base/work/worker-job.ts';
import { CorruptError, findingOf, type FindingSink } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import type { Database } from '../store/database.ts';
import { waitUnlessAborted } from '../store/digest-check.ts';
import { copyBolt, NULL_WRITER } from '../store/rewrite.ts';
import type { CheckedHistory, WalkRequest } from './history-worker.ts';
import { HistoryCheck } from './history.ts';

export class UnsealedCheck implements Disposable {
  readonly #source: Source;
  readonly #job: PendingJob<CheckedHistory> | undefined;
  #isDone: boolean;

  /** A file with a SHA-256 passes the check. */
  constructor({ path, source, trailer }: Database<Source>) {
    this.#source = source;
    this.#isDone = trailer !== undefined;
    const request: WalkRequest = { path, skipsHash: true };
    if (!this.#isDone && isWorthWorker(source.size)) this.#job = startJob(spawnWorker('history'), request);
  }

  /** Reports the first damage, once. */
  async report(sink: FindingSink, signal: AbortSignal | undefined): Promise<void> {
    if (this.#isDone) return;
    this.#isDone = true;
    const confirmed = this.#job?.result.then(
      () => true,
      () => false,
    );
    if (confirmed && (await waitUnlessAborted(confirmed, signal))) return;
    try {
      const bolt = new BoltFile(this.#source);
      const observers = new Map([['key', new HistoryCheck(bolt)]]);
      await copyBolt(bolt, NULL_WRITER, { observers, skipsHash: true, pacer: new Pacer({ signal }) });
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      sink(findingOf(error));
    }
  }

  [Symbol.dispose](): void {
    this.#job?.cancel();
  }
}
