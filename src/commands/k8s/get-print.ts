/** Formats the rows that `k8s get` lists. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { KubeHead } from '../../format/kube/value.ts';
import type { ObjectRow } from './list.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';

export function describeRow({ namespace, name, kind, head, modRevision, sizeBytes }: ObjectRow): ReportEntry {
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
