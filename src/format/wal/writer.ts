/**
 * Creates a segment, or appends records after the last intact record of an existing one. Frames, running CRC and
 * padding match etcd's (etcd v3.6 server/storage/wal/encoder.go).
 */
import type { Disk } from '../../base/fs/disk.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import { Writer } from '../../base/bytes/writer.ts';
import type { MessageInit, Zeros } from '../proto/field.ts';
import { type Metadata, metadata as metadataMessage } from '../proto/memberpb.ts';
import { type Entry, entry as entryMessage, type HardState, hardState } from '../proto/raftpb.ts';
import { record as recordMessage, type WalSnapshot, walSnapshot as snapshotMessage } from '../proto/walpb.ts';
import { encodeFrame, paddingOf, RECORD_TYPE, SEGMENT_SIZE } from './layout.ts';

/** Size of the write buffer in bytes. */
const FLUSH_SIZE = 1 << 20;

/** Writes one frame and returns the new running CRC. A `crc` record sets the CRC instead of continuing it. */
export function encodeRecord(
  writer: Writer,
  { type, data, crc }: { type: number; data?: Uint8Array | undefined; crc: number },
): number {
  const next = type === RECORD_TYPE.crc || data === undefined ? crc : crc32c(data, crc);
  const record = recordMessage.encode({ type, crc: next, data }, { zeros: 'write' });
  const { low, high } = encodeFrame(record.length);
  writer.u32(low).u32(high).bytes(record).zeros(paddingOf(record.length));
  return next;
}

interface NewSegment {
  mode?: number;
  /** Final CRC of the previous segment; 0 for the first segment. */
  crc?: number;
  /** Initial size of the zero-filled file. 0 disables preallocation. */
  preallocateBytes?: number;
  /** Whether fields with a zero value are encoded. Use `write` for etcd 3.4–3.6 and `omit` for etcd 3.7. */
  zeros: Zeros;
}

/** The append position in an existing segment, taken from a `WalEnd`. */
interface ExistingSegment {
  offset: number;
  crc: number;
  verdict: 'end' | 'preallocated' | 'torn' | 'corrupt';
  zeros: Zeros;
}

export class SegmentWriter {
  readonly #disk: Disk;
  readonly #fd: number;
  readonly #zeros: Zeros;
  readonly #pending = new Writer(4096);
  /** File offset of the first pending byte. */
  #flushedTo: number;
  /** Running CRC of all data written. */
  crc: number;

  private constructor(disk: Disk, fd: number, start: { offset: number; crc: number; zeros: Zeros }) {
    this.#disk = disk;
    this.#fd = fd;
    this.#zeros = start.zeros;
    this.#flushedTo = start.offset;
    this.crc = start.crc;
  }

  /** Creates a segment and writes its initial CRC record. */
  static create(disk: Disk, path: string, options: NewSegment): SegmentWriter {
    const { mode = 0o600, crc = 0, preallocateBytes = SEGMENT_SIZE, zeros } = options;
    const fd = disk.create(path, mode);
    try {
      if (preallocateBytes > 0) disk.truncate(fd, preallocateBytes);
    } catch (error) {
      disk.close(fd);
      throw error;
    }
    const writer = new SegmentWriter(disk, fd, { offset: 0, crc, zeros });
    writer.#record(RECORD_TYPE.crc);
    return writer;
  }

  /** Opens a segment for appending. Truncates a torn tail first. */
  static append(disk: Disk, path: string, options: ExistingSegment): SegmentWriter {
    if (options.verdict === 'corrupt') throw new TypeError('nothing can be appended to a corrupt segment');
    const fd = disk.openForUpdate(path);
    try {
      if (options.verdict === 'torn') disk.truncate(fd, options.offset);
    } catch (error) {
      disk.close(fd);
      throw error;
    }
    return new SegmentWriter(disk, fd, options);
  }

  /** File offset after the last record. */
  get offset(): number {
    return this.#flushedTo + this.#pending.size;
  }

  metadata(value: MessageInit<Metadata>): this {
    return this.#record(RECORD_TYPE.metadata, metadataMessage.encode(value, { zeros: this.#zeros }));
  }

  entry(value: MessageInit<Entry>): this {
    return this.#record(RECORD_TYPE.entry, entryMessage.encode(value, { zeros: this.#zeros }));
  }

  state(value: MessageInit<HardState>): this {
    return this.#record(RECORD_TYPE.state, hardState.encode(value, { zeros: this.#zeros }));
  }

  snapshot(value: MessageInit<WalSnapshot>): this {
    return this.#record(RECORD_TYPE.snapshot, snapshotMessage.encode(value, { zeros: this.#zeros }));
  }

  #record(type: number, data?: Uint8Array): this {
    this.crc = encodeRecord(this.#pending, { type, data, crc: this.crc });
    if (this.#pending.size >= FLUSH_SIZE) this.#flush();
    return this;
  }

  #flush(): void {
    if (this.#pending.size === 0) return;
    this.#disk.write(this.#fd, this.#pending.view(), this.#flushedTo);
    this.#flushedTo += this.#pending.size;
    this.#pending.clear();
  }

  /** Flushes, syncs and closes the file. */
  close(): void {
    try {
      this.#flush();
      this.#disk.sync(this.#fd);
    } finally {
      this.#disk.close(this.#fd);
    }
  }

  /** Closes the file and discards pending records. Used to clean up after an error. */
  abandon(): void {
    this.#disk.close(this.#fd);
  }
}
