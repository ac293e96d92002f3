/** The `k8s dump` command. */
import type { DumpedObject } from './dump.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeNotice } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openList } from '../../ui/print/list.ts';
import type { ReportEntry, Item } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { objectsOptions } from './flags.ts';

const FLAGS = {
  'write-out': {
    kind: 'text',
    short: 'w',
    words: ['jsonl', 'json', 'table', 'simple', 'fields'],
    default: 'jsonl',
    text: 'Set the output format; only jsonl and json include the objects',
  },
  namespace: SHARED_FLAGS.namespace,
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const dump = defineCommand({
  name: 'k8s dump',
  summary: 'Print Kubernetes objects with their storage metadata',
  detail:
    'Prints one JSON line per object: key, apiVersion, kind, namespace, name, revisions, version, lease, encoding and the stored object.',
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s dump backup.db > objects.jsonl', 'dump all objects for jq'],
    ['k8s dump backup.db secrets -n shop', 'dump the secrets of a namespace'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const list = openList(call);
  const [path = '', kind] = call.operands;
  const damage = new DamageReport();
  const options = { ...objectsOptions(call, damage.sink, { notice: writeNotice }), kind };
  const { dumpObjects } = await import('./dump.ts');
  await dumpObjects(path, options, await call.context(), (object) => list.add(describeObject(object)));
  list.end();
  return damage.finish(path);
}

function describeObject({ key, place, entry, value }: DumpedObject): ReportEntry {
  const { encoding, object, fields, text, stored, unknownFields, problem } = value;
  const { provider, providerVersion, keyName, keyId } = value;
  const items: Item[] = [
    { json: 'key', field: 'Key', column: 'key', value: key },
    { json: 'apiVersion', field: 'API version', column: 'api version', value: value.apiVersion ?? null },
    { json: 'kind', field: 'Kind', column: 'kind', value: value.kind ?? place.kind ?? null },
    { json: 'namespace', field: 'Namespace', column: 'namespace', value: place.namespace ?? null },
    { json: 'name', field: 'Name', column: 'name', value: place.name },
    {
      json: 'createRevision',
      field: 'Create revision',
      column: 'create revision',
      value: entry.createRevision,
    },
    { json: 'modRevision', field: 'Mod revision', column: 'mod revision', value: entry.modRevision },
    { json: 'version', field: 'Version', column: 'version', value: entry.version },
    { json: 'lease', field: 'Lease', column: 'lease', value: entry.lease },
    { json: 'encoding', field: 'Encoding', column: 'encoding', value: encoding },
  ];
  const more = {
    object,
    fields,
    text,
    stored,
    unknownFields,
    provider,
    providerVersion,
    keyName,
    keyId,
    problem,
  };
  for (const [json, part] of Object.entries(more)) if (part !== undefined) items.push({ json, value: part });
  return items;
}
