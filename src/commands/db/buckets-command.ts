/** The `db buckets` command; the output matches `bbolt buckets`, except that an unprintable name is in hex. */
import type { Bucket } from '../../format/bolt/file.ts';
import { defineListing } from '../../ui/operation.ts';
import { formatText } from './byte-format.ts';
import { openRows } from './rows-print.ts';

/** A top-level bucket. */
export interface DbBucketsItem {
  /** Name of the bucket, in hex if it is not printable. */
  name: string;
  /** Id of its root page, or null for an inline bucket. */
  rootPage: number | null;
  /** Its sequence: a 64-bit number in decimal. */
  sequence: string;
}

export const dbBucketsCommand = defineListing({
  name: 'db buckets',
  summary: 'List the top-level buckets',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db buckets backup.db', 'print one name per line'],
    ['db buckets backup.db -w table', 'include the root page and sequence of each bucket'],
  ],
  skipsDamage: true,
  load: async () => (await import('./buckets.ts')).listBuckets,
  printer: (call) =>
    openRows<Bucket>(call, { text: ({ name }) => [formatText(name, 'auto'), '\n'], item: toItem }),
  toItem,
});

/**
 * Lists the top-level buckets in the order of their names.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const dbBuckets = dbBucketsCommand.call;

function toItem({ name, root, sequence, inline }: Bucket): DbBucketsItem {
  return { name: formatText(name, 'auto'), rootPage: inline ? null : root, sequence: String(sequence) };
}
