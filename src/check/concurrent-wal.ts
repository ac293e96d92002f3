/**
 * Scans a WAL in a worker while the main thread walks a large database. The worker also compares the revisions above the
 * last compaction, which needs nothing from that walk.
 *
 * The worker runs the same code as the main thread, and can only confirm that there is no damage. Otherwise the main thread
 * repeats the step. Results and errors are therefore the same with any number of cores.
 */
import type { FileSource } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { spawnWorker } from '../base/work/program.ts';
import { isWorthWorker, type PendingJob, startJob } from '../base/work/worker-job.ts';
import type { Segment } from '../format/wal/reader.ts';
import { readMemberFingerprint } from '../datadir/fingerprint.ts';
import type { WalReading } from '../datadir/wal-reading.ts';
import { waitUnlessAborted } from '../store/digest-check.ts';
import type { WalAnswer, WalRequest } from './wal-worker.ts';

interface ScanOptions extends Omit<WalRequest, 'database'> {
  /** Whether the caller will compare the records with the WAL. */
  comparesKeys?: boolean;
}

export class ConcurrentWal implements Disposable {
  readonly #request: WalRequest;
  readonly #job: PendingJob<WalAnswer | undefined> | undefined;
  readonly #fingerprint: string | undefined;

  constructor({ name, fingerprint, size }: FileSource, { walDir, policy, comparesKeys = true }: ScanOptions) {
    this.#request = { walDir, policy, database: comparesKeys ? { name, fingerprint } : undefined };
    if (!isWorthWorker(size)) return;
    this.#fingerprint = this.#readFingerprint();
    this.#job = startJob(spawnWorker('wal'), this.#request);
  }

  /** Returns the result of `readWal`. `segments` must be all those of the directory. */
  async read(segments: readonly Segment[], pacer: Pacer): Promise<WalReading> {
    // Loaded on demand, since a backup has no WAL.
    const { readWal } = await import('../datadir/wal-reading.ts');
    const { EffectiveWal } = await import('../datadir/effective-wal.ts');
    const { CONFIRMED_CONTENT } = await import('./agreement/content.ts');
    const scanned = await this.#awaitWorker(pacer);
    if (!scanned) return await readWal(segments, this.#request.policy, pacer);
    const { content, ...reading } = scanned;
    const wal = EffectiveWal.fromPlain(segments, reading.wal);
    if (content) CONFIRMED_CONTENT.set(wal, content);
    return { ...reading, wal };
  }

  async #awaitWorker(pacer: Pacer): Promise<WalAnswer | undefined> {
    if (!this.#job) return undefined;
    using _ = pacer.step('scanning the WAL');
    const answer = this.#job.result.catch(() => undefined);
    const scanned = await waitUnlessAborted(answer, pacer.signal);
    return this.#readFingerprint() === this.#fingerprint ? scanned : undefined;
  }

  #readFingerprint(): string {
    return readMemberFingerprint({ memberDir: undefined, walDir: this.#request.walDir });
  }

  [Symbol.dispose](): void {
    this.#job?.cancel();
  }
}
