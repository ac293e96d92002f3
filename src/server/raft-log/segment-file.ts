/**
 * A WAL segment that is open for writing. As in etcd, the next segment is preallocated as `N.tmp` and renamed once
 * the previous one is complete and durable.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk } from '../../base/fs/disk.ts';
import { ZeroFill } from './zero-fill.ts';

const SEGMENT_MODE = 0o600;
/** Temporary names for the preallocated next segment. etcd alternates between the same two names. */
const NEXT_NAMES = ['0.tmp', '1.tmp'] as const;

export class SegmentFile {
  readonly #disk: Disk;
  readonly #fill: ZeroFill;
  readonly fd: number;
  path: string;
  /** Offset just past the last record. */
  offset: number;
  /** The most recent data sync. Never rejects. */
  pending: Promise<void> | undefined;

  private constructor(disk: Disk, fd: number, place: { path: string; offset: number; sizeBytes: number }) {
    this.#disk = disk;
    this.fd = fd;
    this.path = place.path;
    this.offset = place.offset;
    const isNew = place.offset === 0;
    this.#fill = new ZeroFill(disk, fd, { from: place.offset, to: place.sizeBytes, isSynced: isNew });
  }

  /** Creates a sparse file of the given size. */
  static create(disk: Disk, path: string, sizeBytes: number): SegmentFile {
    const fd = disk.create(path, SEGMENT_MODE);
    try {
      disk.truncate(fd, sizeBytes);
    } catch (error) {
      disk.close(fd);
      disk.remove(path);
      throw error;
    }
    return new SegmentFile(disk, fd, { path, offset: 0, sizeBytes });
  }

  /** Creates the next segment under a temporary name that readers ignore. */
  static createNext(disk: Disk, walDir: string, count: number, sizeBytes: number): SegmentFile {
    const path = join(walDir, NEXT_NAMES[count % NEXT_NAMES.length]!);
    for (const name of count === 0 ? NEXT_NAMES : [])
      if (existsSync(join(walDir, name))) disk.remove(join(walDir, name));
    return SegmentFile.create(disk, path, sizeBytes);
  }

  /** Opens an existing segment whose records end at `offset`. The rest of the file must contain only zeros. */
  static open(disk: Disk, path: string, place: { offset: number; sizeBytes: number }): SegmentFile {
    const fd = disk.openForUpdate(path);
    try {
      if (place.offset < place.sizeBytes) disk.truncate(fd, place.sizeBytes);
    } catch {
      // Preallocation is optional. Without it, the file grows as it is written.
    }
    return new SegmentFile(disk, fd, { path, ...place });
  }

  /** Starts filling the whole file with zeros. */
  fill(): void {
    this.#fill.start();
  }

  /** Makes this the active segment. */
  use(): void {
    this.#fill.follow(() => this.offset);
    this.#fill.start();
  }

  /**
   * Appends bytes to the segment. If the write fails, truncates the file to remove the partial write. Calls `onBroken`
   * if the truncation fails too.
   */
  append(bytes: Uint8Array, onBroken: (error: unknown) => void): void {
    try {
      this.#disk.write(this.fd, bytes, this.offset);
    } catch (error) {
      void this.#fill.stop();
      try {
        this.#disk.truncate(this.fd, this.offset);
      } catch (second) {
        onBroken(second);
      }
      throw error;
    }
    this.offset += bytes.length;
    this.#fill.start();
  }

  /** Makes the appended data durable. */
  sync(): Promise<void> {
    const syncing = this.#disk.startDataSync(this.fd);
    this.pending = syncing.catch(() => {});
    return syncing;
  }

  /** Syncs on this thread. No other sync may be in progress. */
  syncHere(): void {
    this.#disk.dataSync(this.fd);
  }

  /** Truncates the file to its used size, syncs it and closes it. */
  async finish(): Promise<void> {
    await this.pending;
    await this.#fill.stop();
    this.#disk.truncate(this.fd, this.offset);
    await this.#disk.startSync(this.fd);
    this.#disk.close(this.fd);
  }

  async close(): Promise<void> {
    await this.pending;
    await this.#fill.stop();
    this.#disk.close(this.fd);
  }

  /** Closes and removes the file. */
  async discard(): Promise<void> {
    await this.close();
    this.#disk.remove(this.path);
  }
}
