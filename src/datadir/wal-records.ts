/**
 * Detects WAL records that decode, but that etcd never writes at their position. A record's checksum covers only its
 * data, so it protects neither the record type nor the first record of a segment, which has no data.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { closing } from '../base/closing.ts';
import { readAt } from '../base/fs/source.ts';
import type { FindingSink } from '../errors.ts';
import { REST } from '../format/proto/message.ts';
import { record as recordMessage } from '../format/proto/walpb.ts';
import { FRAME_WORD_SIZE, RECORD_TYPE } from '../format/wal/layout.ts';
import type { WalEvent, WalReader, Segment } from '../format/wal/reader.ts';
import { SegmentReader } from '../format/wal/segment.ts';

const FIRST_RECORD_WINDOW = 4096;

/** Checks that a segment begins with a CRC record. No checksum covers that record, so its bytes are compared. */
export function checkBeginning(segment: Segment, sink: FindingSink): void {
  using source = closing(segment.open());
  const first = new SegmentReader(source, { windowBytes: FIRST_RECORD_WINDOW }).next();
  // A CRC mismatch is not skipped like other faults. When the segment is read on its own, a mismatch means that the
  // first record is not a CRC record, which the check of the CRC chain may miss.
  if (!first || (first.fault && first.fault.code !== 'wal.record.crc')) return;
  const expected = recordMessage.encode({ type: RECORD_TYPE.crc, crc: first.crc }, { zeros: 'write' });
  const length = Math.min(expected.length, first.size - FRAME_WORD_SIZE);
  const isWhole = compareBytes(readAt(source, first.offset + FRAME_WORD_SIZE, length), expected) === 0;
  if (first.type === RECORD_TYPE.crc && first.data.length === 0 && isWhole) return;
  const where = { file: segment.path, offset: first.offset };
  sink({
    code: 'wal.record.type',
    severity: 'lossy',
    where,
    message: 'the segment does not begin with the CRC record that etcd writes there',
  });
}

/** Returns a message if the type of a record appears to be corrupted. No checksum covers the type field. */
export function wrongRecordType(event: WalEvent): string | undefined {
  if (event.kind === 'entry' && event.index === 0) return 'an entry has index 0, but indexes start at 1';
  if (event.kind !== 'state') return undefined;
  const { [REST]: rest } = event.state as { [REST]?: { unknown?: Uint8Array } };
  if (rest?.unknown) return 'a HardState record has unknown fields';
  return event.state.term < 1 ? 'a HardState record has term 0, but terms start at 1' : undefined;
}

/**
 * Checks that segment 0 holds the snapshot record at index 0, and that the first entry follows a snapshot or an earlier
 * segment.
 */
export function checkFirstEntry(
  { snapshots, firstIndex }: WalReader,
  { sequence, index, path }: Segment,
  sink: FindingSink,
): void {
  const where = { file: path };
  const isKnown = (at: number): boolean => snapshots.some(({ snapshot }) => snapshot.index === at);
  if (sequence === 0 && !isKnown(0)) {
    const message =
      'the first segment holds no record of the snapshot at index 0, with which every WAL begins';
    sink({ code: 'wal.snapshot.missing', severity: 'lossy', where, message });
  }
  if (firstIndex === undefined || isKnown(firstIndex - 1) || (sequence > 0 && firstIndex <= index)) return;
  const message = `the WAL begins with entry ${firstIndex}, but neither its segment nor a snapshot begins there`;
  sink({ code: 'wal.entry.gap', severity: 'lossy', where, message });
}
