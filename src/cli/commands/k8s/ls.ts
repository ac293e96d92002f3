/** The `k8s ls` command. */
import { humanizeBytes } from '../../../bytes/text/humanize.ts';
import type { KubeHead } from '../../../format/kube/value.ts';
import type { ObjectRow } from '../../../ops/inspect/k8s/ls.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import type { Flags } from '../../../library/flags.ts';
import { writeError } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { openList } from '../../print/list.ts';
import type { ReportEntry } from '../../print/report.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { describeNothing } from './absent.ts';
import { objectsOptions } from './input.ts';

const FLAGS = {
  namespace: SHARED_FLAGS.namespace,
  selector: SHARED_FLAGS.selector,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'k8s ls',
  summary: 'List Kubernetes objects in a backup, database or data directory',
  detail:
    'KIND is written as for kubectl: pods, po, deploy, pods,svc, widgets.example.com, all. Without it, every object is listed with the revision that last wrote it. For deleted objects, reports when they were deleted and the last revision that has them.',
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s ls backup.db', 'list all objects'],
    ['k8s ls backup.db pods -n shop', 'list the pods of a namespace'],
    ['k8s ls backup.db deploy,svc --rev 1200', 'list objects at an earlier revision'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const list = openList(call, { hasColumns: true });
  const [path = '', kind] = call.operands;
  const damage = new DamageReport();
  const options = { ...objectsOptions(call, damage.sink), kind };
  const { listObjects } = await import('../../../ops/inspect/k8s/ls.ts');
  const seen = await listObjects(path, options, await call.context(), (row) => list.add(describeRow(row)));
  list.end();
  if (seen.count === 0) writeError(describeNothing(seen, path, options));
  return damage.finish(path);
}

function describeRow({ namespace, name, kind, head, modRevision, sizeBytes }: ObjectRow): ReportEntry {
  const { encoding, apiVersion, creationTimestamp, provider, keyName } = head;
  return [
    {
      json: 'namespace',
      field: 'Namespace',
      column: 'namespace',
      value: namespace ?? null,
      cell: namespace ?? '<none>',
    },
    { json: 'name', field: 'Name', column: 'name', value: name },
    { json: 'kind', field: 'Kind', column: 'kind', value: kind },
    {
      json: 'apiVersion',
      field: 'API version',
      column: 'api version',
      value: apiVersion ?? null,
      cell: apiVersion ?? stateOf(head),
    },
    {
      json: 'creationTimestamp',
      field: 'Created',
      column: 'created',
      value: creationTimestamp ?? null,
      cell: creationTimestamp ?? '<unknown>',
    },
    { json: 'modRevision', field: 'Mod revision', column: 'mod revision', value: modRevision },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'encoding', field: 'Encoding', value: encoding },
    ...(encoding === 'encrypted'
      ? [
          { json: 'provider', field: 'Provider', value: provider ?? null },
          { json: 'keyName', field: 'Key name', value: keyName ?? null },
        ]
      : []),
  ];
}

/** Returns the placeholder for the version column of an object that cannot be decoded. */
function stateOf({ encoding, provider, keyName }: KubeHead): string {
  return encoding === 'encrypted' ? `<${provider} ${keyName}>` : `<${encoding}>`;
}
