/** References to the records of bucket `key` that a salvage has found. */
import type { BadSectors } from '../../../base/fs/bad-sectors.ts';
import { readAt, type Source } from '../../../base/fs/source.ts';
import { type HeldValue, readHeld } from '../../../store/backend/spilled-values.ts';
import type { Uncertainty, SourceCount } from '../../evidence/losses.ts';

/** A file or a WAL, and the way in which its records were found. */
export interface RecordOrigin extends Pick<SourceCount, 'path' | 'by'> {
  /** The file that holds the values. Records from a WAL hold their own. */
  source?: Source;
  sectors?: BadSectors;
  /** Outcome of the check of the file's SHA-256. */
  digest?: 'good' | 'wrong' | 'absent';
}

export interface MainAndSub {
  main: number;
  sub: number;
}

interface RecordPosition extends MainAndSub {
  isTombstone: boolean;
}

export interface FoundRecord extends RecordPosition {
  origin: RecordOrigin;
  /** Location of the encoded KeyValue in the origin's file. */
  offset: number;
  size: number;
  /** The encoded KeyValue, if it is not in the origin's file. */
  bytes: HeldValue | undefined;
  /** Bit set of the trees that hold a record at this revision. */
  holders: number;
  /** Whether this is the last change of its revision. Undefined at the end of a leaf, where it is not known. */
  isRevisionEnd: boolean | undefined;
  doubt: Uncertainty | undefined;
}

export function newRecord(
  { main, sub, isTombstone }: RecordPosition,
  origin: RecordOrigin,
  value: { offset: number; size: number } | Uint8Array,
): FoundRecord {
  const isHeld = value instanceof Uint8Array;
  return {
    main,
    sub,
    isTombstone,
    origin,
    offset: isHeld ? 0 : value.offset,
    size: isHeld ? value.length : value.size,
    bytes: isHeld ? value : undefined,
    holders: 0,
    isRevisionEnd: undefined,
    doubt: origin.by === 'page scan' ? 'page-scan' : undefined,
  };
}

export function comparePositions(a: MainAndSub, b: MainAndSub): number {
  return a.main - b.main || a.sub - b.sub;
}

/** Returns the encoded KeyValue of a record. */
export function readRecord({ bytes, origin, offset, size }: FoundRecord): Uint8Array {
  return readHeld(bytes) ?? readAt(origin.source!, offset, size);
}
