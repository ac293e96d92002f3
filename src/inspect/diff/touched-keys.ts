/**
 * Tracks which keys were touched, meaning written or deleted, after a base revision. It also counts the live keys that
 * were not touched. Memory use is 16 bytes per key.
 */
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import type { RecordView } from '../../store/mvcc/record.ts';

const RECORD_WORDS = 4;
const IS_TOUCHED = RECORD_START;
const IS_THERE = RECORD_START + 1;

export class TouchedKeys {
  /** Number of live keys that were not touched. The count is final once `isTouched` has seen every older record. */
  untouchedCount = 0;
  readonly #keys = new KeyTable(RECORD_WORDS);

  /**
   * Marks a record's key as touched. Call it for every record above the base revision before the first call to
   * `isTouched`.
   */
  touch(bytes: Uint8Array, { keyStart, keyEnd }: RecordView): void {
    const keys = this.#keys;
    keys.find(bytes, keyStart, keyEnd);
    keys.words[keys.at + IS_TOUCHED] = 1;
  }

  /**
   * Reports whether a record's key was touched. If it was not, updates `untouchedCount`. The record must be at or below
   * the base revision.
   */
  isTouched(bytes: Uint8Array, { keyStart, keyEnd, isTombstone }: RecordView): boolean {
    const keys = this.#keys;
    keys.find(bytes, keyStart, keyEnd);
    const { words, at } = keys;
    if (words[at + IS_TOUCHED] === 1) return true;
    const isThere = isTombstone ? 0 : 1;
    this.untouchedCount += isThere - words[at + IS_THERE]!;
    words[at + IS_THERE] = isThere;
    return false;
  }
}
