/** `wal explain`: annotates the record at a given offset of a segment, field by field, and checks its CRC. */
import { openFile, readAt, type Source } from '../../../bytes/disk/source.ts';
import { UsageError } from '../../../errors.ts';
import { annotateMessage, type Note } from '../../../format/proto/annotate.ts';
import type { Message } from '../../../format/proto/field.ts';
import { metadata } from '../../../format/proto/memberpb.ts';
import { confChange, entry, hardState } from '../../../format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../format/proto/rpcpb.ts';
import { v2Request } from '../../../format/proto/v2pb.ts';
import { record as recordMessage, walSnapshot } from '../../../format/proto/walpb.ts';
import { FRAME_WORD_SIZE, RECORD_TYPE } from '../../../format/wal/layout.ts';
import { WalReader } from '../../../format/wal/reader.ts';
import type { SegmentEnd, WalRecord } from '../../../format/wal/segment.ts';
import { contentOf } from './entry.ts';
import { recordContent } from './record.ts';

/** An annotated record. */
export interface ExplainedRecord {
  kind: 'record';
  record: WalRecord;
  /** Position of the record in its segment, starting at 1. */
  number: number;
  notes: Iterable<Note>;
}

/** Bytes outside any record: zeros after the last record, or skipped damage. */
export interface ExplainedGap {
  kind: 'gap';
  offset: number;
  /** Size of the gap. It extends to the end of the file if no record follows. */
  size: number;
  /** Number of records before the gap. */
  recordCount: number;
  verdict: SegmentEnd['verdict'];
}

/**
 * Returns the record or gap that contains the byte at `offset`. The record's byte arrays are views into a read buffer,
 * so the caller must use `notes` to get its content. Throws `usage` if the offset is beyond the end of the file, and an
 * `io.` error if the file cannot be read.
 */
export function explainOffset(path: string, offset: number): ExplainedRecord | ExplainedGap {
  using source = openFile(path);
  if (offset < source.size) return findRecord(source, offset);
  throw new UsageError('usage', `offset ${offset} is beyond the end of ${path} (${source.size} bytes)`);
}

function findRecord(source: Source, offset: number): ExplainedRecord | ExplainedGap {
  const segment = { sequence: 0, index: 0, path: source.name, open: () => openFile(source.name) };
  const reader = new WalReader([segment], { hasRecords: true, findings: () => {} });
  let recordCount = 0;
  let crcBefore = 0;
  let end = 0;
  for (const event of reader.events()) {
    if (event.kind !== 'record') continue;
    const { record } = event;
    if (record.offset > offset)
      return { kind: 'gap', offset: end, size: record.offset - end, recordCount, verdict: 'corrupt' };
    recordCount++;
    end = record.offset + record.size;
    if (offset < end)
      return {
        kind: 'record',
        record,
        number: recordCount,
        notes: notesOf(frameOf(source, record), record, crcBefore),
      };
    crcBefore = record.crc;
  }
  return { kind: 'gap', offset: end, size: source.size - end, recordCount, verdict: reader.end!.verdict };
}

/**
 * Descriptions of fields whose names are not self-explanatory. `notesOf` adds the descriptions that depend on the
 * content of a record.
 */
const MEANINGS: Readonly<Record<string, string>> = {
  'raftpb.Entry.Term': 'term of the leader that created the entry',
  'raftpb.Entry.Index': 'position in the raft log',
  'raftpb.HardState.term': 'latest term that the member has seen',
  'raftpb.HardState.vote': 'member it voted for in that term',
  'raftpb.HardState.commit': 'entries up to this one are committed',
  'raftpb.ConfChange.context': 'the member, as JSON',
  'walpb.Snapshot.index': 'last entry that the snapshot covers',
  'etcdserverpb.RequestHeader.auth_revision': 'auth revision at the time of the request',
};

const RECORD_NAMES = Object.fromEntries(Object.entries(RECORD_TYPE).map(([name, type]) => [type, name]));

const PAYLOADS: Readonly<Record<number, Message<unknown>>> = {
  [RECORD_TYPE.metadata]: metadata,
  [RECORD_TYPE.entry]: entry,
  [RECORD_TYPE.state]: hardState,
  [RECORD_TYPE.snapshot]: walSnapshot,
};

function* notesOf(frame: Uint8Array, record: WalRecord, crcBefore: number): Generator<Note, void> {
  const length = record.size - FRAME_WORD_SIZE;
  const padding = frame[FRAME_WORD_SIZE - 1]! & 0x7f;
  const note = (start: number, end: number, field: string, value: string, meaning: string): Note => ({
    offset: record.offset + start,
    size: end - start,
    bytes: frame.subarray(start, end),
    field,
    value,
    meaning,
  });
  yield note(0, 7, 'length', String(length - padding), 'bytes of the record');
  yield note(
    7,
    8,
    'mark',
    String(padding),
    padding === 0 ? 'no padding' : 'bytes of padding after the record',
  );
  const content = frame.subarray(FRAME_WORD_SIZE, record.size - padding);
  yield* annotateMessage(recordMessage, content, {
    offset: record.offset + FRAME_WORD_SIZE,
    depth: 0,
    meanings: {
      ...MEANINGS,
      'walpb.Record.type': RECORD_NAMES[record.type] ?? 'no such type',
      'walpb.Record.crc': crcMeaning(record, crcBefore),
    },
    within: (name) => {
      if (name === 'walpb.Record.data') return PAYLOADS[record.type];
      return name === 'raftpb.Entry.Data' ? requestIn(record) : undefined;
    },
  });
  if (padding > 0)
    yield note(record.size - padding, record.size, 'padding', '', 'aligns the next record to 8 bytes');
}

/**
 * Returns the bytes of the record's whole frame. If the record has data, that data is a view into a copy of the frame,
 * so the frame does not need to be read again.
 */
function frameOf(source: Source, { offset, size, data, dataOffset }: WalRecord): Uint8Array {
  if (data.length === 0) return readAt(source, offset, size);
  return new Uint8Array(data.buffer, data.byteOffset - (dataOffset - offset), size);
}

function crcMeaning({ type, crc, fault, isVerified }: WalRecord, crcBefore: number): string {
  const text = `0x${crc.toString(16).padStart(8, '0')}`;
  if (fault) return `${text}: ${fault.message}`;
  if (!isVerified) return `${text}: cannot be verified after damage`;
  if (type === RECORD_TYPE.crc) return `${text}: checksum of all earlier segments`;
  return `${text}: valid, continues 0x${crcBefore.toString(16).padStart(8, '0')}`;
}

function requestIn(record: WalRecord): Message<unknown> | undefined {
  const content = recordContent(record);
  if (content.kind !== 'entry' || !content.entry.data) return undefined;
  const { type, data } = content.entry;
  switch (contentOf({ type, data }).kind) {
    case 'ConfigChange':
      return confChange;
    case 'InternalRaftRequest':
      return internalRaftRequest;
    case 'Request':
      return v2Request;
    default:
      return undefined;
  }
}
