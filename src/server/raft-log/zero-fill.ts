/**
 * Fills the unused part of a segment with zeros in the background, because Node has no fallocate. Later data syncs
 * then need not update the file's size or extents, which saves 40 to 90 us each.
 */
import type { Disk } from '../../base/fs/disk.ts';

const PIECE_SIZE = 512 << 10;
const PIECE = new Uint8Array(PIECE_SIZE);
/** Number of zero bytes written between syncs. The limit keeps a WAL sync from waiting behind a large flush. */
const SYNC_AFTER = 8 << 20;
const PAUSE_MS = 4;
/**
 * Number of bytes to fill beyond the last record of the active segment. The distance is short because the next WAL sync
 * has to flush these zeros too.
 */
const AHEAD_SIZE = 2 << 20;

interface FillRange {
  from: number;
  to: number;
  /** Whether to sync the zeros. Not needed for the active segment, which is synced anyway. */
  isSynced: boolean;
}

export class ZeroFill {
  readonly #disk: Disk;
  readonly #fd: number;
  readonly #to: number;
  #next: number;
  #isSynced: boolean;
  #unsynced = 0;
  #timer: NodeJS.Timeout | undefined;
  #syncing: Promise<void> | undefined;
  #isEnded = false;
  /**
   * Returns the offset at which the records end. Zeros are never written before that offset. If the function is unset,
   * the whole range is filled.
   */
  #floor: (() => number) | undefined;

  constructor(disk: Disk, fd: number, { from, to, isSynced }: FillRange) {
    this.#disk = disk;
    this.#fd = fd;
    this.#next = from;
    this.#to = to;
    this.#isSynced = isSynced;
  }

  /** Starts or resumes filling if needed. Does not keep the process alive. */
  start(): void {
    if (this.#isEnded || this.#timer || this.#syncing || this.#isFarAhead) return;
    this.#timer = setTimeout(() => this.#step(), PAUSE_MS);
    this.#timer.unref();
  }

  /**
   * Switches to filling only a short distance beyond the last record. `floor` returns the offset at which the records
   * end. The caller must call `start` after each append to continue filling.
   */
  follow(floor: () => number): void {
    this.#floor = floor;
    this.#isSynced = false;
  }

  get #isFarAhead(): boolean {
    if (this.#next >= this.#to) return true;
    return this.#floor !== undefined && this.#next - this.#floor() >= AHEAD_SIZE;
  }

  #step(): void {
    this.#timer = undefined;
    const at = Math.max(this.#next, this.#floor?.() ?? 0);
    const size = Math.min(PIECE_SIZE, this.#to - at);
    if (this.#isEnded || size <= 0) return;
    try {
      this.#disk.write(this.#fd, size === PIECE_SIZE ? PIECE : PIECE.subarray(0, size), at);
    } catch {
      // The disk is probably full, so stop filling. The WAL then grows on demand and reports its own write errors.
      this.#isEnded = true;
      return;
    }
    this.#next = at + size;
    this.#unsynced += size;
    const isLast = this.#next >= this.#to;
    if (this.#isSynced && (isLast || this.#unsynced >= SYNC_AFTER)) this.#sync();
    else this.start();
  }

  #sync(): void {
    this.#unsynced = 0;
    // A failure is harmless, because unwritten ranges also read as zeros.
    this.#syncing = this.#disk.startDataSync(this.#fd).catch(() => {
      this.#isEnded = true;
    });
    void this.#syncing.then(() => {
      this.#syncing = undefined;
      if (this.#next < this.#to) this.start();
    });
  }

  /** Stops filling and resolves when the file is no longer in use. */
  async stop(): Promise<void> {
    this.#isEnded = true;
    if (this.#timer) clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#syncing;
  }
}
