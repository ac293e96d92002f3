/**
 * The backend of a mount. Rows come from a read-only file. Changes from the WAL or from clients are kept in memory or
 * in a temporary file, and are never committed to the input.
 */
import { tmpdir } from 'node:os';
import type { Disk } from '../../base/fs/disk.ts';
import { type Source, limitSource } from '../../base/fs/source.ts';
import type { Backend, DurableBackend, DurableView, Pair, ScanRange } from '../../store/backend/backend.ts';
import type { Database } from '../../store/database.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { copyOfRows } from '../backend/rows-copy.ts';
import { FileView, RowsView } from '../backend/views.ts';
import { readOnlyError } from '../rpc-errors.ts';

type Sizes = Pick<DurableBackend, 'sizeBytes' | 'inUseBytes'>;

export interface MountBackendOptions {
  disk: Disk;
  database: Database<Source>;
  /** All rows that are served. */
  rows: Backend;
  /** Whether the served rows are exactly those of the file. */
  isFileWhole: boolean;
  /** The backend that holds the changes of clients. Undefined if rows may not be changed. */
  scratch: Sizes | undefined;
  /** Closes the layers above the file. */
  close(): Promise<void>;
}

export class MountBackend implements DurableBackend {
  readonly #options: MountBackendOptions;
  /** Sizes of the scratch backend while it was empty. */
  readonly #empty: Sizes;
  #copies = new Set<Promise<unknown>>();

  constructor(options: MountBackendOptions) {
    this.#options = options;
    this.#empty = {
      sizeBytes: options.scratch?.sizeBytes ?? 0,
      inUseBytes: options.scratch?.inUseBytes ?? 0,
    };
  }

  get sizeBytes(): number {
    return this.#withScratch('sizeBytes');
  }

  /** Counts the whole file as in use, because a mount does not track its free pages. */
  get inUseBytes(): number {
    return Math.min(this.#withScratch('inUseBytes'), this.sizeBytes);
  }

  /** Returns the size of the file plus the growth of the scratch backend. */
  #withScratch(size: keyof Sizes): number {
    const { database, scratch } = this.#options;
    return database.bolt.sizeBytes + (scratch?.[size] ?? 0) - this.#empty[size];
  }

  get pendingCount(): number {
    return 0;
  }

  /** Whether a copy is in progress. Rows must not change during a copy. */
  get isCopying(): boolean {
    return this.#copies.size > 0;
  }

  /** Resolves when no copy is in progress. */
  async settled(): Promise<void> {
    while (this.isCopying) await Promise.allSettled(this.#copies);
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    return this.#options.rows.get(bucket, key);
  }

  scan(bucket: string, range?: ScanRange): Iterable<Pair> {
    return this.#options.rows.scan(bucket, range);
  }

  put(bucket: string, key: Uint8Array, value: Uint8Array): void {
    this.#options.rows.put(bucket, key, value);
  }

  delete(bucket: string, key: Uint8Array): void {
    this.#options.rows.delete(bucket, key);
  }

  async commit(): Promise<void> {}

  /**
   * Returns a stable view of the served rows. The view reads the file directly if the rows match it exactly. If clients
   * can change the rows, the view reads a temporary copy.
   */
  async openView(): Promise<DurableView> {
    const { disk, database, rows, isFileWhole, scratch } = this.#options;
    // Reuse the open file, because its path may refer to another file by now.
    if (isFileWhole)
      return new FileView({ ...limitSource(database.source, database.bolt.sizeBytes), close() {} });
    const layout = { name: database.path, buckets: BUCKETS, pageSize: database.bolt.live.pageSize };
    if (!scratch) return new RowsView(rows, { ...layout, close() {} });
    const copy = copyOfRows(disk, rows, { ...layout, directory: tmpdir() });
    this.#copies.add(copy);
    return copy.finally(() => this.#copies.delete(copy));
  }

  async defrag(): Promise<void> {
    throw readOnlyError();
  }

  async close(): Promise<void> {
    await this.#options.close();
    this.#options.database.close();
  }
}
