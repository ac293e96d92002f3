/**
 * Finds the next frame after a damaged length word, so that a check can continue. The search is a heuristic. It accepts
 * a position that holds two consecutive records with consistent CRCs, or one record that ends the segment.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { readAt, type Source } from '../../base/fs/source.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import { Cursor } from '../../base/bytes/cursor.ts';
import { ignoreDamage } from '../../errors.ts';
import { decodeFrame, FRAME_WORD_SIZE, RECORD_SIZE_MAX, RECORD_TYPE, SECTOR_SIZE } from './layout.ts';
import { SegmentReader } from './segment.ts';

const CHUNK_SIZE = 1 << 20;
/** Number of bytes examined at each position: the length word and the first three bytes of a record. */
const PROBE_SIZE = FRAME_WORD_SIZE + 3;
/** Maximum number of candidate frames to test. It is enough for real damage and limits the work on a malicious file. */
const ATTEMPTS_MAX = 1000;
/** Size of the fields of a record before its data. */
const RECORD_HEAD_SIZE_MAX = 16;
const CANDIDATE_WINDOW = 4096;

/** Returns the file offset of a frame at or after `from`, or undefined if there is none. */
export function findFrame(source: Source, from: number): number | undefined {
  let attempts = 0;
  for (let at = Math.ceil(from / 8) * 8; at + PROBE_SIZE <= source.size; at += CHUNK_SIZE) {
    const chunk = readAt(source, at, Math.min(CHUNK_SIZE + PROBE_SIZE, source.size - at));
    const view = new DataView(chunk.buffer);
    for (let i = 0; i < CHUNK_SIZE && i + PROBE_SIZE <= chunk.length; i += 8) {
      if (!looksLikeFrame(view, i, source.size - at - i)) continue;
      if (isFrame(source, at + i)) return at + i;
      if (++attempts === ATTEMPTS_MAX) return undefined;
    }
  }
  return undefined;
}

/**
 * Returns whether `at` holds a plausible length word followed by a record type. The test must be cheap, because it runs
 * for every eighth byte.
 */
function looksLikeFrame(view: DataView, at: number, rest: number): boolean {
  if (view.getUint8(at + 8) !== 0x08 || view.getUint8(at + 10) !== 0x10) return false;
  const type = view.getUint8(at + 9);
  if (type < RECORD_TYPE.metadata || type > RECORD_TYPE.snapshot) return false;
  const frame = decodeFrame(view.getUint32(at, true), view.getUint32(at + 4, true));
  return frame !== undefined && FRAME_WORD_SIZE + frame.length + frame.padding <= rest;
}

function isFrame(source: Source, offset: number): boolean {
  const reader = new SegmentReader(source, { offset, windowBytes: CANDIDATE_WINDOW });
  const first = reader.next();
  if (!first || first.fault || !first.isPaddingClean) return false;
  const second = reader.next();
  if (second) return second.fault === undefined;
  return reader.end!.verdict === 'end' || reader.end!.verdict === 'preallocated';
}

/**
 * Returns whether the data after `from` stops at a sector boundary or at the end of the file. A fault of the disk cuts it off
 * there, whereas a whole record ends anywhere.
 */
export function endsAtCut(source: Source, from: number): boolean {
  for (let end = source.size; end > from; end -= CHUNK_SIZE) {
    const start = Math.max(from, end - CHUNK_SIZE);
    const chunk = readAt(source, start, end - start);
    if (compareBytes(chunk, Buffer.alloc(chunk.length)) === 0) continue;
    const dataEnd = start + chunk.findLastIndex((byte) => byte !== 0) + 1;
    return dataEnd % SECTOR_SIZE === 0 || source.size - dataEnd < FRAME_WORD_SIZE;
  }
  return false;
}

/**
 * Returns the end and the CRC of the frame at `offset`, if only its length word is damaged. The record states its own
 * length, and its CRC must continue the chain at `crc`. No search is then needed, which could stop inside a value.
 */
export function endByContent(
  source: Source,
  offset: number,
  crc: number,
): { offset: number; crc: number } | undefined {
  const start = offset + FRAME_WORD_SIZE;
  if (start >= source.size) return undefined;
  try {
    const head = new Cursor(readAt(source, start, Math.min(RECORD_HEAD_SIZE_MAX, source.size - start)));
    const [typeTag, , crcTag, stored, dataTag, length] = Array.from({ length: 6 }, () => head.varintNumber());
    const dataStart = start + head.at;
    const isRecord = typeTag === 0x08 && crcTag === 0x10 && dataTag === 0x1a;
    if (!isRecord || length! > Math.min(RECORD_SIZE_MAX, source.size - dataStart)) return undefined;
    if (crc32c(readAt(source, dataStart, length!), crc) !== stored) return undefined;
    return { offset: Math.min(source.size, Math.ceil((dataStart + length!) / 8) * 8), crc: stored };
  } catch (error) {
    return ignoreDamage(error);
  }
}
