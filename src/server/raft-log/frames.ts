/**
 * A reusable buffer for the frames that a server appends to the WAL in one batch. Entries and HardStates are encoded by
 * hand, because every write needs them. The output is identical to that of the general protobuf encoder.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import type { MessageInit, Zeros } from '../../format/proto/field.ts';
import { type Metadata, metadata as metadataMessage } from '../../format/proto/memberpb.ts';
import type { HardState } from '../../format/proto/raftpb.ts';
import { type WalSnapshot, walSnapshot as snapshotMessage } from '../../format/proto/walpb.ts';
import { FRAME_WORD_SIZE, paddingOf, RECORD_TYPE } from '../../format/wal/layout.ts';

/** An entry to append. A new leader's first entry has no `data`. */
export interface EntryInput {
  /** See `ENTRY_TYPE`. */
  type: number;
  term: number;
  index: number;
  data?: Uint8Array | undefined;
}

/** A buffer position to roll back to. */
export interface FrameMark {
  size: number;
  crc: number;
}

const TWO_32 = 2 ** 32;
const CAPACITY_START = 1 << 16;
/** Largest buffer size in bytes that is reused for the next batch. A larger buffer is dropped. */
const CAPACITY_KEPT = 8 << 20;
const TAG_1 = 0x08;
const TAG_2 = 0x10;
const TAG_3 = 0x18;
const TAG_DATA_3 = 0x1a;
const TAG_DATA_4 = 0x22;
/** Maximum record header size: length word, type, CRC and data length, with their tags. */
const RECORD_HEAD_MAX = FRAME_WORD_SIZE + 2 + 1 + 5 + 1 + 5;
/** Maximum entry header size: three varints and the data length, with their tags. */
const ENTRY_HEAD_MAX = 3 * 11 + 6;
const MASK_64 = 0xffff_ffff_ffff_ffffn;

export class FrameBuffer {
  readonly #zeros: Zeros;
  #bytes: Uint8Array;
  /** Size in bytes of the complete frames. */
  size = 0;
  /** Running CRC of all data, including earlier batches. */
  crc: number;
  /** The encoded vote is cached, because it rarely changes and bigints are slow to encode. */
  #vote = 0n;
  #voteBytes: Uint8Array = Uint8Array.of(0);

  constructor({ zeros, crc, capacity = CAPACITY_START }: { zeros: Zeros; crc: number; capacity?: number }) {
    this.#zeros = zeros;
    this.crc = crc;
    this.#bytes = new Uint8Array(capacity);
  }

  /** Returns a view of the frames, valid until the next change. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.size);
  }

  mark(): FrameMark {
    return { size: this.size, crc: this.crc };
  }

  /** Rolls back to a mark. */
  reset({ size, crc }: FrameMark): void {
    this.size = size;
    this.crc = crc;
  }

  clear(): void {
    this.size = 0;
    if (this.#bytes.length > CAPACITY_KEPT) this.#bytes = new Uint8Array(CAPACITY_START);
  }

  /** Appends the CRC record that starts a segment. */
  crcRecord(): this {
    this.#reserve(RECORD_HEAD_MAX);
    const at = this.size + FRAME_WORD_SIZE;
    this.#bytes[at] = TAG_1;
    this.#bytes[at + 1] = RECORD_TYPE.crc;
    this.#bytes[at + 2] = TAG_2;
    this.#finish(this.#varint(at + 3, this.crc));
    return this;
  }

  metadata(value: MessageInit<Metadata>): this {
    return this.#encoded(RECORD_TYPE.metadata, metadataMessage.encode(value, { zeros: this.#zeros }));
  }

  snapshot(value: MessageInit<WalSnapshot>): this {
    return this.#encoded(RECORD_TYPE.snapshot, snapshotMessage.encode(value, { zeros: this.#zeros }));
  }

  /** Appends an entry. In the format of etcd 3.7, normal entries have no type field. */
  entry({ type, term, index, data }: EntryInput): this {
    this.#reserve(RECORD_HEAD_MAX + ENTRY_HEAD_MAX + (data?.length ?? 0) + 8);
    const start = this.size + RECORD_HEAD_MAX;
    let at = start;
    if (type !== 0 || this.#zeros === 'write') {
      this.#bytes[at++] = TAG_1;
      at = this.#varint(at, type);
    }
    this.#bytes[at++] = TAG_2;
    at = this.#varint(at, term);
    this.#bytes[at++] = TAG_3;
    at = this.#varint(at, index);
    if (data !== undefined) {
      this.#bytes[at++] = TAG_DATA_4;
      at = this.#varint(at, data.length);
      this.#bytes.set(data, at);
      at += data.length;
    }
    return this.#record(RECORD_TYPE.entry, start, at);
  }

  state({ term, vote, commit }: HardState): this {
    this.#reserve(RECORD_HEAD_MAX + ENTRY_HEAD_MAX);
    if (vote !== this.#vote) {
      this.#vote = vote;
      this.#voteBytes = varintOf(vote);
    }
    const start = this.size + RECORD_HEAD_MAX;
    let at = start;
    this.#bytes[at++] = TAG_1;
    at = this.#varint(at, term);
    this.#bytes[at++] = TAG_2;
    this.#bytes.set(this.#voteBytes, at);
    at += this.#voteBytes.length;
    this.#bytes[at++] = TAG_3;
    at = this.#varint(at, commit);
    return this.#record(RECORD_TYPE.state, start, at);
  }

  #encoded(type: number, data: Uint8Array): this {
    this.#reserve(RECORD_HEAD_MAX + data.length + 8);
    const start = this.size + RECORD_HEAD_MAX;
    this.#bytes.set(data, start);
    return this.#record(type, start, start + data.length);
  }

  /**
   * Completes a record whose data is already at [start, end), behind space reserved for the largest possible header.
   * Writes the actual header and moves the data so that it directly follows the header.
   */
  #record(type: number, start: number, end: number): this {
    this.crc = crc32c(this.#bytes, this.crc, start, end);
    let at = this.size + FRAME_WORD_SIZE;
    this.#bytes[at++] = TAG_1;
    this.#bytes[at++] = type;
    this.#bytes[at++] = TAG_2;
    at = this.#varint(at, this.crc);
    this.#bytes[at++] = TAG_DATA_3;
    at = this.#varint(at, end - start);
    this.#bytes.copyWithin(at, start, end);
    this.#finish(at + end - start);
    return this;
  }

  /** Writes the length word and the padding of the record that ends at `end`. */
  #finish(end: number): void {
    const bytes = this.#bytes;
    const length = end - this.size - FRAME_WORD_SIZE;
    const padding = paddingOf(length);
    let at = this.size;
    bytes[at++] = length;
    bytes[at++] = length >>> 8;
    bytes[at++] = length >>> 16;
    bytes[at++] = length >>> 24;
    bytes[at++] = 0;
    bytes[at++] = 0;
    bytes[at++] = 0;
    bytes[at] = padding === 0 ? 0 : 0x80 | padding;
    for (let i = 0; i < padding; i++) bytes[end + i] = 0;
    this.size = end + padding;
  }

  #varint(start: number, value: number): number {
    const bytes = this.#bytes;
    let at = start;
    let rest = value;
    while (rest >= TWO_32) {
      bytes[at++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 0x80) {
      bytes[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[at++] = rest;
    return at;
  }

  #reserve(count: number): void {
    const needed = this.size + count;
    if (needed <= this.#bytes.length) return;
    const bytes = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    bytes.set(this.view());
    this.#bytes = bytes;
  }
}

function varintOf(value: bigint): Uint8Array {
  if (value === 0n) return Uint8Array.of(0);
  const bytes: number[] = [];
  for (let rest = value & MASK_64; rest > 0n; rest >>= 7n) {
    bytes.push(Number(rest & 0x7fn) | (rest > 0x7fn ? 0x80 : 0));
  }
  return Uint8Array.from(bytes);
}
