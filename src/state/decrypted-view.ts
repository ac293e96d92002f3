/** A view in which the values that a Kubernetes API server has encrypted are plaintext. */
import type { LabeledKeyring } from '../check/keyring-file.ts';
import type { FindingSink } from '../errors.ts';
import { decodeKubeHead } from '../format/kube/value.ts';
import type { BackendView, Pair } from '../store/backend/backend.ts';
import { encodeKeyValue } from '../store/mvcc/key-value.ts';
import { RecordView } from '../store/mvcc/record.ts';

/** The keyring may still grow. A value that a key of its name cannot decrypt is left as it is, with a note. */
export function decryptedView(
  rows: BackendView,
  { keyring, label }: LabeledKeyring,
  report: FindingSink,
): BackendView {
  const record = new RecordView();
  /** Returns the record with its value decrypted, or undefined if it stays as it is. */
  const decrypt = (bytes: Uint8Array): Uint8Array | undefined => {
    if (record.decodeValue(bytes, 0, bytes.length)) return undefined;
    const key = bytes.subarray(record.keyStart, record.keyEnd);
    const stored = bytes.subarray(record.valueStart, record.valueEnd);
    const value = keyring.decrypt(stored, key);
    if (value === 'wrong key') {
      const { provider, keyName } = decodeKubeHead(stored);
      const message = `the ${provider} key ${keyName} does not decrypt some values: it is another key, or they are damaged`;
      report({ code: 'kube.encrypted', severity: 'note', where: { file: label }, message });
    }
    const { createRevision, modRevision, version, leaseLow, leaseHigh } = record;
    if (typeof value === 'string') return undefined;
    return encodeKeyValue({ key, value, createRevision, modRevision, version, leaseLow, leaseHigh });
  };
  function* decryptAll(records: Iterable<Pair>): Generator<Pair> {
    for (const row of records) {
      const value = decrypt(row.value);
      // A decrypted row has no file offset, so readers get its value from this view again.
      yield value ? { key: row.key, value } : row;
    }
  }
  const isDecrypted = (bucket: string): boolean => bucket === 'key' && !keyring.isEmpty;
  return {
    get(bucket, ...rest) {
      const value = rows.get(bucket, ...rest);
      return value && isDecrypted(bucket) ? (decrypt(value) ?? value) : value;
    },
    scan(bucket, range) {
      const found = rows.scan(bucket, range);
      return isDecrypted(bucket) ? decryptAll(found) : found;
    },
  };
}
