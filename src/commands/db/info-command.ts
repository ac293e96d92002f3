/** The `db info` command; the output matches `bbolt info`. */
import { defineOperation } from '../../ui/operation.ts';

export const dbInfoCommand = defineOperation({
  name: 'db info',
  summary: 'Print the page size and other fields of the meta page',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db info backup.db', 'print the page size, as bbolt does'],
    ['db info /var/lib/etcd -w fields', 'print all fields for a data directory'],
  ],
  skipsDamage: true,
  isList: true,
  load: async () => (await import('./info.ts')).dbInfo,
  text: ({ pageSizeBytes }) => `Page Size: ${pageSizeBytes}\n`,
});

/**
 * Returns the fields of the live meta page. Reads only the meta pages.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const dbInfo = dbInfoCommand.call;
