/** The options of `backup`, and its library function. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { Context } from '../../context.ts';
import type { BackupReport } from './backup.ts';
import { callFunction } from '../../ui/old-call.ts';
import { toOptions } from '../../ui/options.ts';
import { readConnectionOrHost } from '../../ui/connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, HOST_FLAGS } from '../../ui/shared-flags.ts';

export const BACKUP_FLAGS = {
  keep: { kind: 'integer', min: 1, text: 'Keep this many backups of the cluster (default: all)' },
  'encrypt-to': { kind: 'list', text: 'Encrypt to this public key of age, age1…; may be repeated' },
  ...HOST_FLAGS,
  ...CONNECTION_FLAGS,
  endpoints: {
    ...CONNECTION_FLAGS.endpoints,
    text: 'Use a healthy one of these members (env ETCDCTL_ENDPOINTS)',
  },
} as const satisfies Flags;

/** The options of {@link backup}. */
export type BackupOptions = OptionsOf<typeof BACKUP_FLAGS>;

/**
 * Stores a dated backup in a directory or at an `s3://` prefix, and prunes older ones. Throws `rpc.status`,
 * `backup.unhealthy`, `CorruptError` and `s3.` errors if no good backup was stored. `failure` is the code of a later one.
 */
export function backup(destination: string, options: BackupOptions = {}): Promise<BackupResult> {
  return callFunction(
    { flags: BACKUP_FLAGS, inputs: [], words: [destination], options },
    async (call, context) => documentOf(backupJobEntry(await runBackup(destination, call, context))),
  );
}

export async function runBackup(
  destination: string,
  call: FlagCall<typeof BACKUP_FLAGS>,
  context: Context,
): Promise<BackupReport> {
  const server = await readConnectionOrHost(toOptions(BACKUP_FLAGS, call.flags), context);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `backup needs ${flagText('endpoints')}, because this host has no etcd`,
      {
        hint: 'pass the client URLs of the members, or set ETCDCTL_ENDPOINTS',
      },
    );
  // An unset variable in the shell must not turn the encryption off.
  if (call.given.get('encrypt-to') === '')
    throw new UsageError('usage', `${flagText('encrypt-to')} is empty`);
  const { keep, 'encrypt-to': recipients } = call.flags;
  const { takeBackup } = await import('./backup.ts');
  return await takeBackup({ ...server, destination, keep, recipients }, context);
}

/** The report of {@link backup}, as `--json` prints it. */
export type BackupResult = DocumentOf<ReturnType<typeof backupJobEntry>>;

export function backupJobEntry(report: BackupReport) {
  const { sizeBytes } = report;
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'endpoint', field: 'Endpoint', value: report.endpoint },
    { json: 'clusterId', field: 'Cluster', value: formatId(report.clusterId) },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'keys', field: 'Keys', column: 'keys', value: report.keyCount },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'pruned', field: 'Pruned', value: report.pruned },
    { json: 'kept', field: 'Kept', column: 'kept', value: report.keptCount },
    { json: 'warnings', value: report.warnings },
    { json: 'failure', field: 'Failure', value: report.failure?.code ?? null },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
