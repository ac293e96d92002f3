/**
 * Counts the user keys whose newest record is not a tombstone, from records in revision order. Uses 16 bytes per key.
 */
import type { RowLeaf } from '../backend/leaf-source.ts';
import { KeyTable, RECORD_START } from './key-table.ts';
import type { RecordView } from './record.ts';

const RECORD_WORDS = 4;
const ALIVE = RECORD_START;

export class LiveKeys {
  /** Number of live keys after the last record. */
  count = 0;
  readonly #keys = new KeyTable(RECORD_WORDS);

  /** Must precede the `add` of the leaf's records. */
  beginLeaf(leaf: RowLeaf): void {
    this.#keys.prepare(leaf);
  }

  /** Adds the record in row `index` of the leaf. */
  add(index: number, bytes: Uint8Array, record: RecordView): void {
    const keys = this.#keys;
    keys.findPrepared(index, bytes, record.keyStart, record.keyEnd);
    const alive = record.isTombstone ? 0 : 1;
    this.count += alive - keys.words[keys.at + ALIVE]!;
    keys.words[keys.at + ALIVE] = alive;
  }
}
