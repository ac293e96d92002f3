/** The `db hash` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { defineOperation } from '../../ui/operation.ts';

export const dbHashCommand = defineOperation({
  name: 'db hash',
  summary: 'Print the hash of a database, excluding member-specific fields',
  detail:
    'Matches etcd-dump-db, but opens the file read-only. To compare keys and their history, use hashkv.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'own' },
  flags: {},
  examples: [['db hash backup.db', 'hash all buckets']],
  load: async () => (await import('./hash.ts')).dbHash,
  text: ({ database, hash }) => `db path: ${escapeControls(database)}\nHash: ${hash}\n`,
});

/** Returns the hash of all buckets. Throws `CorruptError` if any page is damaged. */
export const dbHash = dbHashCommand.call;
