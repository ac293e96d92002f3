/** Decodes the payload of a WAL record. A malformed payload has the kind `unknown`. */
import { CorruptError } from '../../errors.ts';
import { type Metadata, metadata } from '../../format/proto/memberpb.ts';
import { type Entry, entry, type HardState, hardState } from '../../format/proto/raftpb.ts';
import { type WalSnapshot, walSnapshot } from '../../format/proto/walpb.ts';
import { RECORD_TYPE } from '../../format/wal/layout.ts';
import type { WalRecord } from '../../format/wal/segment.ts';

export type RecordContent =
  | { kind: 'crc'; crc: number }
  | { kind: 'metadata'; metadata: Metadata }
  | { kind: 'entry'; entry: Entry }
  | { kind: 'state'; state: HardState }
  | { kind: 'snapshot'; snapshot: WalSnapshot }
  | { kind: 'unknown' };

const DECODERS: Readonly<Record<number, (data: Uint8Array) => RecordContent>> = {
  [RECORD_TYPE.metadata]: (data) => ({ kind: 'metadata', metadata: metadata.decode(data) }),
  [RECORD_TYPE.entry]: (data) => ({ kind: 'entry', entry: entry.decode(data) }),
  [RECORD_TYPE.state]: (data) => ({ kind: 'state', state: hardState.decode(data) }),
  [RECORD_TYPE.snapshot]: (data) => ({ kind: 'snapshot', snapshot: walSnapshot.decode(data) }),
};

/** Decodes a record. Byte arrays in the result are views of the record's data. */
export function recordContent({ type, crc, data }: WalRecord): RecordContent {
  if (type === RECORD_TYPE.crc) return { kind: 'crc', crc };
  try {
    return DECODERS[type]?.(data) ?? { kind: 'unknown' };
  } catch (error) {
    if (error instanceof CorruptError) return { kind: 'unknown' };
    throw error;
  }
}

/** Returns the raft index that decides whether a record is in a requested range, or undefined if it has no index. */
export function raftIndex(content: RecordContent): number | undefined {
  switch (content.kind) {
    case 'entry':
      return content.entry.index;
    case 'state':
      return content.state.commit;
    case 'snapshot':
      return content.snapshot.index;
    default:
      return undefined;
  }
}
