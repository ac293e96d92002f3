/** The `db iterate-bucket` command. */
import type { DecodedRow } from './decoded-row.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { formatText, quotedParts } from './byte-format.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { openRows } from '../../ui/print/rows.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  limit: SHARED_FLAGS.limit,
  decode: { kind: 'boolean', text: "Decode the records of etcd's buckets" },
} as const satisfies Flags;

export const iterateBucket = defineCommand({
  name: 'db iterate-bucket',
  summary: 'Print the records of a bucket in reverse order',
  detail: 'Matches etcd-dump-db, but opens the file read-only.',
  operands: { usage: '<file> <bucket>...', min: 2, max: Infinity, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['db iterate-bucket backup.db key --decode --limit 10', 'print the last ten revisions'],
    ['db iterate-bucket backup.db meta --decode', 'print the consistent index, term and versions'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const [path, ...bucketPath] = call.operands;
  const rows = openRows<DecodedRow>(call, {
    *text({ text }) {
      for (const part of text) {
        if (typeof part === 'string') yield part;
        else yield* quotedParts(part);
      }
      yield '\n';
    },
    entry: entriesOf(),
  });
  const damage = new DamageReport();
  const options = {
    report: damage.sink,
    bucketPath,
    limit: call.flags.limit,
    isDecoded: call.flags.decode,
    onRow: (row: DecodedRow) => rows.add(row),
  };
  const { iterateBucket: readRows } = await import('./iterate-bucket.ts');
  await readRows(path!, options, await call.context());
  rows.end();
  return damage.finish(path!);
}

/**
 * Returns a function that converts rows to report entries. The first row determines the columns. If a later row lacks
 * one of those fields because it is damaged, its cell is left empty.
 */
function entriesOf(): (row: DecodedRow) => ReportEntry {
  let columns: string[] | undefined;
  return ({ fields }) => {
    columns ??= Object.keys(fields);
    return columns.map((name) => {
      const column = name.replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
      const value = fields[name];
      if (value === undefined) return { column, value: '' };
      const text = value instanceof Uint8Array ? formatText(value, 'auto') : value;
      return { json: name, field: name, column, value: text };
    });
  };
}
