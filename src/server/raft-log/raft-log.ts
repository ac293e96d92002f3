/**
 * The WAL of a running member. Each batch of entries and state is one write, and one data sync runs at a time.
 * Invariants: only zeros follow the last record. A segment gets its final name only after the previous one is
 * complete and durable. After a failed sync every operation fails, because the disk state is unknown. A failed write
 * (a full disk) is rolled back.
 * Source: etcd v3.6 server/storage/wal/wal.go, storage.go.
 */
import { join } from 'node:path';
import type { Disk } from '../../base/fs/disk.ts';
import { stageDirectory } from '../../base/fs/staging.ts';
import { ToolError } from '../../errors.ts';
import type { Metadata } from '../../format/proto/memberpb.ts';
import type { HardState } from '../../format/proto/raftpb.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { formatSegmentName } from '../../format/wal/name.ts';
import { type RaftSnapshot, saveSnapFile, snapPath } from '../../datadir/snap-file.ts';
import { TRAITS, type Version } from '../../store/versions.ts';
import type { ServerLog } from '../log.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { type EntryInput, FrameBuffer, type FrameMark } from './frames.ts';
import { purgeLog, type Purged } from './purge.ts';
import { SegmentFile } from './segment-file.ts';

/**
 * Fraction of the current segment that must be used before the next segment is filled with zeros. The delay saves that
 * work on short-lived servers.
 */
const FILL_SHARE = 1 / 4;

/** Consecutive entries and the hard state that commits them. */
export interface OwnBatch {
  entries: EntryInput[];
  state?: HardState;
}

export interface RaftLogOptions {
  disk: Disk;
  walDir: string;
  snapDir: string;
  /** etcd version whose encoding is written. */
  version: Version;
  log?: ServerLog | undefined;
  /** Size at which a new segment starts. */
  segmentBytes?: number | undefined;
  /** Numbers of raft snapshots and WAL segments that `purge` keeps. Zero keeps all files. */
  snapshotsMax?: number | undefined;
  walsMax?: number | undefined;
  stats?: LogStats | undefined;
}

/** WAL counters for metrics. */
export interface LogStats {
  walWriteBytes: number;
  /** Durations in seconds. */
  readonly walWrite: { observe(seconds: number): void };
  readonly snapFsync: { observe(seconds: number): void };
}

/** Position at which appending to an existing WAL resumes. */
export interface LogTail {
  metadata: Metadata;
  state: HardState | undefined;
  lastIndex: number;
  /** Path of the last segment. */
  path: string;
  sequence: number;
  offset: number;
  crc: number;
}

const NO_STATE: HardState = { term: 0, vote: 0n, commit: 0 };

export class RaftLog {
  readonly #options: RaftLogOptions;
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #metadata: Metadata;
  readonly #frames: FrameBuffer;
  /** Buffer state after the last successful write. */
  #written: FrameMark;
  #file: SegmentFile;
  #sequence: number;
  #next: SegmentFile | undefined;
  #nextCount = 0;
  #isFilling = false;
  #state: HardState;
  #lastIndex: number;
  /** Index of the last snapshot. Entries up to this index are no longer needed. */
  #released = 0;
  #isDirty = false;
  #syncing: Promise<void> | undefined;
  #queued: Promise<void> | undefined;
  #cutting: Promise<void> | undefined;
  #failure: ToolError | undefined;
  #closing: Promise<void> | undefined;

  private constructor(options: RaftLogOptions, tail: LogTail, file: SegmentFile) {
    this.#options = options;
    this.#disk = options.disk;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_SIZE;
    this.#metadata = tail.metadata;
    this.#state = tail.state ?? NO_STATE;
    this.#lastIndex = tail.lastIndex;
    this.#sequence = tail.sequence;
    this.#file = file;
    this.#frames = new FrameBuffer({ zeros: TRAITS[options.version].zeros, crc: tail.crc });
    this.#written = this.#frames.mark();
    file.use();
    this.#prepare();
  }

  /**
   * Creates a WAL that starts with `batches`. It is built in a temporary directory and renamed atomically. Throws
   * `io.` errors, including when the WAL directory is not empty.
   */
  static create(options: RaftLogOptions & { metadata: Metadata; batches?: readonly OwnBatch[] }): RaftLog {
    const { disk, walDir, metadata, batches = [], segmentBytes = SEGMENT_SIZE } = options;
    const temporary = `${walDir}.tmp`;
    removeTree(disk, temporary);
    const staged = stageDirectory(disk, walDir, { temporary });
    const name = formatSegmentName({ sequence: 0, index: 0 });
    const frames = new FrameBuffer({ zeros: TRAITS[options.version].zeros, crc: 0 });
    frames.crcRecord().metadata(metadata).snapshot({ index: 0, term: 0 });
    let state: HardState | undefined;
    for (const batch of batches) {
      for (const entry of batch.entries) frames.entry(entry);
      if (batch.state) frames.state(batch.state);
      state = batch.state ?? state;
    }
    const lastIndex = batches.flatMap(({ entries }) => entries).at(-1)?.index ?? 0;
    const file = SegmentFile.create(disk, join(temporary, name), segmentBytes);
    try {
      file.append(frames.view(), () => {});
      disk.sync(file.fd);
      staged.commit();
    } catch (error) {
      disk.close(file.fd);
      throw error;
    }
    file.path = join(walDir, name);
    const place = { path: file.path, sequence: 0, offset: file.offset, crc: frames.crc };
    return new RaftLog(options, { metadata, state, lastIndex, ...place }, file);
  }

  /** Opens an existing WAL for appending. Only zeros may follow its last record. */
  static open(options: RaftLogOptions & { tail: LogTail }): RaftLog {
    const { disk, tail, segmentBytes = SEGMENT_SIZE } = options;
    const { path, offset } = tail;
    return new RaftLog(options, tail, SegmentFile.open(disk, path, { offset, sizeBytes: segmentBytes }));
  }

  /** Index of the last entry. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Whether the WAL has failed or is closed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** The most recently appended hard state. */
  get state(): Readonly<HardState> {
    return this.#state;
  }

  /**
   * Appends entries, followed by the state if it changed. They become durable at the next `sync`. An entry with an
   * existing index replaces that entry and all later ones. If it throws, nothing was appended. The call can be
   * retried after `io.no-space`.
   */
  append(entries: readonly EntryInput[], state?: HardState): void {
    this.#check();
    let last = this.#lastIndex;
    this.#frames.reset(this.#written);
    for (const entry of entries) {
      if (entry.index > last + 1) throw new TypeError(`entry ${entry.index} does not follow ${last}`);
      last = entry.index;
      this.#frames.entry(entry);
    }
    const isChanged = state !== undefined && !isSame(state, this.#state);
    if (isChanged) this.#frames.state(state);
    this.#write();
    this.#lastIndex = last;
    if (isChanged) this.#state = { ...state };
    this.#cutIfFull();
  }

  /** Makes all earlier appends durable. Calls made while a sync is running all wait for one further sync. */
  sync(): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    if (this.#queued) return this.#queued;
    if (!this.#syncing) return this.#beginSync();
    this.#queued = this.#syncing.then(() => this.#beginSync());
    // Avoid an unhandled rejection when no caller awaits the promise. Callers that do await it still see the error.
    this.#queued.catch(() => {});
    return this.#queued;
  }

  /**
   * Syncs on the calling thread, which is faster than `sync` if the disk takes less time than a thread switch. Returns
   * false, without syncing, if another sync or a switch to a new segment is in progress.
   */
  syncHere(): boolean {
    this.#check();
    if (this.#syncing || this.#queued || this.#cutting) return false;
    if (!this.#isDirty) return true;
    this.#isDirty = false;
    try {
      this.#file.syncHere();
      return true;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /**
   * Writes the snapshot file and then its WAL record, both durably. The backend must already have committed all
   * entries that the snapshot covers.
   */
  async saveSnapshot(snapshot: RaftSnapshot): Promise<void> {
    this.#check();
    const { disk, snapDir, version } = this.#options;
    const began = performance.now();
    await saveSnapFile(disk, snapPath(snapDir, snapshot), { snapshot, zeros: TRAITS[version].zeros });
    this.#options.stats?.snapFsync.observe((performance.now() - began) / 1000);
    this.#check();
    const { index, term, confState } = snapshot;
    // Raise the commit index to the snapshot's index, because a server ignores uncommitted snapshots at startup.
    const state = { ...this.#state, commit: Math.max(this.#state.commit, index) };
    if (!isSame(state, this.#state)) this.#frames.state(state);
    this.#frames.snapshot({ index, term, ...(TRAITS[version].storesTerm ? { confState } : {}) });
    this.#write();
    this.#state = state;
    await this.sync();
  }

  /** Records that a saved snapshot covers all entries up to `index`. */
  release(index: number): void {
    this.#released = Math.max(this.#released, index);
  }

  /** Removes old snapshots and segments that are no longer needed. etcd does this every 30 s. */
  purge(): Purged {
    const { disk, walDir, snapDir, log, snapshotsMax = 5, walsMax = 5 } = this.#options;
    return purgeLog({ disk, walDir, snapDir, log, snapshotsMax, walsMax, released: this.#released });
  }

  /** Syncs and closes the files, and removes the preallocated segment. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const hadFailed = this.#failure !== undefined;
    try {
      await this.sync();
    } catch (error) {
      // Do not throw if the WAL had already failed, because that failure has been reported.
      if (!hadFailed) throw error;
    } finally {
      this.#failure ??= new ToolError('server.stopped', 'the WAL is closed');
      await this.#cutting?.catch(() => {});
      await this.#file.close();
      await this.#next?.discard();
    }
  }

  #check(): void {
    if (this.#failure) throw this.#failure;
  }

  #fail(error: unknown): ToolError {
    const reason = error instanceof Error ? error.message : String(error);
    this.#failure ??= new ToolError('server.log', `the WAL failed and accepts no more writes: ${reason}`, {
      where: { file: this.#file.path },
      cause: error,
      hint: 'check the disk, then restart the server; acknowledged writes are in the WAL',
    });
    return this.#failure;
  }

  /** Writes the buffer. On failure, rolls back both the buffer and the file. */
  #write(): void {
    const frames = this.#frames;
    if (frames.size === 0) return;
    const { stats } = this.#options;
    const began = stats ? performance.now() : 0;
    try {
      this.#file.append(frames.view(), (error) => this.#fail(error));
    } catch (error) {
      frames.reset(this.#written);
      throw error;
    }
    if (stats) {
      stats.walWriteBytes += frames.size;
      stats.walWrite.observe((performance.now() - began) / 1000);
    }
    frames.clear();
    this.#written = frames.mark();
    this.#isDirty = true;
  }

  #beginSync(): Promise<void> {
    this.#queued = undefined;
    const run = this.#syncNow().finally(() => {
      if (this.#syncing === run) this.#syncing = undefined;
    });
    this.#syncing = run;
    return run;
  }

  async #syncNow(): Promise<void> {
    try {
      while (this.#cutting) await this.#cutting;
      if (!this.#isDirty) return;
      this.#isDirty = false;
      await this.#file.sync();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Preallocates the next segment if the disk has space. */
  #prepare(): void {
    if (this.#failure || this.#next) return;
    const { disk, walDir, log } = this.#options;
    try {
      this.#next = SegmentFile.createNext(disk, walDir, this.#nextCount++, this.#segmentBytes);
    } catch (error) {
      log?.warn({ error }, 'failed to preallocate the next WAL segment');
    }
    this.#isFilling = false;
  }

  #cutIfFull(): void {
    const { offset } = this.#file;
    if (!this.#isFilling && offset > this.#segmentBytes * FILL_SHARE) {
      this.#isFilling = true;
      this.#next?.fill();
    }
    if (offset < this.#segmentBytes || this.#cutting) return;
    this.#prepare();
    const next = this.#next;
    // If there is no space for another segment, the current one keeps growing.
    if (!next) return;
    const frames = this.#frames;
    frames.crcRecord().metadata(this.#metadata);
    if (!isSame(this.#state, NO_STATE)) frames.state(this.#state);
    this.#next = undefined;
    try {
      next.append(frames.view(), () => {});
    } catch {
      frames.reset(this.#written);
      void next.discard().catch(() => {});
      return;
    }
    frames.clear();
    this.#written = frames.mark();
    const old = this.#file;
    this.#file = next;
    next.use();
    this.#sequence++;
    const name = formatSegmentName({ sequence: this.#sequence, index: this.#lastIndex + 1 });
    this.#cutting = this.#finish(old, next, join(this.#options.walDir, name));
    // Ignore the error here, because the next sync reports it.
    this.#cutting.catch(() => {});
  }

  /** Syncs and closes segment `old` before renaming `next`, so that readers see `next` only after `old` is durable. */
  async #finish(old: SegmentFile, next: SegmentFile, path: string): Promise<void> {
    try {
      await old.finish();
      await next.sync();
      this.#disk.rename(next.path, path);
      next.path = path;
      this.#disk.syncDirectory(this.#options.walDir);
    } catch (error) {
      throw this.#fail(error);
    } finally {
      this.#cutting = undefined;
    }
    this.#prepare();
  }
}

function isSame(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}
