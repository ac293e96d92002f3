/** The `snapshot status` command. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import type { SupportedVersion } from '../../store/versions.ts';
import { defineOperation } from '../../ui/operation.ts';
import { choosePrinter, chooseFormat } from '../../ui/print/printer.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { Style } from '../../ui/style.ts';
import type { DatabaseSummary } from './status.ts';

const DIGEST_CODES: readonly ErrorCode[] = ['backup.digest', 'backup.size'];

/** Whether etcdutl counts the records of all buckets as keys, and omits the storage version. */
const COUNTS_ALL_RECORDS: Record<SupportedVersion, boolean> = { '3.5': true, '3.6': false, '3.7': false };

export const statusCommand = defineOperation({
  name: 'snapshot status',
  summary: 'Print hash, revision, key count, size and version of a snapshot or database',
  detail: 'Reads the file once, without locking or changing it. A SHA-256 mismatch is damage (exit code 3).',
  operands: { usage: '<file>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: {},
  ignoresConnection: true,
  isHashed: true,
  isInEtcdutl: true,
  examples: [
    ['snapshot status backup.db', 'summarize a backup'],
    ['snapshot status backup.db -w json', 'print JSON, with sizes in bytes'],
  ],
  callbacks: ['onSummary'],
  hasEtcdutlForm: true,
  load: async () => (await import('./status.ts')).status,
  async run(call, { perform }) {
    const { compat } = call.style;
    const onSummary = (summary: DatabaseSummary): void => {
      // The error about the SHA-256 takes the place of a JSON document.
      const isDamaged = summary.digest === 'mismatch' || summary.cut !== undefined;
      const isReplaced = isDamaged && !compat && chooseFormat(call) === 'json';
      if (!isReplaced && !call.flags.quiet)
        choosePrinter(call)({ entries: [describeSummary(summary, call.style)], isLabeled: true });
    };
    await perform({ onSummary }).catch(async (error: unknown) => {
      // etcdutl does not check the SHA-256.
      if (!compat || !(error instanceof ToolError) || !DIGEST_CODES.includes(error.code)) throw error;
      (await call.context()).log.warn({ path: call.operands[0] }, error.message);
    });
  },
});

/**
 * Returns the hash, revision, key count and size of a backup or database. Throws `CorruptError` for unreadable pages or
 * a wrong SHA-256, and `io.` errors.
 */
export const status = statusCommand.call;

/** Returns the columns of etcdutl. That of 3.5 counts the records of all buckets as keys, and has no storage version. */
function describeSummary(summary: DatabaseSummary, style: Style): ReportEntry {
  const { hash, revision, totalSize, version } = summary;
  const countsAllRecords = COUNTS_ALL_RECORDS[style.shapes];
  const keyCount = countsAllRecords ? summary.totalRecords : summary.totalKey;
  return [
    { json: 'hash', field: 'Hash', column: 'hash', value: hash, cell: hash.toString(16) },
    { json: 'revision', field: 'Revision', column: 'revision', value: revision },
    { json: 'totalKey', field: 'Keys', column: 'total keys', value: keyCount },
    {
      json: 'totalSize',
      field: 'Size',
      column: 'total size',
      value: totalSize,
      cell: humanizeBytes(totalSize),
    },
    ...(countsAllRecords ? [] : [{ json: 'version', field: 'Version', column: 'version', value: version }]),
  ];
}
