/**
 * Saves a raft snapshot after a fixed number of entries, so that the next start reads less and old segments can be
 * purged. etcd v3.6 server/etcdserver/server.go (snapshot), storage.go.
 */
import type { RaftSnapshot } from '../../datadir/snap-file.ts';
import type { DurableBackend } from '../../store/backend/backend.ts';
import { isDiskFull } from '../failures.ts';
import type { ServerLog } from '../log.ts';

const PURGE_INTERVAL_MS = 30_000;

export interface SnapshotsOptions {
  backend: DurableBackend;
  /** The WAL that saves the snapshots. */
  raftLog: {
    saveSnapshot(snapshot: RaftSnapshot): Promise<void>;
    release(index: number): void;
    purge(): unknown;
  };
  /** Index of the newest existing snapshot. */
  lastIndex: number;
  /** Number of entries between snapshots. */
  everyCount: number;
  /** Returns a snapshot of the current state, which is applied up to `index`. */
  current: (index: number) => RaftSnapshot;
  log: ServerLog;
  /** Called on a failure that prevents all further writes. */
  onFailure: (error: unknown) => void;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #purging: NodeJS.Timeout;
  #lastIndex: number;
  #running: Promise<void> | undefined;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    this.#lastIndex = options.lastIndex;
    options.raftLog.release(options.lastIndex);
    this.#purging = setInterval(() => options.raftLog.purge(), PURGE_INTERVAL_MS);
    this.#purging.unref();
  }

  /** Starts a snapshot if one is due. Call it after each entry is applied, before the next one. */
  applied(index: number): void {
    if (this.#running || index - this.#lastIndex <= this.#options.everyCount) return;
    this.#running = this.#take(index).finally(() => {
      this.#running = undefined;
    });
  }

  async #take(index: number): Promise<void> {
    const { backend, raftLog, log, current, onFailure } = this.#options;
    const snapshot = current(index);
    this.#lastIndex = index;
    try {
      // Commit the database first, because a server that starts from this snapshot skips all earlier WAL entries.
      await backend.commit();
      await raftLog.saveSnapshot(snapshot);
    } catch (error) {
      if (isDiskFull(error)) log.warn({ 'snapshot-index': snapshot.index, error }, 'failed to save snapshot');
      else onFailure(error);
      return;
    }
    raftLog.release(snapshot.index);
    log.info({ 'snapshot-index': snapshot.index }, 'saved snapshot to disk');
  }

  /** Stops purging and waits for a snapshot in progress. */
  async stop(): Promise<void> {
    clearInterval(this.#purging);
    await this.#running;
  }
}
