/** The `edit` command. */
import { UsageError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { editText } from './print.ts';

const FLAGS = {
  'data-dir': {
    kind: 'text',
    isCommandOnly: true,
    text: 'Read this data directory; the same as the argument',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the backup to this new file; - is stdout, and .gz or .zst compresses',
  },
  compact: {
    kind: 'text',
    bare: 'latest',
    also: ['number', 'boolean'],
    text: 'Drop the history before this revision; without one, all history',
  },
  delete: { kind: 'list', isVerbatim: true, text: 'Delete this key; may be repeated' },
  'delete-prefix': {
    kind: 'list',
    isVerbatim: true,
    text: 'Delete all keys with this prefix; may be repeated',
  },
  'keep-prefix': {
    kind: 'text',
    isSingle: true,
    text: 'Write only the keys with this prefix and their leases, for kv restore',
  },
  disarm: { kind: 'boolean', text: 'Clear all alarms, such as NOSPACE' },
  'revoke-lease': {
    kind: 'list',
    isVerbatim: true,
    text: 'Revoke the lease with this hex id, or all that have expired, with their keys',
    words: ['expired'],
  },
  auth: { kind: 'choice', words: ['disable'], text: 'Change authentication' },
  password: {
    kind: 'text',
    isSingle: true,
    text: 'Set the password of this user to the first line of standard input',
  },
  'accept-loss': {
    kind: 'boolean',
    text: 'Edit a member even if the result may lack writes, such as v2 keys',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
} as const satisfies Flags;

export const editCommand = defineOperation({
  name: 'edit',
  summary: 'Compact, delete keys, clear alarms or reset access without a server',
  detail: [
    'Writes a backup of the input with the changes, and verifies it. The input is a backup or a stopped member, whose whole WAL is applied first. It is never changed.',
    'The result starts a new history: stop all members, edit the newest (etcdkit compare finds it), and restore all from the result.',
    '--keep-prefix writes a part, which has no history, no users and no members. A command that takes a folder never picks a part, and restore takes it only with --accept-loss.',
    'A lease has expired if its TTL is shorter than the time since the last write to the input. The time of a backup is found as for verify --max-age, so a copy keeps it.',
  ],
  operands: { usage: '<file|dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['edit /var/lib/etcd -o edited.db --compact --disarm', 'free space after NOSPACE'],
    ['edit backup.db --delete-prefix /registry/events/ --compact --dry-run', 'show the size without events'],
    ['edit backup.db -o edited.db --delete /registry/secrets/shop/db', 'delete one key'],
    ['edit backup.db -o secrets.db --keep-prefix /registry/secrets/', 'export one prefix'],
    ['edit /var/lib/etcd -o edited.db --password root', 'set a new root password'],
    ['edit backup.db -o open.db --auth disable', 'write a backup without authentication'],
  ],
  callbacks: ['onPassword'],
  load: async () => (await import('./edit.ts')).edit,
  inputs: (call) => [readPath(call)],
  text: editText,
  run: async (_call, { perform, print }) => print(await perform({ onPassword: askPassword })),
});

/**
 * Writes a changed backup of a backup or a stopped member. The result starts a new history, so all members must be
 * restored from it. Throws `edit.rejected`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export const edit = editCommand.call;

const askPassword = async (user: string): Promise<string> =>
  await (await import('../../ui/password.ts')).readNewPasswordOf(user);

function readPath({ flags }: CommandCall<typeof FLAGS>): string {
  const path = flags['data-dir'];
  if (path === undefined) throw new UsageError('usage.arguments', 'edit needs a backup or a data directory');
  if (path === '-' && flags.password !== undefined)
    throw new UsageError(
      'usage.arguments',
      'the input and the password cannot both come from standard input',
    );
  return path;
}
