/**
 * The writable LevelDB backend. Lookups go through LevelDB. A miss can be caused by damage, so it is confirmed by
 * reading the files strictly. Scans read the files through a `LevelView`, because LevelDB's iterators are
 * asynchronous. Changes committed since that view was opened are overlaid from memory.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { latin1 } from '../../base/bytes/order.ts';
import { ToolError } from '../../errors.ts';
import { assertPair } from '../../format/bolt/transaction.ts';
import { decodeValue, encodeBucket, encodeRow, levelKeyOf } from '../../format/level/rows.ts';
import type { DurableView, Pair, ScanRange } from '../../store/backend/backend.ts';
import { Changes } from '../../store/backend/changes.ts';
import { LevelView } from '../../store/backend/level-files.ts';
import { LARGE_BUCKETS, RowCounts } from '../../store/backend/row-counts.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import type { HeldLock } from './bolt.ts';
import { BufferedBackend } from './buffered-backend.ts';
import type { Engine } from './engine.ts';
import { LevelDatabase, type Operation } from './level-database.ts';
import { RowsView } from './views.ts';

/** Size of the overlay at which the view is reopened. */
const SINCE_BYTES_MAX = 16 << 20;

const NEW_BUCKETS = BUCKETS.map((name) => encodeBucket(name, LARGE_BUCKETS.includes(name) ? 0 : undefined));

export interface LevelBackendOptions {
  /** Creates the directory, which must not exist. */
  isNew?: boolean | undefined;
  /** Takes a lock in addition to LevelDB's own. */
  lock?: ((path: string) => Promise<HeldLock>) | undefined;
}

export class LevelBackend extends BufferedBackend {
  /**
   * Opens the backend. Checks the manifest and the log first, because LevelDB silently drops their damaged parts.
   * Tables are checked when they are read. A torn last write is ignored.
   * Throws `CorruptError`, `lock.held`, or `level.unavailable` if classic-level is missing.
   */
  static async open(disk: Disk, path: string, options: LevelBackendOptions = {}): Promise<LevelBackend> {
    if (options.isNew) await LevelDatabase.make(disk, path, NEW_BUCKETS);
    const lock = await options.lock?.(path);
    try {
      const known = await readStrictly(path);
      const database = await LevelDatabase.open(disk, path);
      return new LevelBackend(new LevelEngine({ ...known, database, lock }));
    } catch (error) {
      lock?.release();
      throw error;
    }
  }
}

/** Reads the log, the manifest and the rows of the small buckets. Throws `CorruptError`. */
async function readStrictly(path: string): Promise<Pick<Opened, 'buckets' | 'small' | 'counts'>> {
  const small = new Changes();
  using view = LevelView.open(path, { isAfterCut: true });
  const buckets = new Set(view.buckets());
  for (const bucket of buckets) {
    if (LARGE_BUCKETS.includes(bucket)) continue;
    for (const { key, value } of view.scan(bucket)) small.set(bucket, latin1(key), value.slice());
  }
  return { buckets, small, counts: await RowCounts.of(view, LARGE_BUCKETS) };
}

/** Reads the row counts from disk again, because a failed write may or may not have reached the disk. */
async function countsOf(path: string): Promise<RowCounts> {
  using view = LevelView.open(path);
  return await RowCounts.of(view, LARGE_BUCKETS);
}

/** A view of the files, and the changes committed since it was opened. */
interface Reading {
  view: LevelView;
  since: Changes;
  sinceBytes: number;
}

interface Opened {
  database: LevelDatabase;
  /** Names of the existing buckets. */
  buckets: Set<string>;
  /** Rows of the small buckets, kept in memory. */
  small: Changes;
  /** Row counts of the large buckets. */
  counts: RowCounts;
  lock: HeldLock | undefined;
}

class LevelEngine implements Engine {
  readonly path: string;
  readonly assertPair = assertPair;
  readonly #database: LevelDatabase;
  readonly #small: Changes;
  readonly #lock: HeldLock | undefined;
  readonly #buckets: Set<string>;
  #counts: RowCounts;
  #reading: Reading | undefined;
  sizeBytes = 0;
  generation = 0;
  isInDoubt = false;

  constructor({ database, buckets, small, counts, lock }: Opened) {
    this.path = database.path;
    this.#database = database;
    this.#buckets = buckets;
    this.#small = small;
    this.#counts = counts;
    this.#lock = lock;
    this.#measure();
  }

  /** Same as `sizeBytes`, because LevelDB has no free pages and removes obsolete data when it compacts. */
  get inUseBytes(): number {
    return this.sizeBytes;
  }

  #measure(): void {
    let sizeBytes = 0;
    for (const name of readdirSync(this.path))
      sizeBytes += statSync(join(this.path, name), { throwIfNoEntry: false })?.size ?? 0;
    this.sizeBytes = sizeBytes;
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    if (!LARGE_BUCKETS.includes(bucket)) return this.#small.rowsOf(bucket)?.get(latin1(key));
    if (!this.#database.isClosed && key.length > 0) {
      const name = levelKeyOf(bucket, key);
      const stored = this.#database.get(name);
      if (stored) return decodeValue(name, stored);
    }
    const { view, since } = this.#read();
    const rows = since.rowsOf(bucket);
    const name = latin1(key);
    return rows?.has(name) ? rows.get(name) : view.get(bucket, key)?.slice();
  }

  rows(bucket: string, range: ScanRange): Iterable<Pair> {
    if (!LARGE_BUCKETS.includes(bucket)) return this.#small.over([], bucket, range);
    const { view, since } = this.#read();
    return since.over(view.scan(bucket, range), bucket, range);
  }

  #read(): Reading {
    return (this.#reading ??= { view: LevelView.open(this.path), since: new Changes(), sinceBytes: 0 });
  }

  async write(changes: Changes): Promise<void> {
    await this.#attempt(async () => {
      const counts = await this.#counts.after(
        changes,
        (levelKey) => this.#database.get(levelKey) !== undefined,
        (bucket, key) => this.rows(bucket, { from: key })[Symbol.iterator]().next().done !== true,
      );
      await this.#database.write(this.#operations(changes, counts));
      this.#counts = counts;
    });
    this.#remember(changes);
    this.#measure();
  }

  *#operations(changes: Changes, counts: RowCounts): Generator<Operation> {
    const labels = [...changes.all()].map(([label]) => label);
    // Write a marker row for each bucket that does not exist yet, even if the bucket is empty.
    for (const label of new Set([...BUCKETS, ...labels]))
      if (!this.#buckets.has(label)) yield encodeBucket(label);
    yield* counts.marksSince(this.#counts);
    for (const [label, rows, names] of changes.all()) {
      for (const name of names) {
        const key = Buffer.from(name, 'latin1');
        const value = rows.get(name);
        yield value ? encodeRow(label, key, value) : { key: levelKeyOf(label, key) };
      }
    }
  }

  /** Runs a write. A full disk is transient: the changes stay in the write buffer and are retried. */
  async #attempt(run: () => Promise<void>): Promise<void> {
    try {
      if (await this.#database.recover()) this.#counts = await countsOf(this.path);
      await run();
    } catch (error) {
      this.isInDoubt = !(error instanceof ToolError && error.code === 'io.no-space');
      throw error;
    }
  }

  #remember(changes: Changes): void {
    const reading = this.#reading;
    for (const label of BUCKETS) this.#buckets.add(label);
    for (const [label, rows, names] of changes.all()) {
      this.#buckets.add(label);
      const isLarge = LARGE_BUCKETS.includes(label);
      for (const name of names) {
        const value = rows.get(name);
        if (!isLarge) this.#small.set(label, name, value);
        else if (reading) {
          reading.since.set(label, name, value);
          reading.sinceBytes += name.length + (value?.length ?? 0);
        }
      }
    }
    if (reading && reading.sinceBytes > SINCE_BYTES_MAX) this.#endReading();
  }

  /** Closes the view. An open view keeps tables that LevelDB has replaced from releasing their disk space. */
  #endReading(): void {
    this.#reading?.view.close();
    this.#reading = undefined;
    this.generation++;
  }

  hold(): DurableView {
    const view = LevelView.open(this.path);
    try {
      return new RowsView(view, { name: this.path, buckets: view.buckets(), close: () => view.close() });
    } catch (error) {
      view.close();
      throw error;
    }
  }

  async defrag(): Promise<void> {
    this.#endReading();
    await this.#attempt(async () => {
      await this.#database.compact();
      await this.#database.write([encodeBucket(BUCKETS[0]!)]);
    });
    this.#measure();
  }

  async close(): Promise<void> {
    using _ = onDispose(() => this.#lock?.release());
    this.#endReading();
    await this.#database.close();
  }
}
