/** The `edit` command. */
import { UsageError } from '../../errors.ts';
import { EDIT_FLAGS, editEntry, runEdit } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { readPassword } from '../../ui/password.ts';
import { editText } from './print.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';

const FLAGS = {
  'data-dir': { kind: 'text', text: 'Read this data directory; the same as the argument' },
  ...EDIT_FLAGS,
} as const satisfies Flags;

type EditCall = CommandCall<typeof FLAGS>;

export const edit = defineCommand({
  name: 'edit',
  summary: 'Compact, delete keys, clear alarms or reset access without a server',
  detail:
    'Writes a backup of the input with the changes, and verifies it. The input is a backup or a stopped member, whose whole WAL is applied first. It is never changed. The result starts a new history: stop all members, edit the newest (etcdkit compare finds it), and restore all from the result. A lease has expired if its TTL is shorter than the time since the last write to the input.',
  operands: { usage: '<file|dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['edit /var/lib/etcd -o edited.db --compact --disarm', 'free space after NOSPACE'],
    ['edit backup.db --delete-prefix /registry/events/ --compact --dry-run', 'show the size without events'],
    ['edit backup.db -o edited.db --delete /registry/secrets/shop/db', 'delete one key'],
    ['edit /var/lib/etcd -o edited.db --password root', 'set a new root password'],
    ['edit backup.db -o open.db --auth disable', 'write a backup without authentication'],
  ],
  run,
});

async function run(call: EditCall): Promise<void> {
  const path = call.flags['data-dir'];
  const print = choosePrinter(call);
  if (path === undefined) throw new UsageError('usage.arguments', 'edit needs a backup or a data directory');
  if (path === '-' && call.flags.password !== undefined)
    throw new UsageError(
      'usage.arguments',
      'the input and the password cannot both come from standard input',
    );
  const askPassword = (user: string): Promise<string> => readPassword(`New password of ${user}: `);
  const report = await runEdit(path, call, askPassword, await call.context());
  if (formatOf(call) === 'simple') writeReport(editText(report));
  else print({ entries: [editEntry(report)] });
}
