/** The newest record of each key, from the table of a tree's walk and the few records that were added to the tree since. */
import type { HistoryCheck, NewestByKey } from '../../check/history.ts';
import { ZeroSuspects } from '../../check/zeroed-values.ts';
import { type BackendView, layeringOf, readChanged } from '../../store/backend/backend.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { malformedRecord } from '../../store/mvcc/records.ts';

/** Layout of a key's record: two words of its hash, and the position of its newest record in the list of added ones. */
const [RECORD_WORDS, POSITION] = [4, RECORD_START];

export class NewestIndex implements NewestByKey {
  /** Whether the walk or an added record has shown suspicious zeros. */
  readonly hasSeenZeros: boolean;
  isLastPutKnown = true;
  readonly #history: HistoryCheck;
  readonly #keys = new KeyTable(RECORD_WORDS);
  readonly #added: RecordView[] = [];

  /** `rows` are the walked tree with changes. Only a compaction may have deleted any of its records. */
  constructor(history: HistoryCheck, rows: BackendView) {
    this.#history = history;
    const zeros = new ZeroSuspects();
    for (const { key, value } of readChanged(rows, 'key', layeringOf(rows, 'key').changedKeys)) {
      const record = new RecordView();
      const problem = record.decodeRevision(key, 0, key.length) ?? record.decodeValue(value, 0, value.length);
      if (problem) throw malformedRecord(problem);
      zeros.add(record, value);
      if (record.isEmpty) continue;
      const known = this.findNewest(value, record.keyStart, record.keyEnd);
      // A record that fills a hole can be older than the stored ones.
      if (known && (known.main - record.main || known.sub - record.sub) > 0) {
        this.isLastPutKnown &&= !known.isTombstone;
        continue;
      }
      if (record.isTombstone)
        [record.leaseLow, record.leaseHigh] = [known?.leaseLow ?? 0, known?.leaseHigh ?? 0];
      this.#keys.find(value, record.keyStart, record.keyEnd);
      this.#keys.words[this.#keys.at + POSITION] = this.#added.push(record) - 1;
    }
    this.hasSeenZeros = zeros.hasSeenZeros || history.zeroSuspects.hasSeenZeros;
  }

  get #current(): RecordView {
    return this.#added[this.#keys.words[this.#keys.at + POSITION]!]!;
  }

  findNewest(bytes: Uint8Array, start: number, end: number): RecordView | undefined {
    const isAdded = this.#added.length > 0 && this.#keys.find(bytes, start, end, false);
    return isAdded ? this.#current : this.#history.findNewest(bytes, start, end);
  }

  forEachKey(visit: (key: KeyTable, newest: RecordView) => void): void {
    this.#history.forEachKey((key, newest) => {
      if (!this.#keys.findSame(key, false)) visit(key, newest);
    });
    this.#keys.forEach(() => visit(this.#keys, this.#current));
  }
}
