/** Encodes the manifest of a new directory as one edit that lists all tables. See `manifest.ts` for the fields. */
import { Writer } from '../../bytes/memory/writer.ts';
import { LOG_BLOCK_SIZE, RECORD_HEAD_SIZE, FRAGMENT_TYPE, storedCrc } from './layout.ts';
import { COMPARATOR, TAG } from './manifest.ts';
import { BULK_SEQUENCE, type NewTable } from './table-writer.ts';

interface NewVersion {
  tables: ReadonlyArray<NewTable & { level: number }>;
  logNumber: number;
  nextFileNumber: number;
}

export function encodeLevelManifest({ tables, logNumber, nextFileNumber }: NewVersion): Uint8Array {
  const edit = new Writer();
  const bytes = (value: Uint8Array): Writer => edit.varint(value.length).bytes(value);
  edit.varint(TAG.comparator);
  bytes(Buffer.from(COMPARATOR));
  edit.varint(TAG.logNumber).varint(logNumber);
  edit.varint(TAG.nextFileNumber).varint(nextFileNumber);
  edit.varint(TAG.sequence).varint(BULK_SEQUENCE);
  for (const { level, number, sizeBytes, smallest, largest } of tables) {
    edit.varint(TAG.newTable).varint(level).varint(number).varint(sizeBytes);
    bytes(smallest);
    bytes(largest);
  }
  return encodeRecord(edit.view());
}

/** Encodes the first record of a log, split into fragments at block boundaries. */
function encodeRecord(record: Uint8Array): Uint8Array {
  const log = new Writer(record.length + LOG_BLOCK_SIZE);
  for (let done = 0; done === 0 || done < record.length;) {
    const room = LOG_BLOCK_SIZE - RECORD_HEAD_SIZE;
    const part = record.subarray(done, done + room);
    const isLast = done + part.length === record.length;
    const whole = isLast ? FRAGMENT_TYPE.full : FRAGMENT_TYPE.first;
    const type = done === 0 ? whole : isLast ? FRAGMENT_TYPE.last : FRAGMENT_TYPE.middle;
    const covered = new Uint8Array(part.length + 1);
    covered[0] = type;
    covered.set(part, 1);
    log
      .u32(storedCrc(covered, 0, covered.length))
      .u16(part.length)
      .bytes(covered);
    done += part.length;
  }
  return log.finish();
}
