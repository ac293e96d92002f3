/** Recognizes database files by their name or their first bytes. */
import { posix } from 'node:path';
import { MAGIC } from '../format/bolt/layout.ts';
import { FRAME_WORD_SIZE, RECORD_TYPE } from '../format/wal/layout.ts';

/**
 * Number of bytes needed to recognize a database. The range includes the magic number of the second meta page, because
 * the first meta page may be damaged.
 */
export const HEAD_SIZE = 4096 + 32;
/** Offset of bbolt's magic number in a meta page. */
const MAGIC_AT = 16;

/** Returns whether a file has a name that only LevelDB uses. */
export function isLevelFile(name: string): boolean {
  return /^(?:CURRENT|MANIFEST-\d{6,}|\d{6,}\.ldb)$/.test(posix.basename(name));
}

/** Returns whether `head`, the first {@link HEAD_SIZE} bytes of a file or fewer, belongs to a bbolt database. */
export function isDatabase(head: Uint8Array): boolean {
  const view = new DataView(head.buffer, head.byteOffset, head.length);
  return [0, HEAD_SIZE - 32].some((page) => {
    const at = page + MAGIC_AT;
    return at + 4 <= head.length && view.getUint32(at, true) === MAGIC;
  });
}

/** Returns whether `head` begins with the CRC record of a WAL segment, and the metadata record after it. */
export function isSegment(head: Uint8Array): boolean {
  const hasRecord = (at: number, type: number): boolean =>
    head[at + FRAME_WORD_SIZE] === 0x08 &&
    head[at + FRAME_WORD_SIZE + 1] === type &&
    head[at + FRAME_WORD_SIZE + 2] === 0x10;
  const next = FRAME_WORD_SIZE + Math.ceil((head[0] ?? 0) / 8) * 8;
  return hasRecord(0, RECORD_TYPE.crc) && hasRecord(next, RECORD_TYPE.metadata);
}
