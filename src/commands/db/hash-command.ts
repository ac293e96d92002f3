/** The `db hash` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import type { DatabaseHash } from './hash.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { chooseRowPrinter } from '../../ui/print/rows.ts';

export const hash = defineCommand({
  name: 'db hash',
  summary: 'Print the hash of a database, excluding member-specific fields',
  detail:
    'Matches etcd-dump-db, but opens the file read-only. To compare keys and their history, use hashkv.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'own' },
  flags: {},
  examples: [['db hash backup.db', 'hash all buckets']],
  run,
});

async function run(call: CommandCall): Promise<void> {
  const print = chooseRowPrinter<DatabaseHash>(call, {
    text: ({ path, hash: value }) => [`db path: ${escapeControls(path)}\nHash: ${value}\n`],
    entry: ({ path, hash: value }) => [
      { json: 'path', field: 'Path', column: 'path', value: path },
      { json: 'hash', field: 'Hash', column: 'hash', value },
    ],
  });
  const { databaseHash } = await import('./hash.ts');
  print(await databaseHash(call.operands[0]!, await call.context()));
}
