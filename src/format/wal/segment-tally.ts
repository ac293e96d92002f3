/** Tracks how far a segment is intact while it is read. */
import type { SegmentEnd } from './segment.ts';

/** Statistics collected while reading a segment. */
export class SegmentTally {
  readonly sizeBytes: number;
  recordCount = 0;
  /** The CRC in the first record, or 0. */
  startCrc = 0;
  skippedBytes = 0;
  intactAfter = 0;
  /** Whether a server would stop here and truncate the rest. */
  isCut = false;
  /** The first incomplete or damaged record, and the CRC before it. */
  broken: { end: SegmentEnd; crc: number } | undefined;

  constructor(sizeBytes: number) {
    this.sizeBytes = sizeBytes;
  }
}

/** Returns whether a segment ends with a torn or corrupt record. */
export function isBrokenEnd({ verdict }: SegmentEnd): boolean {
  return verdict === 'torn' || verdict === 'corrupt';
}
