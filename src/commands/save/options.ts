/** The options of `save`, and its library function. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { FetchReport } from './fetch.ts';
import type { SaveReport } from './save.ts';
import { callFunction } from '../../ui/old-call.ts';
import { toOptions } from '../../ui/options.ts';
import { readConnectionOrHost, onlyMember } from '../../ui/connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, HOST_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const SAVE_FLAGS = {
  ...CONNECTION_FLAGS,
  ...HOST_FLAGS,
  'data-dir': SHARED_FLAGS['data-dir'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the backup to this new file; - is stdout, and .gz is gzip',
    isRequired: true,
  },
  'target-version': SHARED_FLAGS['target-version'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': { kind: 'boolean', text: 'Save what is left, even if the last writes of the WAL are lost' },
} as const satisfies Flags;

/** The options of {@link save}. */
export type SaveOptions = OptionsOf<typeof SAVE_FLAGS>;

/**
 * Saves a backup of the stopped member in `dataDir`, or of a running server. `size` is the size before compression.
 * Throws `rpc.status`, `restore.target-exists`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export function save(options: SaveOptions): Promise<SaveResult> {
  const inputs = options?.dataDir === undefined ? [] : [options.dataDir];
  return callFunction({ flags: SAVE_FLAGS, inputs, options }, async (call, context) => {
    const report = await runSave(call, context);
    return 'endpoint' in report ? documentOf(fetchEntry(report)) : documentOf(saveEntry(report));
  });
}

/** Flags that apply only to a stopped member. */
const OFFLINE_FLAGS = [
  'wal-dir',
  'target-version',
  'ignore-cluster-id',
  'keep-tail',
  'accept-loss',
  'verbose',
];

export async function runSave(
  call: FlagCall<typeof SAVE_FLAGS>,
  context: Context,
): Promise<SaveReport | FetchReport> {
  const { flags, given } = call;
  const { 'data-dir': dataDir, output } = flags;
  if (dataDir !== undefined && flags.endpoints.length === 0) {
    const options = {
      dataDir,
      output,
      walDir: flags['wal-dir'],
      targetVersion: flags['target-version'],
      ignoreClusterId: flags['ignore-cluster-id'],
      keepTail: flags['keep-tail'],
      acceptsLoss: flags['accept-loss'],
    };
    const { saveSnapshot } = await import('./save.ts');
    return await saveSnapshot(options, context);
  }
  const server =
    dataDir === undefined
      ? onlyMember(await readConnectionOrHost(toOptions(SAVE_FLAGS, flags), context))
      : undefined;
  if (server === undefined) {
    throw new UsageError(
      'usage.arguments',
      `snapshot save takes either ${flagText('endpoints')} or ${flagText('data-dir')}`,
      { hint: 'use the endpoint of a running server, or the data directory of a stopped one' },
    );
  }
  const offline = OFFLINE_FLAGS.find((name) => given.has(name) && given.get(name) !== 'false');
  if (offline)
    throw new UsageError('usage.arguments', `${flagText(offline)} requires ${flagText('data-dir')}`);
  const { fetchSnapshot } = await import('./fetch.ts');
  const { warnWithoutLeader } = await import('../../client/member-choice.ts');
  const report = await fetchSnapshot({ ...server, output }, context);
  await warnWithoutLeader(server, context);
  return report;
}

/** The report of {@link save}, as `--json` prints it. */
export type SaveResult = DocumentOf<ReturnType<typeof saveEntry>> | DocumentOf<ReturnType<typeof fetchEntry>>;

export function saveEntry(report: SaveReport) {
  const { from, to, lastIndex, counts, rejected, sizeBytes } = report;
  return [
    { json: 'path', field: 'Path', column: 'path', value: report.path },
    { json: 'output', field: 'Output', column: 'output', value: report.output },
    { json: 'verdict', field: 'Verdict', value: report.verdict },
    { json: 'walEnds', value: report.walEnds ? { ...report.walEnds } : null },
    { json: 'limits', value: report.limits },
    { json: 'valuesWithoutChecksum', field: 'Values without checksum', value: report.uncoveredCount ?? null },
    { json: 'base', field: 'Base', value: report.base },
    { json: 'warnings', value: report.warnings },
    { json: 'consistentIndex', field: 'Consistent index', column: 'database at', value: from },
    { json: 'appliedIndex', field: 'Applied index', column: 'applied to', value: to },
    { json: 'lastIndex', field: 'Last index', column: 'log ends at', value: lastIndex },
    { json: 'databaseRevision', field: 'Database revision', value: report.revisionBefore },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'requests', field: 'Requests', value: Object.fromEntries(counts) },
    {
      json: 'rejected',
      value: rejected.map(({ index, what, reason }) => ({ index, what, reason })),
    },
    { field: 'Without effect', value: rejected.length },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'hash', field: 'Hash', value: report.hash },
    { json: 'sha256', field: 'SHA-256', value: Buffer.from(report.sha256).toString('hex') },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}

export function fetchEntry(report: FetchReport) {
  const { sizeBytes } = report;
  return [
    { json: 'endpoint', field: 'Endpoint', column: 'endpoint', value: report.endpoint },
    { json: 'output', field: 'Output', column: 'output', value: report.output },
    { json: 'serverVersion', field: 'Server version', column: 'version', value: report.serverVersion ?? '' },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'keys', field: 'Keys', column: 'keys', value: report.keyCount },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'sha256', field: 'SHA-256', value: Buffer.from(report.sha256).toString('hex') },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
