/** The `edit` command. */
import { UsageError } from '../../errors.ts';
import type { EditChanges } from '../../ops/maintenance/edit-changes.ts';
import type { EditReport, EditTarget } from '../../ops/maintenance/edit.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import { type Flags, flagText } from '../flags.ts';
import { writeReport } from '../output.ts';
import { readPassword } from '../password.ts';
import { editText, sizeItem } from '../print/maintenance.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import type { ReportEntry } from '../print/report.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';

const CHANGE_FLAGS = {
  compact: {
    kind: 'text',
    bare: 'latest',
    text: 'Drop the history before this revision; without one, all history',
  },
  delete: { kind: 'list', isVerbatim: true, text: 'Delete all keys with this prefix; may be repeated' },
  disarm: { kind: 'boolean', text: 'Clear all alarms, such as NOSPACE' },
  'revoke-lease': {
    kind: 'list',
    isVerbatim: true,
    text: 'Revoke the lease with this hex id, or all that have expired, with their keys',
    words: ['expired'],
  },
  auth: { kind: 'choice', words: ['disable'], text: 'Change authentication' },
  password: { kind: 'text', text: 'Set the password of this user to the first line of standard input' },
  'remove-member': { kind: 'list', isVerbatim: true, text: 'Remove the member with this hex id' },
} as const satisfies Flags;

const FLAGS = {
  'data-dir': SHARED_FLAGS['data-dir'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: SHARED_FLAGS.output,
  ...CHANGE_FLAGS,
  'dry-run': SHARED_FLAGS['dry-run'],
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

type EditCall = CommandCall<typeof FLAGS>;

export const edit = defineCommand({
  name: 'edit',
  summary: 'Compact, delete keys, clear alarms or reset access without a server',
  detail:
    'Writes a defragmented copy with the changes, and verifies it. With --data-dir the copy replaces the database, and the old one stays as db.before-edit. Every member of a cluster needs the same edit. A lease has expired if its TTL is shorter than the time since the last write to the input.',
  operands: { usage: '[file]', min: 0, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['edit --data-dir /var/lib/etcd --compact --disarm', 'free space after NOSPACE'],
    ['edit backup.db --delete /registry/events/ --compact --dry-run', 'show the size without events'],
    ['edit --data-dir /var/lib/etcd --password root', 'set a new root password'],
    ['edit backup.db -o open.db --auth disable', 'write a backup without authentication'],
  ],
  run,
});

async function run(call: EditCall): Promise<void> {
  const { flags } = call;
  const print = choosePrinter(call);
  const target = readTarget(call);
  const changes = await readChanges(call);
  const options = { changes, timeoutMs: flags.timeout, isDryRun: flags['dry-run'], noLock: flags['no-lock'] };
  const { editDatabase } = await import('../../ops/maintenance/edit.ts');
  const report = await editDatabase(target, options, await call.context());
  if (formatOf(call) === 'simple') writeReport(editText(report));
  else print({ entries: [editEntry(report)] });
}

function readTarget({ flags, operands: [file] }: EditCall): EditTarget {
  const { 'data-dir': dataDir, 'wal-dir': walDir, output } = flags;
  if (dataDir !== undefined && file === undefined && output === undefined) return { dataDir, walDir };
  const hasResult = output !== undefined || flags['dry-run'];
  if (file !== undefined && dataDir === undefined && walDir === undefined && hasResult)
    return { file, output };
  throw new UsageError(
    'usage.arguments',
    `edit takes either a file with ${flagText('output')}, or ${flagText('data-dir')}`,
  );
}

async function readChanges({ flags, given }: EditCall): Promise<EditChanges> {
  const names = Object.keys(CHANGE_FLAGS);
  if (!names.some((name) => given.has(name)))
    throw new UsageError('usage.arguments', 'no change was named', {
      hint: `pass one of ${names.map(flagText).join(', ')}`,
    });
  // An unset shell variable must not select all keys, or pass as an edit without a change.
  for (const name of ['delete', 'revoke-lease', 'remove-member'] as const) {
    if (flags[name].includes(''))
      throw new UsageError('usage', `${flagText(name)} needs a value that is not empty`);
  }
  const { compact, password: user } = flags;
  if (compact !== undefined && !/^(?:latest|[1-9]\d{0,14})$/.test(compact))
    throw new UsageError('usage', `${flagText('compact')}: ${JSON.stringify(compact)} is not a revision`);
  const ids = (name: 'revoke-lease' | 'remove-member'): string[] =>
    flags[name].flatMap((text) => text.split(','));
  return {
    revokeLeases: ids('revoke-lease').map((id) =>
      id === 'expired' ? id : BigInt.asIntN(64, readId('revoke-lease', id)),
    ),
    deletePrefixes: flags.delete.map((prefix) => Buffer.from(prefix)),
    compact: compact === undefined || compact === 'latest' ? compact : Number(compact),
    disarm: flags.disarm,
    disableAuth: flags.auth === 'disable',
    removeMembers: ids('remove-member').map((id) => readId('remove-member', id)),
    password:
      user === undefined ? undefined : { user, password: await readPassword(`New password of ${user}: `) },
  };
}

function readId(flag: string, text: string): bigint {
  if (/^[0-9a-f]{1,16}$/i.test(text)) return BigInt(`0x${text}`);
  throw new UsageError('usage', `${flagText(flag)}: ${JSON.stringify(text)} is not a hex id`);
}

function editEntry(report: EditReport): ReportEntry {
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'output', field: 'Output', value: report.output ?? null },
    { json: 'before', field: 'Before', value: report.before ?? null },
    { json: 'dryRun', field: 'Dry run', value: report.isDryRun },
    {
      json: 'changes',
      field: 'Changes',
      column: 'changes',
      value: report.changes,
      cell: report.changes.join('; '),
    },
    { json: 'notes', field: 'Notes', value: report.notes },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'sizeBefore', field: 'Size before', column: 'before', ...sizeItem(report.sizeBeforeBytes) },
    { json: 'sizeAfter', field: 'Size after', column: 'after', ...sizeItem(report.sizeBytes) },
    { json: 'hashKV', field: 'HashKV', value: report.hashKv },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ];
}
