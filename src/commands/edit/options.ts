/** The options of `edit`, and its library function. */
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { EditReport } from './edit.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import { keyDocument } from '../../ui/key-items.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry, sizeItem } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const EDIT_FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the backup to this new file; - is stdout, and .gz is gzip',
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
  disarm: { kind: 'boolean', text: 'Clear all alarms, such as NOSPACE' },
  'revoke-lease': {
    kind: 'list',
    isVerbatim: true,
    text: 'Revoke the lease with this hex id, or all that have expired, with their keys',
    words: ['expired'],
  },
  auth: { kind: 'choice', words: ['disable'], text: 'Change authentication' },
  password: { kind: 'text', text: 'Set the password of this user to the first line of standard input' },
  'accept-loss': {
    kind: 'boolean',
    text: 'Edit a member even if the result may lack writes, such as v2 keys',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
} as const satisfies Flags;

const FLAGS = {
  ...EDIT_FLAGS,
  'new-password': { kind: 'text', text: 'Set this password, in place of standard input' },
} as const satisfies Flags;

/** The options of {@link edit}. `password` names a user, and `newPassword` is the password to set. */
export type EditOptions = OptionsOf<typeof FLAGS>;

/**
 * Writes a changed backup of a backup or a stopped member. The result starts a new history, so all members must be
 * restored from it. Throws `edit.rejected`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export function edit(input: string, options: EditOptions): Promise<EditResult> {
  return callFunction({ flags: FLAGS, inputs: [input], options }, async (call, context) => {
    const { password: user, 'new-password': password } = call.flags;
    if ((user === undefined) !== (password === undefined))
      throw new UsageError('usage', 'the options password and newPassword go together');
    return documentOf(editEntry(await runEdit(input, call, async () => password!, context)));
  });
}

/** Calls `askPassword` if a password changes, and only after the other arguments were accepted. */
export async function runEdit(
  input: string,
  { flags }: FlagCall<typeof EDIT_FLAGS>,
  askPassword: (user: string) => Promise<string>,
  context: Context,
): Promise<EditReport> {
  const { output, password: user } = flags;
  const options = {
    output,
    walDir: flags['wal-dir'],
    isDryRun: flags['dry-run'],
    acceptsLoss: flags['accept-loss'],
  };
  const { editDatabase, editOutputOf } = await import('./edit.ts');
  const { parseChanges } = await import('./change-flags.ts');
  editOutputOf(input, options, context);
  const changes = parseChanges(flags);
  if (user !== undefined) changes.password = { user, password: await askPassword(user) };
  return await editDatabase(input, { ...options, changes }, context);
}

/** The report of {@link edit}, as `--json` prints it. */
export type EditResult = DocumentOf<ReturnType<typeof editEntry>>;

export function editEntry(report: EditReport) {
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'output', field: 'Output', value: report.output ?? null },
    { json: 'dryRun', field: 'Dry run', value: report.isDryRun },
    {
      json: 'changes',
      field: 'Changes',
      column: 'changes',
      value: report.changes,
      cell: report.changes.join('; '),
    },
    { json: 'deletedKeys', value: report.deletedKeys.map((key) => keyDocument(key)) },
    { json: 'deletedCount', field: 'Deleted keys', value: report.deletedCount },
    { json: 'notes', field: 'Notes', value: report.notes },
    { json: 'appliedIndex', field: 'Applied index', value: report.appliedIndex },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'sizeBefore', field: 'Size before', column: 'before', ...sizeItem(report.sizeBeforeBytes) },
    { json: 'sizeAfter', field: 'Size after', column: 'after', ...sizeItem(report.sizeBytes) },
    { json: 'hashKv', field: 'HashKV', value: report.hashKv },
    { json: 'command', field: 'Command', value: report.next ?? null },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
