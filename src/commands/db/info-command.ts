/** The `db info` command; the output matches `bbolt info`. */
import type { DatabaseInfo } from './info.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { chooseRowPrinter } from '../../ui/print/rows.ts';

export const info = defineCommand({
  name: 'db info',
  summary: 'Print the page size and other fields of the meta page',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db info backup.db', 'print the page size, as bbolt does'],
    ['db info /var/lib/etcd -w fields', 'print all fields for a data directory'],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const print = chooseRowPrinter<DatabaseInfo>(call, {
    text: ({ live }) => [`Page Size: ${live.pageSize}\n`],
    entry: entryOf,
  });
  const damage = new DamageReport();
  const { databaseInfo } = await import('./info.ts');
  print(await databaseInfo(path, { report: damage.sink }, await call.context()));
  return damage.finish(path);
}

function entryOf({ live, fileSize, isSealed }: DatabaseInfo): ReportEntry {
  const { pageSize, highWaterMark, txid, page, root, freelist } = live;
  return [
    { json: 'pageSize', field: 'Page size', column: 'page size', value: pageSize },
    { json: 'pageCount', field: 'Pages', column: 'pages', value: highWaterMark },
    { json: 'size', field: 'File size', column: 'file size', value: fileSize },
    { json: 'isBackup', field: 'SHA-256 at the end', value: isSealed },
    { json: 'txid', field: 'Transaction', column: 'transaction', value: txid },
    { json: 'meta', field: 'Live meta', column: 'meta', value: page },
    { json: 'root', field: 'Root page', column: 'root', value: root },
    {
      json: 'freelist',
      field: 'Freelist page',
      column: 'freelist',
      value: freelist ?? null,
      cell: String(freelist ?? '–'),
    },
  ];
}
