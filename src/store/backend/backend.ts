/** Interfaces for the storage of etcd's state: buckets of rows in byte order, independent of the engine. */
import type { Pacer } from '../../base/work/pacer.ts';
import type { Source } from '../../base/fs/source.ts';
import { ascending, fromLatin1 } from '../../base/bytes/order.ts';
import type { LeafSource } from './leaf-source.ts';

export interface Pair {
  key: Uint8Array;
  value: Uint8Array;
  /** Byte offset of the value in the file, if the view knows it. */
  at?: number;
  /** The bytes of a file that hold the value. A view that names them reads the value only on demand. */
  extent?: { source: Source | undefined; offset: number; size: number };
}

/** How a view differs from the stored rows below it. */
export interface Layering {
  /** The same object for the same stored rows. */
  stored: object;
  /** The `latin1` keys of the rows that were set or deleted since, in no order. */
  changedKeys: readonly string[];
}

export interface ScanRange {
  /** Inclusive lower bound. Defaults to the first key. */
  from?: Uint8Array | undefined;
  /** Exclusive upper bound. */
  to?: Uint8Array | undefined;
}

/** Read access to rows. A missing bucket reads as empty. */
export interface BackendView {
  /**
   * Returns the value, which must not be modified, or undefined if the row does not exist. With `once`, the row is one of
   * many that are not read again, and may bypass a cache.
   */
  get(bucket: string, key: Uint8Array, reading?: 'once'): Uint8Array | undefined;
  /**
   * Yields rows in byte order. Each row is valid only until the next row is read. The bucket must not be modified
   * during the scan.
   */
  scan(bucket: string, range?: ScanRange): Iterable<Pair>;
  /** Use {@link layeringOf} instead. */
  layering?(bucket: string): Layering;
}

/** Returns how a bucket of a view differs from its stored rows. A view that does not say is its own store. */
export function layeringOf(view: BackendView, bucket: string): Layering {
  return view.layering?.(bucket) ?? { stored: view, changedKeys: [] };
}

/** Yields the rows that exist among some `latin1` keys, in byte order. */
export function* readChanged(view: BackendView, bucket: string, names: readonly string[]): Generator<Pair> {
  for (const name of [...new Set(names)].sort(ascending)) {
    const key = fromLatin1(name);
    const value = view.get(bucket, key);
    if (value) yield { key, value };
  }
}

/** Write access to rows. The backend takes ownership of keys and values; the caller must not modify them. */
export interface Backend extends BackendView {
  put(bucket: string, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: string, key: Uint8Array): void;
}

/** A backend on disk. Writes are visible at once, and durable after a commit. */
export interface DurableBackend extends Backend {
  /** Size of the file up to the high-water mark. */
  readonly sizeBytes: number;
  /** Size of the pages that the current state uses. */
  readonly inUseBytes: number;
  /** Number of changes that no commit has started to write. */
  readonly pendingCount: number;
  /**
   * Makes all earlier writes durable. Later writes belong to the next commit. Commits run one at a time.
   *
   * A commit that throws `io.no-space` has written nothing, and the next one retries. After any other failure all later
   * commits fail, because the state on disk is unknown.
   */
  commit(): Promise<void>;
  /** Commits, and returns a view of that state. Later commits do not affect the view. */
  openView(): Promise<DurableView>;
  /** Rewrites the file without its free pages. Reads and writes continue, but commits wait until it has finished. */
  defrag(): Promise<void>;
  /**
   * Commits and closes the backend. The caller must close all views first, because the next process that writes to the
   * file may overwrite the pages of an open view.
   */
  close(): Promise<void>;
}

/** One committed state. It occupies disk space until it is closed. */
export interface DurableView {
  /** Returns all rows, for a single pass. */
  leaves(): LeafSource;
  /** Returns the state as a database file: the output of `etcdctl snapshot save` without the SHA-256 trailer. */
  openFile(pacer: Pacer): Promise<FileStream>;
  close(): void;
}

/** A file that is read once, sequentially. */
export interface FileStream {
  readonly sizeBytes: number;
  /** The contents of the file. Each chunk is valid only until the next chunk is read. */
  readonly chunks: Iterable<Uint8Array>;
}
