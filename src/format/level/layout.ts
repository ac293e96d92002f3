/**
 * Names, sizes and small structures of a LevelDB directory; offset tables in README.md.
 * Source: LevelDB 1.20, doc/, db/filename.cc, db/log_format.h, table/format.h.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import { id64, layout, u32, u64 } from '../../base/bytes/layout.ts';

/** Block size of the manifest and the logs. Record fragments never cross a block boundary. */
export const LOG_BLOCK_SIZE = 32768;
/** Size of a record fragment's header: masked CRC (4 bytes), length (2 bytes) and type (1 byte). */
export const RECORD_HEAD_SIZE = 7;
export const FRAGMENT_TYPE = { full: 1, first: 2, middle: 3, last: 4 } as const;

/** Header of a write batch in a log. The rows follow. */
export const BATCH_HEAD = layout('level batch', 12, { sequence: u64(0), count: u32(8) });

/** Trailer of every table block: compression (1), masked CRC of block and compression (4). */
export const BLOCK_TRAILER_SIZE = 5;
export const COMPRESSION = { none: 0, snappy: 1 } as const;

/** Offset of the magic in the footer. Two block handles and zero padding precede it. */
export const FOOTER_MAGIC_AT = 40;
export const FOOTER_SIZE = 48;
const MAGIC = layout('level table magic', 8, { magic: id64(0) });
export const TABLE_MAGIC = 0xdb47_7524_8b80_fb57n;

export const LEVEL_COUNT = 7;
export const ROW_TYPE = { deletion: 0, value: 1 } as const;
/** Size of the tag after each key: sequence number and type. */
export const TAG_SIZE = 8;

/**
 * Maximum size of a block or batch. It prevents a malicious length field from causing a huge allocation. etcd's data
 * never produces a block or batch this large.
 */
export const PIECE_SIZE_MAX = 2 ** 30;

const MASK_DELTA = 0xa282ead8;

/** Masks a CRC for storage, so that the CRC of data with embedded CRCs is not constant. */
export function maskCrc(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/** Returns the masked CRC of `bytes[start, end)`. */
export function storedCrc(bytes: Uint8Array, start: number, end: number): number {
  return maskCrc(crc32c(bytes, 0, start, end));
}

export function readU32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

export function hasTableMagic(footer: Uint8Array): boolean {
  return MAGIC.decode(footer, FOOTER_MAGIC_AT).magic === TABLE_MAGIC;
}

/** A parsed file name. */
export interface LevelName {
  kind: 'log' | 'table' | 'manifest' | 'other';
  /** File number from the name, or 0 for a file of kind `other`. */
  number: number;
}

const NUMBERED = /^(?:(\d{1,15})\.(log|ldb|sst)|MANIFEST-(\d{1,15}))$/;

export function parseLevelName(name: string): LevelName {
  const match = NUMBERED.exec(name);
  if (!match) return { kind: 'other', number: 0 };
  if (match[3] !== undefined) return { kind: 'manifest', number: Number(match[3]) };
  return { kind: match[2] === 'log' ? 'log' : 'table', number: Number(match[1]) };
}

/** Formats a number for a file name, such as `000007`. */
export function fileNumber(number: number): string {
  return String(number).padStart(6, '0');
}
