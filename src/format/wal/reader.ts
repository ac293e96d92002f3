/**
 * Reads a WAL as a stream of events, verifying the running CRC across all segments. Only the metadata, the last
 * HardState and the snapshot records are kept, so memory use does not grow with the entries. `segment.ts` describes how
 * a segment can end. Source: etcd v3.6 server/storage/wal/wal.go.
 */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { closing } from '../../base/closing.ts';
import { plural } from '../../base/text/humanize.ts';
import { ioError } from '../../base/fs/io-error.ts';
import { openFile, type Source } from '../../base/fs/source.ts';
import { CorruptError, type ErrorCode, type FindingSink, type Where } from '../../errors.ts';
import type { Message } from '../proto/field.ts';
import { type Metadata, metadata as metadataMessage } from '../proto/memberpb.ts';
import { entry as entryMessage, type HardState, hardState } from '../proto/raftpb.ts';
import { type WalSnapshot, walSnapshot as snapshotMessage } from '../proto/walpb.ts';
import { quickEntry } from './entry.ts';
import { FRAME_WORD_SIZE, RECORD_TYPE } from './layout.ts';
import { gapError, parseSegmentName, type SegmentName, sequenceGap } from './name.ts';
import { endByContent, endsAtCut, findFrame } from './resync.ts';
import { isBrokenEnd, SegmentTally } from './segment-tally.ts';
import { endAt, type SegmentEnd, SegmentReader, type WalRecord } from './segment.ts';

/** A segment that can be opened. */
export interface Segment extends SegmentName {
  /** Name used in messages; the path if the segment is a file. */
  path: string;
  open(): Source;
}

/** Location of a record. */
export interface Position {
  file: string;
  /** File offset of the record's frame. */
  offset: number;
}

/** An event in WAL order. `data` is a view, valid until the next event. */
export type WalEvent =
  | { kind: 'metadata'; metadata: Metadata; at: Position }
  | {
      kind: 'entry';
      term: number;
      index: number;
      type: number;
      data: Uint8Array;
      /** Whether the CRC could be verified. It is false for the first record after damage. */
      isVerified: boolean;
      at: Position;
    }
  /** A new leader's entries replace the already delivered entries from `index` onwards. */
  | { kind: 'truncate'; index: number; at: Position }
  | { kind: 'state'; state: HardState; at: Position }
  | { kind: 'snapshot'; snapshot: WalSnapshot; at: Position }
  /**
   * A raw record, which may be damaged. Delivered only with `hasRecords`, before the event decoded from the record.
   * `isCutOff` is true if a server would drop the record when it truncates a torn tail.
   */
  | { kind: 'record'; record: WalRecord; isCutOff: boolean; at: Position };

/** The end of the WAL, where a writer would append. */
export interface WalEnd extends SegmentEnd {
  file: string;
  crc: number;
  /** Number of intact records after a torn one. Truncating the tail loses them. */
  intactAfter: number;
}

/** Byte accounting of one segment. */
export interface SegmentSummary {
  path: string;
  sizeBytes: number;
  /** Total size in bytes of the frames that were read. The rest of the file is preallocated space or skipped damage. */
  readBytes: number;
  recordCount: number;
  end: SegmentEnd;
  /** The CRC that the segment continues, and the one that the next must continue. Each is 0 if it is unknown. */
  crcs: { start: number; end: number };
}

/** A frame that a search has found. It may lie inside a value, because any client can store bytes like a record. */
export interface FoundFrame extends Position {
  /**
   * Whether the frames from here are proven to lie outside of a value, because their CRCs cover all bytes up to the end of the
   * data. The header of a request follows its value, and the client does not know it.
   */
  isConfirmed: boolean;
  /** Number of unreadable bytes before the frame. */
  skippedBytes: number;
}

interface LogOptions {
  /**
   * Snapshot to start from. Only later entries are delivered, and the WAL must contain a record of this snapshot. By
   * default all entries are delivered.
   */
  start?: { index: number; term?: number };
  hasRecords?: boolean;
  /** Treats a tear as ordinary damage if intact records follow, and delivers them. Requires `findings`. */
  readsPastTear?: boolean;
  /** Read buffer to reuse from a finished reader. Reuse saves memory, because records can be as large as 100 MB. */
  window?: Uint8Array | undefined;
  /** Receives findings and makes reading lenient. Without it, damage is thrown as `CorruptError`. */
  findings?: FindingSink;
}

/** Returns the sorted segments of a WAL directory, and all other names in it. Throws `io.` errors. */
export function listSegments(directory: string): { segments: Segment[]; others: string[] } {
  let names: string[];
  try {
    names = readdirSync(directory).sort();
  } catch (error) {
    throw ioError(error, { operation: 'open', path: directory });
  }
  const segments: Segment[] = [];
  const others: string[] = [];
  for (const name of names) {
    const parsed = parseSegmentName(name);
    const path = join(directory, name);
    if (parsed) segments.push({ ...parsed, path, open: () => openFile(path) });
    else others.push(name);
  }
  return { segments, others };
}

/** Reads a sequence of segments once. The fields are complete after `events()` has been iterated to the end. */
export class WalReader {
  readonly #segments: readonly Segment[];
  readonly #options: LogOptions;
  #path = '';
  /** CRC that the next segment must start with; 0 if unknown. */
  #crc = 0;
  #truncate: WalEvent | undefined;
  #isStartSeen = false;
  /** Read buffer that the next reader can reuse when this one has finished. */
  window: Uint8Array | undefined;
  /** Content of the first metadata record. */
  metadata: Metadata | undefined;
  /** The last HardState. */
  state: HardState | undefined;
  /** All snapshot records with their positions, including uncommitted ones. See `validSnapshots`. */
  readonly snapshots: { snapshot: WalSnapshot; at: Position }[] = [];
  readonly summaries: SegmentSummary[] = [];
  /** The frames that a search has found after damage. */
  readonly searches: FoundFrame[] = [];
  /** Index range of the current entries; undefined if there are none. */
  firstIndex: number | undefined;
  lastIndex: number | undefined;
  lastTerm = 0;
  /** Number of entries delivered, including those replaced later. */
  entryCount = 0;
  end: WalEnd | undefined;

  constructor(segments: readonly Segment[], options: LogOptions = {}) {
    this.#segments = segments;
    this.#options = options;
    this.window = options.window;
    if (options.start) this.lastIndex = options.start.index;
  }

  *events(): Generator<WalEvent, void> {
    this.#checkSequence();
    for (const segment of this.#segments) yield* this.#open(segment);
    this.#checkWhole();
  }

  *#open(segment: Segment): Generator<WalEvent, void> {
    this.#path = segment.path;
    using source = closing(segment.open());
    this.#crc = yield* this.#segment(source, this.#crc, segment === this.#segments.at(-1));
  }

  /** Returns the committed snapshot records, from which a server may start. */
  validSnapshots(): WalSnapshot[] {
    const commit = this.state?.commit ?? 0;
    return this.snapshots.map(({ snapshot }) => snapshot).filter(({ index }) => index <= commit);
  }

  /** Reads one segment. Returns the CRC that the next segment must start with, or 0 if unknown. */
  *#segment(source: Source, crc: number, isLast: boolean): Generator<WalEvent, number> {
    const tally = new SegmentTally(source.size);
    let reader = new SegmentReader(source, { crc, window: this.window });
    const { readsPastTear } = this.#options;
    let found: FoundFrame | undefined;
    let isVerified = false;
    // After a search, the length of a damaged frame may be forged, and lead from a value to the real records.
    const readerAt = (start: { offset: number; crc?: number }): SegmentReader =>
      new SegmentReader(source, { ...start, window: reader.window, isStrict: found && readsPastTear });
    for (;;) {
      const before = reader.crc;
      const { offset } = reader;
      const record = reader.next();
      const isBroken = record ? record.fault !== undefined : isBrokenEnd(reader.end!);
      // A damaged length can reach into the preallocated zeros, and then looks like a torn write.
      const tear = isBroken && isLast ? tearAt(record, reader.end) : undefined;
      const trueEnd = tear || (isBroken && readsPastTear) ? endByContent(source, offset, before) : undefined;
      if (trueEnd && (readsPastTear || trueEnd.offset < source.size)) {
        if (readsPastTear)
          this.#damage('wal.record.length', 'the length of a record is damaged', {
            file: this.#path,
            offset,
          });
        else {
          this.#breakOff(tally, tear!, before, isLast);
          tally.intactAfter++;
        }
        tally.skippedBytes += trueEnd.offset - offset;
        reader = readerAt(trueEnd);
        continue;
      }
      if (!record) {
        if (!isBroken) {
          if (found) found.isConfirmed = isVerified;
          break;
        }
        this.#breakOff(tally, reader.end!, before, isLast);
        const isSearched = tally.isCut || this.#options.findings !== undefined;
        const at = isSearched ? findFrame(source, reader.offset + FRAME_WORD_SIZE) : undefined;
        if (at === undefined) {
          if (found) found.isConfirmed = isLast && endsAtCut(source, reader.offset);
          break;
        }
        found = { file: this.#path, offset: at, isConfirmed: false, skippedBytes: at - reader.offset };
        this.searches.push(found);
        tally.skippedBytes += at - reader.offset;
        reader = readerAt({ offset: at });
        continue;
      }
      tally.recordCount++;
      if (record.offset === 0 && record.type === RECORD_TYPE.crc) tally.startCrc = record.crc;
      isVerified = record.isVerified;
      if (tally.isCut && !record.fault && readsPastTear) this.#resume(tally);
      if (this.#options.hasRecords) {
        const at = { file: this.#path, offset: record.offset };
        yield { kind: 'record', record, isCutOff: tally.isCut, at };
      }
      if (tally.isCut) {
        if (!record.fault) tally.intactAfter++;
      } else if (record.fault?.hasZeroSector && isLast) {
        this.#breakOff(tally, endAt(record), before, isLast);
      } else {
        const event = this.#record(record);
        if (this.#truncate) yield this.#truncate;
        this.#truncate = undefined;
        if (event) yield event;
      }
    }
    this.window = reader.window;
    return this.#finishSegment(tally, reader, isLast);
  }

  /**
   * Handles the point at which a server would stop reading. A torn write at the end of the last segment is normal;
   * every other case is reported as damage.
   */
  #breakOff(tally: SegmentTally, end: SegmentEnd, crc: number, isLast: boolean): void {
    if (!tally.isCut && (end.verdict === 'corrupt' || !isLast)) {
      const where = { file: this.#path, offset: end.offset };
      this.#damage(end.code ?? 'wal.torn', end.message ?? 'the segment ends early', where);
    } else tally.isCut = true;
    tally.broken ??= { end, crc };
  }

  #resume(tally: SegmentTally): void {
    const { offset, message } = tally.broken!.end;
    this.#damage('wal.torn', `${message}; later records are intact`, { file: this.#path, offset });
    tally.isCut = false;
    tally.broken = undefined;
  }

  #finishSegment(tally: SegmentTally, reader: SegmentReader, isLast: boolean): number {
    const { sizeBytes, recordCount, skippedBytes, intactAfter, broken } = tally;
    const end = broken?.end ?? reader.end!;
    const readBytes = reader.offset - skippedBytes;
    const crcs = { start: tally.startCrc, end: isBrokenEnd(reader.end!) ? 0 : reader.crc };
    this.summaries.push({ path: this.#path, sizeBytes, readBytes, recordCount, end, crcs });
    if (isLast) this.end = { ...end, file: this.#path, crc: broken?.crc ?? reader.crc, intactAfter };
    if (tally.isCut) this.#reportTorn(end, intactAfter);
    return crcs.end;
  }

  /** Reports a torn last write, which is normal after a crash. Data is lost only if intact records follow. */
  #reportTorn({ offset, message }: SegmentEnd, intactAfter: number): void {
    const rest = intactAfter > 0 ? `, with the ${plural(intactAfter, 'intact record')} after it` : '';
    this.#options.findings?.({
      code: 'wal.torn',
      severity: intactAfter > 0 ? 'lossy' : 'note',
      where: { file: this.#path, offset },
      message: `the last write is incomplete: ${message}; a server cuts it off when it starts${rest}`,
    });
  }

  #record(record: WalRecord): WalEvent | undefined {
    const at = { file: this.#path, offset: record.offset };
    if (record.fault) {
      this.#damage(record.fault.code, record.fault.message, at);
      return undefined;
    }
    if (!record.isPaddingClean) {
      const message = 'the padding of a record is not zero';
      this.#options.findings?.({ code: 'wal.record.padding', severity: 'note', where: at, message });
    }
    switch (record.type) {
      case RECORD_TYPE.crc:
        return undefined;
      case RECORD_TYPE.entry:
        return this.#entry(record, at);
      case RECORD_TYPE.state:
        return this.#state(record, at);
      case RECORD_TYPE.metadata:
        return this.#metadata(record, at);
      case RECORD_TYPE.snapshot:
        return this.#snapshot(record, at);
      default:
        this.#damage('wal.record.type', `records of type ${record.type} do not exist`, at);
        return undefined;
    }
  }

  /** Decodes a record's data. Reports damage and returns undefined if it is malformed. */
  #decode<V>(message: Message<V>, record: WalRecord, at: Position): V | undefined {
    try {
      return message.decode(record.data, { file: this.#path, offset: record.dataOffset });
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#damage('wal.record.malformed', error.message, at, error);
      return undefined;
    }
  }

  #entry(record: WalRecord, at: Position): WalEvent | undefined {
    const entry = quickEntry(record.data) ?? this.#decode(entryMessage, record, at);
    if (!entry) return undefined;
    const { term, index, type, data = NOTHING } = entry;
    const start = this.#options.start?.index;
    if (start !== undefined && index <= start) return undefined;
    const last = this.lastIndex;
    if (last !== undefined && index > last + 1) {
      // A gap is valid after a raft snapshot: a follower that receives one never gets the entries that it covers.
      if (this.snapshots.some(({ snapshot }) => snapshot.index === index - 1)) this.firstIndex = index;
      else this.#damage('wal.entry.gap', `entry ${last} is followed by ${index}`, at);
    } else if (last !== undefined && index <= last) this.#truncate = { kind: 'truncate', index, at };
    if (term < this.lastTerm && this.#options.findings) {
      this.#damage('wal.entry.term', `entry ${index} has term ${term} after ${this.lastTerm}`, at);
    }
    if (this.firstIndex === undefined || index < this.firstIndex) this.firstIndex = index;
    this.lastIndex = index;
    this.lastTerm = term;
    this.entryCount++;
    return { kind: 'entry', term, index, type, data, isVerified: record.isVerified, at };
  }

  #state(record: WalRecord, at: Position): WalEvent | undefined {
    const state = this.#decode(hardState, record, at);
    if (!state) return undefined;
    this.state = state;
    return { kind: 'state', state, at };
  }

  #metadata(record: WalRecord, at: Position): WalEvent | undefined {
    const metadata = this.#decode(metadataMessage, record, at);
    if (!metadata) return undefined;
    this.metadata ??= metadata;
    if (metadata.nodeId !== this.metadata.nodeId || metadata.clusterId !== this.metadata.clusterId) {
      this.#damage(
        'wal.metadata',
        `the owner of the WAL changes from ${owner(this.metadata)} to ${owner(metadata)}`,
        at,
      );
    }
    return { kind: 'metadata', metadata, at };
  }

  #snapshot(record: WalRecord, at: Position): WalEvent | undefined {
    const snapshot = this.#decode(snapshotMessage, record, at);
    if (!snapshot) return undefined;
    this.snapshots.push({ snapshot, at });
    const start = this.#options.start;
    if (start && snapshot.index === start.index) {
      this.#isStartSeen = true;
      if (start.term !== undefined && snapshot.term !== start.term) {
        const message = `the snapshot at index ${start.index} has term ${snapshot.term}, expected ${start.term}`;
        this.#damage('wal.snapshot.mismatch', message, at);
      }
    }
    return { kind: 'snapshot', snapshot, at };
  }

  #checkSequence(): void {
    const gap = sequenceGap(this.#segments);
    if (!gap) return;
    const { path, sequence } = this.#segments[0]!;
    const error = gapError(gap, dirname(path), sequence);
    if (!this.#options.findings) throw error;
    this.#damage(error.code, error.message, error.where ?? {});
  }

  #checkWhole(): void {
    const where = { file: this.#path };
    const start = this.#options.start;
    if (this.#segments.length === 0) this.#damage('wal.sequence', 'there are no segments', {});
    else if (!this.metadata) this.#damage('wal.metadata', 'the WAL has no metadata record', where);
    if (start && !this.#isStartSeen) {
      const message = `the WAL has no record of a snapshot at index ${start.index}`;
      this.#damage('wal.snapshot.missing', message, where);
    }
  }

  #damage(code: ErrorCode, message: string, where: Where, cause?: unknown): void {
    if (!this.#options.findings) throw new CorruptError(code, message, { where, cause });
    this.#options.findings({ code, severity: 'fatal', where, message });
  }
}

/**
 * Returns the highest index of `snapshots`, or 0 if there are none. The list can be too long to pass to `Math.max` as
 * arguments.
 */
export function highestIndex(snapshots: readonly WalSnapshot[]): number {
  return snapshots.reduce((highest, { index }) => Math.max(highest, index), 0);
}

/** Returns the tear that a server sees in a broken frame whose length was written. */
function tearAt(record: WalRecord | undefined, end: SegmentEnd | undefined): SegmentEnd | undefined {
  if (record) return record.fault!.hasZeroSector ? endAt(record) : undefined;
  return end!.isTruncated ? end : undefined;
}

const NOTHING = new Uint8Array();

function owner({ nodeId, clusterId }: Metadata): string {
  return `member ${nodeId.toString(16)} of cluster ${clusterId.toString(16)}`;
}
