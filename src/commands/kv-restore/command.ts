/** The `kv restore` command. */
import { option, type ShellText } from '../../base/text/shell.ts';
import { OPTIONAL_HOST_FLAGS } from '../../host/flags.ts';
import { isLocalDirectory } from '../../input/operand.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeReport } from '../../ui/output.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { dryRunText, type NextRun, outcomeText, previewText } from './print.ts';
import type { KvRestoreResult } from './types.ts';

const FLAGS = {
  'range-end': { kind: 'text', position: 2, text: 'End the range before this key' },
  prefix: SHARED_FLAGS.prefix,
  'to-prefix': { kind: 'text', text: 'Write the keys under this prefix instead' },
  'delete-extra': {
    kind: 'boolean',
    text: 'Also delete the keys under the target prefix that the input lacks',
  },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  if: {
    kind: 'choice',
    words: ['absent', 'unchanged', 'any'],
    text: 'Write a key only if it is absent (the default), or unchanged since --preview-rev',
  },
  'preview-rev': {
    kind: 'integer',
    min: 1,
    text: 'Skip keys that are no longer as at this cluster revision, which --dry-run prints',
  },
  'preview-id': {
    kind: 'text',
    text: 'Fail unless the cluster and the keys are those of the dry run that printed this id',
  },
  leases: {
    kind: 'choice',
    words: ['recreate', 'drop'],
    text: 'Grant new leases for the keys that had one, or drop them',
  },
  record: {
    kind: 'text',
    writes: 'plain',
    default: 'kv-restore.jsonl',
    text: 'Append the writes, the old values and the new leases to this private file',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
  ...OPTIONAL_HOST_FLAGS,
} as const satisfies Flags;

export const kvRestoreCommand = defineOperation({
  name: 'kv restore',
  summary: 'Write keys from a file back into a running cluster',
  detail: [
    'Prints a preview against the live keys, and then writes in small transactions. By default no existing key is overwritten. The key of a lock or an election, NAME/LEASE-ID, is skipped.',
    '--dry-run prints the command for the real run, which is tied to the reviewed cluster, keys and revision. After an interruption, run the same command again.',
    '--delete-extra makes the prefix equal to that of the input. It implies --if unchanged, and its dry run lists every key to delete. It deletes no key with a lease, and refuses an input that may lack keys. Both it and --to-prefix refuse Kubernetes objects.',
    'Finally, it reads every selected key. Exits with 0 only if each is equal, is listed as kept or skipped, or has a later write from a client. Exits with 4 if another client changed a key first, and with 1 if a key is missing for another reason, such as its size.',
  ],
  operands: { usage: '<file|dir> <key> [range_end]', min: 2, max: 3, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    [
      'kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379 --dry-run',
      'preview the restore of a prefix',
    ],
    ['kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379', 'bring back the deleted keys'],
    [
      'kv restore backup.db app/ --prefix --delete-extra --endpoints etcd:2379 --dry-run',
      'review a rollback of a prefix',
    ],
    ['kv restore backup.db app/ --prefix --to-prefix staging/ --endpoints etcd:2379', 'copy a prefix'],
    [
      'kv restore backup.db mode --rev 1200 --if unchanged --endpoints etcd:2379 --dry-run',
      'review setting a key back to an earlier value',
    ],
  ],
  callbacks: ['onPreview'],
  load: async () => (await import('./kv-restore.ts')).kvRestore,
  inputCount: 2,
  text(result, call) {
    // Without --quiet, the preview is printed before the first write.
    const preview = call.flags.quiet ? previewText(result, listInputFlags(call)) : '';
    return (
      preview +
      (result.dryRun ? dryRunText(describeNextRun(call, result)) : outcomeText(result, call.flags.if))
    );
  },
  status({ missedKeys }) {
    if (missedKeys.length === 0) return 'good';
    return missedKeys.every(({ reason }) => reason === 'conflict') ? 'refused' : 'failed';
  },
  async run(call, { perform, print }) {
    const showsPreview = chooseFormat(call) === 'simple' && !call.flags.quiet;
    const result = await perform(
      showsPreview ? { onPreview: (preview) => writeReport(previewText(preview, listInputFlags(call))) } : {},
    );
    return print(result.dryRun ? { ...result, ...describeNextRun(call, result) } : result);
  },
});

/**
 * Writes keys of a backup to a running cluster. Check `complete` or `missedKeys`, because a key that was not written is
 * not an error. After a dry run, pass on its `previewRev` and `previewId`. Throws `rpc.status`, `kv.preview`, `kv.incomplete`, `kv.kubernetes` and `CorruptError`.
 */
export const kvRestore = kvRestoreCommand.call;

function listInputFlags({ given }: CommandCall<typeof FLAGS>): ShellText[] {
  const inputFlags = [...given].filter(([name]) => ['backups', 'wal-dir', 'identity'].includes(name));
  return inputFlags.map(([name, value]) => option(name, value));
}

/** Returns the command that writes what a dry run has shown. It never contains a password. */
function describeNextRun(
  { flags, given, operands, line }: CommandCall<typeof FLAGS>,
  preview: KvRestoreResult,
): NextRun {
  const changed: Record<string, string | null> = {
    'dry-run': null,
    'write-out': given.get('write-out') ?? null,
  };
  const notes: string[] = [];
  if (given.has('password') || given.get('user')?.includes(':')) notes.push('Set ETCDCTL_PASSWORD first.');
  if (preview.leasedCount > 0 && flags.leases === undefined) {
    changed['leases'] = 'recreate';
    notes.push(`Keys that had a lease will expire again; ${flagText('leases')} drop keeps them forever.`);
  }
  // A time such as `1h ago`, and the end of a member, both advance between the two runs. In a folder, the revision of a
  // time can also be that of a later history.
  if (preview.untilAt !== null) changed['until'] = preview.untilAt;
  const isLatest = flags.rev === 0 && flags.until === undefined;
  if (isLatest && isLocalDirectory(operands[0]!)) changed['rev'] = String(preview.sourceRevision);
  if (flags.if === 'any')
    notes.push(`${flagText('if')} any also overwrites every change since this preview.`);
  if (preview.previewRev !== null) changed['preview-rev'] = String(preview.previewRev);
  changed['preview-id'] = preview.previewId;
  return { next: [repeatCommand(line, { flags: changed })], notes };
}
