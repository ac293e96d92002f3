/** Rows, their order, and the iterator interface. */
import { compareRuns, showBytes } from '../../base/bytes/order.ts';

/** One version of a key. The iterator (`Run`) that owns this object overwrites its fields on every step. */
export interface VersionedRow {
  keyBytes: Uint8Array;
  keyStart: number;
  keyEnd: number;
  /** Newer versions of a key have higher numbers. */
  sequence: number;
  isDeletion: boolean;
  valueBytes: Uint8Array;
  valueStart: number;
  valueEnd: number;
}

/** An iterator over rows in ascending key order, with the newest version of each key first. */
export interface Run {
  /** The current row, always the same object. Valid after `seek` or `next` returned true. */
  readonly row: VersionedRow;
  /** Seeks to the first row with a key >= `from`. Returns false if there is none. */
  seek(from: Uint8Array | undefined): boolean;
  next(): boolean;
}

/** The fields that identify one version of a key. */
type RowKey = Pick<VersionedRow, 'keyBytes' | 'keyStart' | 'keyEnd' | 'sequence'>;

export function compareKeys(a: RowKey, b: RowKey): number {
  return compareRuns(a.keyBytes, a.keyStart, a.keyEnd, b.keyBytes, b.keyStart, b.keyEnd);
}

export function compareRows(a: RowKey, b: RowKey): number {
  return compareKeys(a, b) || b.sequence - a.sequence;
}

/** A copy of a row's key that stays valid after its run advances. */
export class RowMark implements RowKey {
  keyBytes: Uint8Array = new Uint8Array(256);
  readonly keyStart = 0;
  keyEnd = 0;
  sequence = 0;
  /** Whether a key was stored. */
  isSet = false;

  set({ keyBytes, keyStart, keyEnd, sequence }: RowKey): void {
    const size = keyEnd - keyStart;
    if (size > this.keyBytes.length) this.keyBytes = new Uint8Array(size * 2);
    for (let i = 0; i < size; i++) this.keyBytes[i] = keyBytes[keyStart + i]!;
    this.keyEnd = size;
    this.sequence = sequence;
    this.isSet = true;
  }
}

/** Formats the key for messages. */
export function showKey({ keyBytes, keyStart, keyEnd }: RowKey): string {
  return showBytes(keyBytes.subarray(keyStart, keyEnd));
}
