/**
 * Writes a file while a sync runs in the background, so that the disk works during the writing and not after it. It does
 * not replace the final sync.
 *
 * Linux reports a failed write to only one sync, and a later sync then succeeds. So the file is durable only if `end`
 * has resolved too.
 */
import type { Disk } from './disk.ts';

/** Least number of bytes between two syncs. */
export const SYNC_INTERVAL_BYTES = 16 << 20;

export class WriteBehind implements AsyncDisposable {
  readonly #disk: Disk;
  readonly #fd: number;
  #unsyncedBytes = 0;
  /** The sync that is running, or the one that has failed. */
  #sync: Promise<void> | undefined;

  constructor(disk: Disk, fd: number) {
    this.#disk = disk;
    this.#fd = fd;
  }

  write(bytes: Uint8Array, position: number): void {
    this.#disk.write(this.#fd, bytes, position);
    this.#unsyncedBytes += bytes.length;
    if (this.#sync || this.#unsyncedBytes < SYNC_INTERVAL_BYTES) return;
    this.#unsyncedBytes = 0;
    this.#sync = this.#disk.startDataSync(this.#fd);
    this.#sync.then(
      () => (this.#sync = undefined),
      () => {},
    );
  }

  /** Waits for the running sync. Throws the error of any sync that has failed. */
  async end(): Promise<void> {
    await this.#sync;
  }

  /** Waits for the running sync, because the descriptor must stay open until then. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#sync?.catch(() => {});
  }
}
