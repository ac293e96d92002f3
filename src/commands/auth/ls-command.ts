/** The `auth ls` command. */
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeOut } from '../../ui/output.ts';
import { accessText, accessDocument, accessTable } from './print.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'show-secrets': { kind: 'boolean', text: 'Include password hashes' },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'auth ls',
  summary: 'List users, roles and permissions',
  detail: 'The output matches `etcdctl auth status`, `user get` and `role get`.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [['auth ls backup.db', 'list the permissions stored in a backup']],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { flags, operands } = call;
  const print = choosePrinter(call);
  const format = formatOf(call);
  const path = operands[0]!;
  const damage = new DamageReport();
  const { readSchema } = await import('../meta/schema.ts');
  const { state, isDamaged } = await readSchema(
    path,
    { walDir: flags['wal-dir'], report: damage.sink },
    await call.context(),
  );
  const options = {
    showSecrets: flags['show-secrets'],
    isStatusUnknown: isDamaged && state.authRevision === undefined,
  };
  if (format === 'simple') writeOut(accessText(state, options));
  else if (format.startsWith('json')) print({ entries: [accessDocument(state, options)] });
  else print({ entries: accessTable(state, options) });
  return damage.finish(path);
}
