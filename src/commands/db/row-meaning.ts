/** Describes rows of etcd's buckets in a few words, for annotated page dumps. */
import { quote, startOfText } from '../../base/text/go-text.ts';
import { CorruptError } from '../../errors.ts';
import type { RowMeaning } from '../../format/bolt/annotate.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { decodeRow, isDecodable } from './decoded-row.ts';

/** Maximum number of bytes of a user key that are shown. */
const KEY_SIZE_MAX = 48;

/** Returns the row annotator for a bucket, or undefined if its rows need no decoding. */
export function bucketMeanings(bucket: string): RowMeaning | undefined {
  if (bucket === 'key') return RECORD;
  if (!isDecodable(bucket)) return undefined;
  return { ofKey: () => '', ofValue: (key, value) => describeRow(bucket, key, value) };
}

/** Reports whether `key` has the revision format used in bucket `key`. */
export function isRevision(key: Uint8Array): boolean {
  return record.decodeRevision(key, 0, key.length) === undefined;
}

const record = new RecordView();

const RECORD: RowMeaning = {
  ofKey(key) {
    const problem = record.decodeRevision(key, 0, key.length);
    if (problem) return problem;
    return `revision ${record.main}${record.sub === 0 ? '' : `, change ${record.sub} in it`}`;
  },

  ofValue(key, value) {
    const problem = record.decodeRevision(key, 0, key.length) ?? record.decodeValue(value, 0, value.length);
    if (problem) return problem;
    const { keyStart, keyEnd, valueStart, valueEnd, createRevision, version } = record;
    const userKey = quote(startOfText(value.subarray(keyStart, keyEnd), KEY_SIZE_MAX));
    if (record.isTombstone) return `deletes ${userKey}`;
    const lease = record.hasLease ? `, lease ${BigInt.asUintN(64, record.lease).toString(16)}` : '';
    const size = valueEnd - valueStart;
    return `${userKey} = ${size} byte${size === 1 ? '' : 's'}, created at ${createRevision}, version ${version}${lease}`;
  },
};

function describeRow(bucket: string, key: Uint8Array, value: Uint8Array): string {
  try {
    const parts = Object.entries(decodeRow(bucket, key, value).fields).flatMap(([name, field]) => {
      if (name === 'key' || field instanceof Uint8Array) return [];
      return name === 'value' ? String(field) : `${name} ${String(field)}`;
    });
    return parts.join(', ');
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    return error.message;
  }
}
