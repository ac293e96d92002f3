/**
 * A writable backend in a bbolt file. If the disk is full, a commit changes nothing, and the next commit writes the
 * same changes again.
 */
import { closing, onDispose } from '../../base/closing.ts';
import { entryAt } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { FileSource } from '../../base/fs/source.ts';
import type { StagedFile } from '../../base/fs/staging.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { assertPair } from '../../format/bolt/transaction.ts';
import { BoltEditor } from '../../format/bolt/tx.ts';
import type { Pair, ScanRange } from '../../store/backend/backend.ts';
import type { Changes } from '../../store/backend/changes.ts';
import { invalidateAfter } from '../../store/backend/replaced-file.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { BufferedBackend } from './buffered-backend.ts';
import { makeDatabase, stagePacked } from './database-file.ts';
import type { Engine } from './engine.ts';
import { StateSource } from './state-source.ts';
import { FileView } from './views.ts';

/** Page fill ratio for keys that arrive in ascending order, as in etcd. */
const FILL_ASCENDING = 0.9;
const ASCENDING_BUCKET = 'key';
/** Number of rows written between two checks of the pacer. */
const PACED_ROWS = 256;

/** A file lock, held until it is released. */
export interface HeldLock {
  release(): void;
}

export interface BoltOptions {
  /** Lets the initial check of the file yield to the event loop. */
  pacer?: Pacer | undefined;
  /** Creates the file, which must not exist. */
  isNew?: boolean | undefined;
  /** Size of the page cache. Defaults to 32 MiB. */
  cacheBytes?: number | undefined;
  /**
   * Takes the lock on a file. It is called for the database when the backend opens, and by `defrag` for the new file
   * before the rename. If this option is omitted, the caller must hold the lock itself, and that lock does not cover
   * the new file after a defragmentation.
   */
  lock?: ((path: string) => Promise<HeldLock>) | undefined;
}

export class BoltBackend extends BufferedBackend<FileView> {
  /** Opens the backend after checking the whole file. Throws `CorruptError` at the first damage. */
  static async open(disk: Disk, path: string, options: BoltOptions = {}): Promise<BoltBackend> {
    if (options.isNew) makeDatabase(disk, path);
    const lock = await options.lock?.(path);
    try {
      const { pacer, cacheBytes } = options;
      const editor = await BoltEditor.open(disk, path, { pacer, cacheBytes, isGrowing: true });
      return new BoltBackend(new BoltEngine(disk, path, options, { editor, lock }));
    } catch (error) {
      lock?.release();
      throw error;
    }
  }
}

class BoltEngine implements Engine<FileView> {
  readonly path: string;
  readonly #disk: Disk;
  readonly #options: BoltOptions;
  readonly assertPair = assertPair;
  #lock: HeldLock | undefined;
  #editor: BoltEditor;
  #isMisplaced = false;
  generation = 0;

  constructor(
    disk: Disk,
    path: string,
    options: BoltOptions,
    opened: { editor: BoltEditor; lock: HeldLock | undefined },
  ) {
    this.path = path;
    this.#disk = disk;
    this.#options = options;
    this.#editor = opened.editor;
    this.#lock = opened.lock;
  }

  get sizeBytes(): number {
    const { highWaterMark, pageSize } = this.#editor.live;
    return highWaterMark * pageSize;
  }

  get inUseBytes(): number {
    return this.#editor.neededCount * this.#editor.live.pageSize;
  }

  get isInDoubt(): boolean {
    return this.#isMisplaced || this.#editor.isInDoubt;
  }

  get(bucket: string, key: Uint8Array, reading?: 'once'): Uint8Array | undefined {
    const inFile = this.#editor.bucket(bucket);
    const { reader } = this.#editor;
    return inFile && (reading === 'once' ? reader.getOnce(inFile, key) : reader.get(inFile, key));
  }

  rows(bucket: string, { from, to }: ScanRange): Iterable<Pair> {
    const inFile = this.#editor.bucket(bucket);
    return inFile ? this.#editor.reader.rows(inFile, from, to) : [];
  }

  async write(changes: Changes): Promise<void> {
    const tx = this.#editor.begin();
    // Many changes can accumulate during a stall, so the write yields to the event loop. Yielding is safe because
    // concurrent reads do not see this transaction.
    const pacer = new Pacer();
    let done = 0;
    for (const label of BUCKETS) tx.ensureBucket(Buffer.from(label));
    for (const [label, rows, names] of changes.all()) {
      const bucket = tx.ensureBucket(Buffer.from(label));
      if (label === ASCENDING_BUCKET) bucket.fill = FILL_ASCENDING;
      for (const name of names) {
        const value = rows.get(name);
        const key = Buffer.from(name, 'latin1');
        if (value) bucket.put(key, value);
        else bucket.delete(key);
        if (++done % PACED_ROWS === 0 && pacer.isDue()) await pacer.yieldIfDue();
      }
    }
    await tx.startCommit();
  }

  hold(): FileView {
    return new FileView(new StateSource(new FileSource(this.path), this.#editor.hold()));
  }

  async defrag(): Promise<void> {
    using view = closing(this.hold());
    const replacement = await stagePacked(this.#disk, this.path, view.source);
    await this.#replace(replacement);
  }

  /** Switches to the new file. The old file remains the database until the rename. */
  async #replace(replacement: StagedFile): Promise<void> {
    const { lock: takeLock, cacheBytes } = this.#options;
    let lock: HeldLock | undefined;
    let editor: BoltEditor;
    try {
      lock = await takeLock?.(replacement.temporary);
      invalidateAfter(this.#disk, this.path, () => replacement.commit());
      editor = await BoltEditor.open(this.#disk, this.path, {
        cacheBytes,
        isAppendOnly: true,
        isGrowing: true,
      });
    } catch (error) {
      // If the temporary file is gone, the rename has happened, and any further write to the old file would be lost.
      if (!entryAt(replacement.temporary)) {
        this.#isMisplaced = true;
        this.#swapLock(lock);
      } else lock?.release();
      replacement.discard();
      throw error;
    }
    const old = this.#editor;
    this.#editor = editor;
    this.generation++;
    try {
      old.close();
    } catch {
      // An error on close is ignored, because the old file is no longer needed.
    }
    this.#swapLock(lock);
  }

  #swapLock(lock: HeldLock | undefined): void {
    if (!lock) return;
    this.#lock?.release();
    this.#lock = lock;
  }

  async close(): Promise<void> {
    using _ = onDispose(() => this.#lock?.release());
    this.#editor.close();
  }
}
