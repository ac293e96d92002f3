/** The options of `kv restore`, and its library function. */
import type { ShellText } from '../../base/text/shell.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { RestoreKeysOptions, RestoreKeysReport } from './kv-restore.ts';
import type { KeyAction } from './plan.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { callFunction } from '../../ui/old-call.ts';
import { toOptions } from '../../ui/options.ts';
import { askedCluster, readConnectionOrHost } from '../../ui/connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { assertHostFlag } from '../../ui/host-flags.ts';
import { keyRangeOf } from '../../ui/key-range.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, OPTIONAL_HOST_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

export const KV_RESTORE_FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  if: {
    kind: 'choice',
    words: ['absent', 'unchanged', 'any'],
    default: 'absent',
    text: 'Write a key only if it is absent, or unchanged since --preview-rev',
  },
  'preview-rev': {
    kind: 'integer',
    min: 1,
    text: 'Skip keys that are no longer as at this cluster revision, which --dry-run prints',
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
    text: 'Append the writes and the new leases to this file',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
  ...OPTIONAL_HOST_FLAGS,
} as const satisfies Flags;

/** The options of {@link kvRestore}. */
export type KvRestoreOptions = OptionsOf<typeof KV_RESTORE_FLAGS>;

/** Writes keys of a backup to a running cluster. Keys that were not written are in `missedKeys`. After a dry run, pass `clusterRevision` as `previewRev`. Throws `rpc.status`, `kv.preview` and `CorruptError`. */
export function kvRestore(input: string, key: string, options: KvRestoreOptions): Promise<KvRestoreResult> {
  return callFunction(
    { flags: KV_RESTORE_FLAGS, inputs: [input], words: [key], options },
    async (call, context) => {
      const { restoreKeys } = await import('./kv-restore.ts');
      const own = await readRestoreKeysOptions(key, call, context);
      return documentOf(restoredKeysEntry(await restoreKeys(input, own, context), own));
    },
  );
}

export async function readRestoreKeysOptions(
  key: string,
  call: FlagCall<typeof KV_RESTORE_FLAGS>,
  context: Context,
): Promise<RestoreKeysOptions> {
  const { flags } = call;
  assertHostFlag(flags);
  const server = flags.host
    ? await readConnectionOrHost(toOptions(KV_RESTORE_FLAGS, flags), context)
    : askedCluster(flags, call.environment);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `kv restore needs ${flagText('endpoints')} or ${flagText('host')}`,
    );
  return {
    range: scanOf(keyRangeOf({ key, end: undefined }, { prefix: flags.prefix, 'from-key': false })),
    revision: flags.rev,
    until: readUntil(flags, context.notice),
    walDir: flags['wal-dir'],
    server,
    guard: flags.if,
    previewRevision: flags['preview-rev'],
    leases: flags.leases,
    record: flags.record,
    isDryRun: flags['dry-run'],
  };
}

/** The report of {@link kvRestore}, as `--json` prints it. */
export type KvRestoreResult = DocumentOf<ReturnType<typeof restoredKeysEntry>>;

function keyFields(key: Uint8Array): { key: string; keyBase64: string } {
  return { key: Buffer.from(key).toString(), keyBase64: Buffer.from(key).toString('base64') };
}

export function restoredKeysEntry(
  report: RestoreKeysReport,
  { record, isDryRun }: Pick<RestoreKeysOptions, 'record' | 'isDryRun'>,
  next?: { command: ShellText; previewRevision: number | undefined },
) {
  const { preview, missed } = report;
  const kept = preview.examples.filter(({ action }) => action === 'keep');
  const counts = (Object.entries(preview.counts) as [KeyAction, number][]).map(([action, value]) => ({
    json: action,
    field: action,
    column: action,
    value,
  }));
  return [
    { json: 'dryRun', field: 'Dry run', value: isDryRun },
    { json: 'sourceRevision', field: 'Source revision', value: preview.sourceRevision },
    { json: 'clusterRevision', field: 'Cluster revision', value: preview.clusterRevision },
    ...counts,
    { json: 'kubernetesObjects', field: 'Kubernetes objects', value: preview.kubernetesCount },
    { json: 'written', field: 'Written', column: 'written', value: report.writtenCount },
    { json: 'revision', field: 'Revision', value: report.revision },
    { json: 'equal', field: 'Equal', value: report.equalCount },
    { json: 'changedAfterWrite', field: 'Changed after write', value: report.changedCount },
    { json: 'missed', field: 'Missed', column: 'missed', value: missed.length },
    { json: 'complete', field: 'Complete', value: !isDryRun && missed.length === 0 },
    { json: 'keptKeys', value: kept.map(({ key }) => keyFields(key)) },
    { json: 'missedKeys', value: missed.map(({ key, reason }) => ({ ...keyFields(key), reason })) },
    { json: 'record', field: 'Record', value: isDryRun ? null : record },
    { json: 'previewRevision', field: 'Preview revision', value: next?.previewRevision ?? null },
    { json: 'command', field: 'Command', value: next?.command ?? null },
  ] as const satisfies ReportEntry;
}
