/**
 * Runs compactions sequentially in the background, in short steps so that requests can run in between. Reads below
 * the compacted revision fail as soon as the compaction is applied; this module only removes the records. An
 * unfinished compaction resumes at the next start.
 */
import { nextTurn } from '../base/work/pacer.ts';
import type { DurableBackend } from '../store/backend/backend.ts';
import type { ServerLog } from './log.ts';
import type { CompactionStats } from './monitor/stats.ts';

/** A compaction whose records have not all been removed yet. */
export interface RunningCompaction {
  readonly revision: number;
  /** Ends of the reads that may still need the records. */
  readonly reads?: ReadonlyArray<Promise<void>> | undefined;
  /** Removes some records and returns whether more remain. */
  step(): boolean;
}

export interface CompactionsOptions {
  backend: DurableBackend;
  log: ServerLog;
  stats: CompactionStats;
}

export class Compactions {
  readonly #options: CompactionsOptions;
  #last: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(options: CompactionsOptions) {
    this.#options = options;
  }

  /** Queues a compaction. Resolves when it is complete and durable, or was stopped. Never rejects. */
  run(compaction: RunningCompaction): Promise<void> {
    this.#last = this.#last.then(() => this.#run(compaction));
    return this.#last;
  }

  async #run(compaction: RunningCompaction): Promise<void> {
    const { backend, log, stats } = this.#options;
    const began = performance.now();
    const fields = { 'compact-revision': compaction.revision };
    try {
      for (const read of compaction.reads ?? []) await read;
      while (!this.#isStopped && this.#step(compaction)) await nextTurn();
      if (this.#isStopped) return;
      await backend.commit();
      const tookMs = performance.now() - began;
      stats.totalMs.observe(tookMs);
      stats.lastSeconds = Date.now() / 1000;
      log.info({ ...fields, took: `${Math.round(tookMs)}ms` }, 'finished scheduled compaction');
    } catch (error) {
      log.warn({ ...fields, error }, 'failed to finish a scheduled compaction');
    }
  }

  #step(compaction: RunningCompaction): boolean {
    const began = performance.now();
    const isMore = compaction.step();
    this.#options.stats.pauseMs.observe(performance.now() - began);
    return isMore;
  }

  /** Stops the running compaction after its current step. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#last;
  }
}
