/** The `db iterate-bucket` command. */
import { formatId } from '../../format/ids.ts';
import { defineListing } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { formatText, type Parts, quotedParts } from './byte-format.ts';
import type { IteratedRow } from './iterate-bucket.ts';
import { openRows } from './rows-print.ts';

/** A row of a bucket. Bytes that are not printable are in hex. */
export interface DbIterateBucketItem {
  /** The stored key. */
  key: string;
  /** The stored value, unless it was decoded. */
  value: string | null;
  /** The decoded fields, whose names depend on the bucket. */
  fields: RowFields | null;
}

type RowFields = { [name: string]: string | number | boolean };

export const dbIterateBucketCommand = defineListing({
  name: 'db iterate-bucket',
  summary: 'Print the records of a bucket in reverse order',
  detail: 'Matches etcd-dump-db, but opens the file read-only.',
  operands: { usage: '<file> <bucket>...', min: 2, max: Infinity, upstream: 'own' },
  flags: {
    limit: SHARED_FLAGS.limit,
    decode: { kind: 'boolean', text: "Decode the records of etcd's buckets" },
  },
  examples: [
    ['db iterate-bucket backup.db key --decode --limit 10', 'print the last ten revisions'],
    ['db iterate-bucket backup.db meta --decode', 'print the consistent index, term and versions'],
  ],
  skipsDamage: true,
  load: async () => (await import('./iterate-bucket.ts')).iterateBucket,
  inputCount: 2,
  inputs: ({ operands }) => [operands[0]!, operands.slice(1)],
  toItem,
  printer(call) {
    // The first row determines the columns. A damaged row lacks some of them.
    let columns: string[] | undefined;
    return openRows<IteratedRow>(call, {
      text: rowText,
      item: toItem,
      cells(row) {
        const fields = formatFields(row);
        columns ??= Object.keys(fields);
        return [Object.fromEntries(columns.map((name) => [name, fields[name] ?? '']))];
      },
    });
  },
});

/** Lists the rows of a bucket in reverse order. A list of names selects a nested bucket. Throws `bolt.not-found`. */
export const dbIterateBucket = dbIterateBucketCommand.call;

function* rowText({ text }: IteratedRow): Parts {
  for (const part of text) {
    if (typeof part === 'string') yield part;
    else yield* quotedParts(part);
  }
  yield '\n';
}

function toItem(row: IteratedRow): DbIterateBucketItem {
  const key = formatText(row.key, 'auto');
  const isRaw = row.fields['value'] === row.value;
  return isRaw
    ? { key, value: formatText(row.value, 'auto'), fields: null }
    : { key, value: null, fields: formatFields(row) };
}

function formatFields({ fields }: IteratedRow): RowFields {
  const formatted: RowFields = {};
  for (const [name, value] of Object.entries(fields)) {
    if (typeof value === 'bigint') formatted[name] = formatId(BigInt.asUintN(64, value));
    else formatted[name] = typeof value === 'object' ? formatText(value, 'auto') : value;
  }
  return formatted;
}
