/** Checks the database of a migration as a copy of it would. A large bbolt file is walked on another core. */
import { statSync } from 'node:fs';
import { closing } from '../../base/closing.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { isWorthWorker } from '../../base/work/worker-job.ts';
import { WorkerCheck } from '../../check/concurrent-history.ts';
import { checkSize } from '../../check/database.ts';
import { throwDamage } from '../../errors.ts';
import { detectEngine } from '../../output/rewrite/engines.ts';
import { openDatabase } from '../../store/database.ts';
import { NO_TARGET, rewrite } from '../../store/rewrite.ts';

export class PageCheck implements Disposable {
  readonly #path: string;
  readonly #worker: WorkerCheck | undefined;

  /** Starts the check. The caller must have checked the meta pages. */
  constructor(path: string) {
    this.#path = path;
    const isLargeFile = detectEngine(path).name === 'bolt' && isWorthWorker(statSync(path).size);
    if (isLargeFile) this.#worker = new WorkerCheck({ path, skipsHash: true });
  }

  /** Throws the first damage. The worker can only confirm that there is none. */
  async assertIntact(pacer: Pacer): Promise<void> {
    if (await this.#isConfirmed()) return;
    using database = closing(detectEngine(this.#path).open(this.#path));
    await rewrite(database.source, undefined, NO_TARGET, pacer);
  }

  async #isConfirmed(): Promise<boolean> {
    if (!this.#worker) return false;
    using database = openDatabase(this.#path);
    // The worker does not check a SHA-256.
    if (database.trailer || !(await this.#worker.confirm(database.source))) return false;
    checkSize(database, throwDamage);
    return true;
  }

  [Symbol.dispose](): void {
    this.#worker?.[Symbol.dispose]();
  }
}
