/** The `auth ls` command. */
import { defineOperation } from '../../ui/operation.ts';
import { chooseFormat, writeResult } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { authRows, authText, goDocument } from './print.ts';

export const authLsCommand = defineOperation({
  name: 'auth ls',
  summary: 'List users, roles and permissions',
  detail: 'The output matches `etcdctl auth status`, `user get` and `role get`.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: {
    'show-secrets': { kind: 'boolean', text: 'Include password hashes' },
    'wal-dir': SHARED_FLAGS['wal-dir'],
  },
  examples: [['auth ls backup.db', 'list the permissions stored in a backup']],
  skipsDamage: true,
  isList: true,
  load: async () => (await import('./ls.ts')).authLs,
  text: authText,
  entries: authRows,
  async run(call, { perform, print }) {
    const result = await perform();
    if (!call.style.compat || chooseFormat(call) !== 'json') return print(result);
    return writeResult(call, goDocument(result), {});
  },
});

/** Returns the users, the roles and their permissions. Throws `CorruptError` for damage, unless `onFinding` is set. */
export const authLs = authLsCommand.call;
