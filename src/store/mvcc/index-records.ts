/** Builds the key index from the records of bucket `key`, in one pass and without an allocation per record. */
import { collectIfLarge } from '../../base/bytes/garbage.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { BackendView } from '../backend/backend.ts';
import { KeyIndex, SUB_MAX } from './key-index.ts';
import { eachRecord, malformedRecord } from './records.ts';

const EMPTY_STORE_REVISION = 1;

export interface IndexedRecords {
  keys: KeyIndex;
  /** Main revision of the last record; 1 when there is none. */
  revision: number;
}

/** Returns the index of an empty store. */
export function indexNothing(): IndexedRecords {
  return { keys: new KeyIndex(), revision: EMPTY_STORE_REVISION };
}

/** Builds the index from all records of the backend. Throws `CorruptError` if a record is malformed. */
export async function indexRecords(backend: BackendView, pacer: Pacer): Promise<IndexedRecords> {
  collectIfLarge();
  const read = indexNothing();
  await eachRecord(backend, { pacer }, (record, { value }) => {
    if (record.sub > SUB_MAX)
      throw malformedRecord(`a sub revision is ${record.sub}, more changes than a transaction makes`);
    // The record of `--bump-revision` is indexed under the empty key. Reads skip that key, but compactions see it.
    read.keys.add(record, value, record.keyStart, record.keyEnd);
    read.revision = record.main;
  });
  return read;
}
