/**
 * Reads the committed entries of a WAL while etcd appends to it. An entry counts once a HardState in that WAL has committed it,
 * so no later leader can replace it. Wherever the entries do not continue the earlier ones, the reader reports a break.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { closing } from '../base/closing.ts';
import { readAt, type Source } from '../base/fs/source.ts';
import { type Metadata, metadata as metadataMessage } from '../format/proto/memberpb.ts';
import { entry as entryMessage, ENTRY_TYPE, type HardState, hardState } from '../format/proto/raftpb.ts';
import { walSnapshot } from '../format/proto/walpb.ts';
import { FRAME_WORD_SIZE, RECORD_TYPE } from '../format/wal/layout.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
import { SegmentReader, type WalRecord } from '../format/wal/segment.ts';
import type { WalEntry } from './effective-wal.ts';
import { RESTORE_TERM } from './start.ts';
import { requireSegments } from './wal-reading.ts';

/** The start of a frame has its length, and the CRC of the whole WAL up to its end. */
const FRAME_HEAD_SIZE = 24;

/** An entry, or the snapshot record with which a member begins. It owns its bytes. */
export interface TailRecord {
  type: number;
  data: Uint8Array;
  entry?: WalEntry;
}

export interface TailPart {
  records: TailRecord[];
  /** The owner of the WAL and its last HardState, as of those records. */
  metadata: Metadata | undefined;
  state: HardState | undefined;
  /** The reason why the next part does not continue this one. */
  breakReason?: string | undefined;
  /** Whether the WAL was read to its end. */
  isAtEnd: boolean;
}

interface Cursor {
  segment: Segment;
  offset: number;
  crc: number;
  /** The last frame that was read. */
  last?: { offset: number; head: Uint8Array };
}

type EntryRecord = Required<TailRecord>;

export class WalTail {
  readonly #walDir: string;
  #cursor: Cursor | undefined;
  #metadata: Metadata | undefined;
  #state: HardState | undefined;
  #uncommitted: EntryRecord[] = [];
  /** The last entries that were overwritten, if `--force-new-cluster` may have done that. */
  #conflict: { term: number; lastIndex: number; isForced: boolean } | undefined;
  /** The entries up to here are left out, because the database can hold the effect of others. */
  #forcedIndex = 0;
  /** The last committed entry. Undefined after a break. */
  commit: number | undefined;

  constructor(walDir: string) {
    this.#walDir = walDir;
  }

  get uncommitted(): WalEntry[] {
    return this.#uncommitted.map(({ entry }) => entry);
  }

  /** Returns the records since the last call, until they have `sizeMax` bytes. Throws `io.` errors and `wal.sequence`. */
  read(sizeMax: number): TailPart {
    const records: TailRecord[] = [];
    const finish = (isAtEnd: boolean, breakReason?: string): TailPart => {
      const part = { records, metadata: this.#metadata, state: this.#state, breakReason, isAtEnd };
      if (breakReason !== undefined) this.commit = undefined;
      return part;
    };
    // A segment that has a successor is complete, so the list must be older than the read.
    const segments = this.#cursor ? listSegments(this.#walDir).segments : requireSegments(this.#walDir);
    // A backup can be behind the WAL, so the reader begins one segment early.
    const cursor = (this.#cursor ??= this.#startAt(segments.at(-2) ?? segments[0]!));
    const at = segments.findIndex(({ path }) => path === cursor.segment.path);
    using source = at < 0 ? undefined : closing(cursor.segment.open());
    if (!source || !holdsLastFrame(source, cursor)) {
      this.#cursor = undefined;
      return finish(false, `${cursor.segment.path} ${source ? 'has changed' : 'is gone'}`);
    }
    const reader = new SegmentReader(source, cursor);
    let sizeBytes = 0;
    while (hasFrame(source, cursor.offset)) {
      const record = reader.next();
      if (!record || record.fault) break;
      const head = readAt(source, record.offset, Math.min(record.size, FRAME_HEAD_SIZE));
      Object.assign(cursor, {
        offset: reader.offset,
        crc: reader.crc,
        last: { offset: record.offset, head },
      });
      const breakReason = this.#add(record, records);
      sizeBytes += record.size;
      if (breakReason !== undefined || sizeBytes >= sizeMax) return finish(false, breakReason);
    }
    const next = segments[at + 1];
    const isDamaged = hasFrame(source, cursor.offset);
    if (isDamaged && cursor.offset === 0 && cursor.crc !== 0) {
      this.#cursor = undefined;
      return finish(false, `${cursor.segment.path} does not continue the segment before it`);
    }
    // In the last segment, etcd may still be writing that frame.
    if (!next) return finish(true);
    if (!isDamaged && next.sequence === cursor.segment.sequence + 1) {
      this.#cursor = { segment: next, offset: 0, crc: cursor.crc };
      return finish(false);
    }
    const part = finish(false, `the WAL is damaged between ${cursor.segment.path} and ${next.path}`);
    this.#cursor = this.#startAt(next);
    return part;
  }

  #startAt(segment: Segment): Cursor {
    [this.#uncommitted, this.#conflict, this.#forcedIndex] = [[], undefined, 0];
    return { segment, offset: 0, crc: 0 };
  }

  /** Adds what the record commits. Returns the reason of a break. */
  #add({ type, data: view, offset }: WalRecord, records: TailRecord[]): string | undefined {
    const data = Uint8Array.from(view);
    if (type === RECORD_TYPE.metadata) this.#metadata = metadataMessage.decode(data);
    if (type === RECORD_TYPE.state) return this.#addState(hardState.decode(data), records);
    if (type === RECORD_TYPE.snapshot) return this.#addSnapshot({ type, data }, records);
    if (type !== RECORD_TYPE.entry) return undefined;
    const decoded = entryMessage.decode(data);
    const at = { file: this.#cursor!.segment.path, offset };
    return this.#addEntry({ type, data, entry: { ...decoded, data: decoded.data ?? new Uint8Array(), at } });
  }

  #addEntry(record: EntryRecord): string | undefined {
    const { index, term, type } = record.entry;
    const lastIndex = this.#uncommitted.at(-1)?.entry.index ?? this.commit ?? index - 1;
    if (index > lastIndex + 1 || index <= (this.commit ?? 0)) {
      this.#uncommitted = [record];
      return `entry ${lastIndex} is followed by ${index}`;
    }
    if (index <= lastIndex) {
      this.#conflict = { term, lastIndex, isForced: type === ENTRY_TYPE.confChange };
      this.#uncommitted = this.#uncommitted.filter(({ entry }) => entry.index < index);
    }
    this.#uncommitted.push(record);
    return undefined;
  }

  #addState(state: HardState, records: TailRecord[]): string | undefined {
    const conflict = this.#conflict;
    [this.#state, this.#conflict] = [state, undefined];
    // As for `EffectiveWal`, a leader replaces its own entries only with `--force-new-cluster`.
    const isLeader = state.term === conflict?.term && state.vote === this.#metadata?.nodeId;
    const isForced = conflict !== undefined && (conflict.isForced || isLeader);
    if (isForced) this.#forcedIndex = conflict.lastIndex + 1;
    this.#uncommitted = this.#uncommitted.filter(({ entry }) => entry.index > this.#forcedIndex);
    if (isForced) return `--force-new-cluster has replaced the entries up to ${conflict.lastIndex}`;
    const count = this.#uncommitted.findLastIndex(({ entry }) => entry.index <= state.commit) + 1;
    for (const record of this.#uncommitted.splice(0, count)) {
      records.push(record);
      this.commit = record.entry.index;
    }
    return undefined;
  }

  /** A raft snapshot from the leader replaces the uncommitted entries, and the next HardState commits their indexes. */
  #addSnapshot(record: TailRecord, records: TailRecord[]): string | undefined {
    const { index, term } = walSnapshot.decode(record.data);
    const isCommitted = index <= (this.commit ?? 0);
    // These show that a WAL begins with a new cluster, or with a restore.
    if (isCommitted && term <= RESTORE_TERM) records.push(record);
    const isOwn = ({ entry }: EntryRecord): boolean => entry.index === index && entry.term === term;
    if (isCommitted || this.#uncommitted.some(isOwn)) return undefined;
    this.#uncommitted = [];
    return this.commit === undefined
      ? undefined
      : `the member has received a raft snapshot at entry ${index}`;
  }
}

function holdsLastFrame(source: Source, { last, offset }: Cursor): boolean {
  if (!last) return true;
  return (
    offset <= source.size && compareBytes(readAt(source, last.offset, last.head.length), last.head) === 0
  );
}

/** At the end of a segment, `SegmentReader` would read all preallocated zeros. */
function hasFrame(source: Source, offset: number): boolean {
  return offset + FRAME_WORD_SIZE <= source.size && readAt(source, offset, FRAME_WORD_SIZE).some(Boolean);
}
