/** The `snapshot status` command. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { DIGEST_MISMATCH } from '../../format/backup/trailer.ts';
import type { StatusReport } from './status.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import type { Item, Report } from '../../ui/report-entry.ts';
import { ETCDUTL_TRAITS, type Style } from '../../ui/style.ts';

export const status = defineCommand({
  name: 'snapshot status',
  summary: 'Print hash, revision, key count, size and version of a backup or database',
  detail: 'Reads the file once, without locking or changing it. A SHA-256 mismatch is damage (exit code 3).',
  operands: { usage: '<file>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: {},
  ignoresConnection: true,
  isHashed: true,
  examples: [
    ['snapshot status backup.db', 'summarize a backup'],
    ['snapshot status backup.db -w json', 'print JSON, with sizes in bytes'],
  ],
  run,
});

async function run(call: CommandCall): Promise<void> {
  const print = choosePrinter(call);
  const path = call.operands[0]!;
  const context = await call.context();
  const { assertSealed, snapshotStatus } = await import('./status.ts');
  const report = await snapshotStatus(path, context);
  const isChanged = report.digest === 'mismatch';
  // etcdutl does not check the SHA-256. Otherwise the error takes the place of a JSON document.
  if (!isChanged || call.style.compat || formatOf(call) !== 'json') print(describeStatus(report, call.style));
  if (!call.style.compat) assertSealed(report, path);
  else if (isChanged) context.log.warn({ path }, DIGEST_MISMATCH);
}

/**
 * Builds the report. In the format of etcdutl 3.5, the key count includes the records of all buckets, and the storage
 * version is omitted.
 */
function describeStatus(report: StatusReport, style: Style): Report {
  const { countsAllRecords } = ETCDUTL_TRAITS[style.shapes];
  const keyCount = countsAllRecords ? report.totalRecords : report.totalKey;
  const entry: Item[] = [
    { json: 'hash', field: 'Hash', column: 'hash', value: report.hash, cell: report.hash.toString(16) },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'totalKey', field: 'Keys', column: 'total keys', value: keyCount },
    {
      json: 'totalSize',
      field: 'Size',
      column: 'total size',
      value: report.totalSize,
      cell: humanizeBytes(report.totalSize),
    },
  ];
  if (!countsAllRecords)
    entry.push({ json: 'version', field: 'Version', column: 'version', value: report.version });
  return { entries: [entry], isLabeled: true };
}
