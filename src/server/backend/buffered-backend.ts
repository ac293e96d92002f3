/**
 * The write buffer above every engine.
 *
 * Changes collect in memory. A commit freezes them, writes them as one transaction and drops them once they are
 * durable. New changes collect in the meantime. A lookup tries the new changes, the frozen ones, and then the engine.
 *
 * If a failed commit is known to have written nothing, the next one retries. After any other failure all later commits
 * fail.
 */
import { latin1 } from '../../base/bytes/order.ts';
import { ToolError } from '../../errors.ts';
import type { DurableBackend, DurableView, Pair, ScanRange } from '../../store/backend/backend.ts';
import { Changes } from '../../store/backend/changes.ts';
import type { Engine } from './engine.ts';

export class BufferedBackend<View extends DurableView = DurableView> implements DurableBackend {
  readonly #engine: Engine<View>;
  /** Changes that no commit has started to write. */
  #active = new Changes();
  /** Changes that the current commit is writing. */
  #frozen: Changes | undefined;
  /** Increases whenever rows move between the active changes, the frozen ones and the engine. */
  #epoch = 0;
  /** Resolves when all queued jobs have ended. */
  #jobs: Promise<unknown> = Promise.resolve();
  #jobCount = 0;
  /** The queued commit that has not started yet. */
  #waiting: Promise<void> | undefined;
  #failure: unknown;
  #isClosed = false;
  #closed: Promise<void> | undefined;

  constructor(engine: Engine<View>) {
    this.#engine = engine;
  }

  get sizeBytes(): number {
    return this.#engine.sizeBytes;
  }

  get inUseBytes(): number {
    return this.#engine.inUseBytes;
  }

  get pendingCount(): number {
    return this.#active.count;
  }

  get(bucket: string, key: Uint8Array, reading?: 'once'): Uint8Array | undefined {
    const active = this.#active.rowsOf(bucket);
    const frozen = this.#frozen?.rowsOf(bucket);
    if (active || frozen) {
      const name = latin1(key);
      if (active?.has(name)) return active.get(name);
      if (frozen?.has(name)) return frozen.get(name);
    }
    return this.#engine.get(bucket, key, reading);
  }

  *scan(bucket: string, range: ScanRange = {}): Generator<Pair, void> {
    let { from } = range;
    for (let isMoved = true; isMoved;) {
      isMoved = false;
      const place = this.#epoch + this.#engine.generation;
      for (const pair of this.#rows(bucket, { from, to: range.to })) {
        yield pair;
        if (place === this.#epoch + this.#engine.generation) continue;
        // The rows moved (for example in a commit) while the scan was paused, so restart it after the last yielded key.
        from = keyBehind(pair.key);
        isMoved = true;
        break;
      }
    }
  }

  #rows(bucket: string, range: ScanRange): Iterable<Pair> {
    let rows = this.#engine.rows(bucket, range);
    if (this.#frozen) rows = this.#frozen.over(rows, bucket, range);
    return this.#active.over(rows, bucket, range);
  }

  put(bucket: string, key: Uint8Array, value: Uint8Array): void {
    this.#engine.assertPair(key, value);
    this.#active.set(bucket, latin1(key), value);
  }

  delete(bucket: string, key: Uint8Array): void {
    this.#active.set(bucket, latin1(key), undefined);
  }

  commit(): Promise<void> {
    if (this.#waiting) return this.#waiting;
    const isFirst = this.#jobCount === 0;
    const ended = this.#enqueue(async () => {
      this.#waiting = undefined;
      this.#assertSound();
      await this.#write();
    });
    // Later calls may share this commit only while it is queued. The first job starts at once, and a commit that has
    // started does not include later writes.
    if (!isFirst) this.#waiting = ended;
    return ended;
  }

  /** Runs `job` after the queued jobs, or at once if there are none. Throws if the backend has failed. */
  #next<T>(job: () => Promise<T>): Promise<T> {
    return this.#enqueue(async () => {
      this.#assertSound();
      return await job();
    });
  }

  #enqueue<T>(job: () => Promise<T>): Promise<T> {
    const before = this.#jobCount++ === 0 ? undefined : this.#jobs;
    const run = async (): Promise<T> => {
      if (before) await before;
      return await job();
    };
    const ended = run().finally(() => this.#jobCount--);
    this.#jobs = ended.catch(() => {});
    return ended;
  }

  #assertSound(): void {
    if (this.#isClosed) throw new ToolError('unexpected', 'the backend is closed');
    if (this.#failure === undefined) return;
    const { path } = this.#engine;
    throw new ToolError('backend.failed', `${path} accepts no more changes: an earlier write failed`, {
      cause: this.#failure,
      where: { file: path },
      hint: 'stop the server, check the disk, and start it again',
    });
  }

  async #write(): Promise<void> {
    if (this.#active.count === 0) return;
    this.#frozen = this.#active;
    this.#active = new Changes();
    this.#epoch++;
    try {
      await this.#engine.write(this.#frozen);
    } catch (error) {
      if (this.#engine.isInDoubt) this.#failure = error;
      else this.#unfreeze(this.#frozen);
      throw error;
    }
    this.#frozen = undefined;
    this.#epoch++;
  }

  /** Puts the changes of a failed commit back into the buffer for the next commit. Newer changes take precedence. */
  #unfreeze(frozen: Changes): void {
    const later = this.#active;
    for (const [bucket, rows, names] of later.all())
      for (const name of names) frozen.set(bucket, name, rows.get(name));
    this.#active = frozen;
    this.#frozen = undefined;
    this.#epoch++;
  }

  openView(): Promise<View> {
    return this.#next(async () => {
      await this.#write();
      return this.#engine.hold();
    });
  }

  defrag(): Promise<void> {
    return this.#next(async () => {
      await this.#write();
      try {
        await this.#engine.defrag();
      } catch (error) {
        if (this.#engine.isInDoubt) this.#failure = error;
        throw error;
      }
    });
  }

  close(): Promise<void> {
    this.#closed ??= this.#enqueue(async () => {
      try {
        this.#assertSound();
        await this.#write();
      } finally {
        this.#isClosed = true;
        await this.#engine.close();
      }
    });
    return this.#closed;
  }
}

/** Returns the smallest key greater than `key`. */
function keyBehind(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
