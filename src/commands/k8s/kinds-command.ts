/** The `k8s kinds` command. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { KindRow } from './kinds.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeNotice } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openList } from '../../ui/print/list.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { objectsOptions } from './flags.ts';

const FLAGS = {
  namespace: SHARED_FLAGS.namespace,
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const kinds = defineCommand({
  name: 'k8s kinds',
  summary: 'Show the count and size of Kubernetes objects by kind',
  detail: 'Lists the largest kinds first, with their stored API versions.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s kinds backup.db', 'count the objects in a backup'],
    ['k8s kinds backup.db -n shop', 'count the objects in a namespace'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const list = openList(call, { hasColumns: true });
  const [path = ''] = call.operands;
  const damage = new DamageReport();
  const { countKinds } = await import('./kinds.ts');
  const rows = await countKinds(
    path,
    objectsOptions(call, damage.sink, { notice: writeNotice }),
    await call.context(),
  );
  for (const row of rows) list.add(describeKind(row));
  list.end();
  return damage.finish(path);
}

function describeKind({ resource, apiVersion, kind, count, sizeBytes }: KindRow): ReportEntry {
  return [
    { json: 'resource', field: 'Resource', column: 'resource', value: resource },
    {
      json: 'apiVersion',
      field: 'API version',
      column: 'api version',
      value: apiVersion ?? null,
      cell: apiVersion ?? '<encrypted>',
    },
    { json: 'kind', field: 'Kind', column: 'kind', value: kind },
    { json: 'count', field: 'Objects', column: 'objects', value: count },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
  ];
}
