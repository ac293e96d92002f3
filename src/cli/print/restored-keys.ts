/** Formats the preview and the report of `kv restore`. */
import { plural } from '../../bytes/humanize.ts';
import { showBytes } from '../../bytes/order.ts';
import { pathArgument } from '../../bytes/shell.ts';
import type {
  KeyAction,
  KeysPreview,
  RestoreKeysOptions,
  RestoreKeysReport,
} from '../../ops/cluster/restore-keys.ts';
import { flagText } from '../flags.ts';
import { labeledLine as line } from './maintenance.ts';
import type { ReportEntry } from './report.ts';

type Options = Pick<RestoreKeysOptions, 'server' | 'guard' | 'record' | 'isDryRun'>;

export function previewText(preview: KeysPreview, path: string, { server, guard }: Options): string {
  const { sourceRevision, clusterRevision, counts, examples, leasedCount, kubernetesCount } = preview;
  const reasons: Record<KeyAction, string> = {
    create: 'absent in the cluster',
    overwrite: 'different in the cluster',
    keep:
      guard === 'absent'
        ? `different in the cluster; pass ${flagText('if')} unchanged to overwrite`
        : 'changed or deleted since the first preview',
    same: 'equal in the cluster',
    done: 'written by an earlier run',
  };
  const endpoints = [server.endpoint, ...(server.fallbacks ?? [])].join(',');
  let text = `preview of ${path} at revision ${sourceRevision} against ${endpoints} at revision ${clusterRevision}\n`;
  for (const [action, reason] of Object.entries(reasons) as Array<[KeyAction, string]>) {
    if (counts[action] > 0) text += line(action, `${plural(counts[action], 'key')}, ${reason}`);
    const shown = examples.filter((example) => example.action === action);
    for (const { key } of shown) text += line('', `  ${showBytes(key)}`);
    if (shown.length > 0 && counts[action] > shown.length)
      text += line('', `  and ${counts[action] - shown.length} more`);
  }
  if (leasedCount > 0) text += line('leases', `${plural(leasedCount, 'key')} had a lease`);
  if (kubernetesCount === 0) return text;
  const extract = `etcdkit k8s extract ${pathArgument(path)} KIND -n NAMESPACE --rev ${sourceRevision} --apply-ready -o DIR`;
  return (
    text +
    line(
      'warning',
      `writing ${plural(kubernetesCount, 'Kubernetes object')} directly bypasses the checks of UIDs and owners`,
    ) +
    line('', `prefer: ${extract}, then kubectl apply -f DIR`)
  );
}

export function restoredKeysText(
  { writtenCount, conflictCount, conflicts, revision }: RestoreKeysReport,
  { isDryRun, record }: Options,
): string {
  if (isDryRun) return `nothing was written; run it again without ${flagText('dry-run')}\n`;
  const written =
    writtenCount > 0
      ? `restored ${plural(writtenCount, 'key')}, up to revision ${revision}; the record is ${record}\n`
      : 'no key was written\n';
  if (conflictCount === 0) return written;
  return (
    written +
    line('skipped', `${plural(conflictCount, 'key')}, changed by another client since the preview`) +
    conflicts.map((key) => line('', `  ${showBytes(key)}`)).join('') +
    (conflictCount > conflicts.length
      ? line('', `  and ${conflictCount - conflicts.length} more, listed in ${record}`)
      : '')
  );
}

/** Returns the entry for `json`, `table` and `fields`. */
export function restoredKeysEntry(report: RestoreKeysReport, { record, isDryRun }: Options): ReportEntry {
  const { preview } = report;
  const counts = Object.entries(preview.counts).map(([action, value]) => ({
    json: action,
    field: action,
    column: action,
    value,
  }));
  return [
    { json: 'dryRun', field: 'Dry run', value: isDryRun },
    { json: 'sourceRevision', field: 'Source revision', value: preview.sourceRevision },
    { json: 'clusterRevision', field: 'Cluster revision', value: preview.clusterRevision },
    ...counts,
    { json: 'kubernetesObjects', field: 'Kubernetes objects', value: preview.kubernetesCount },
    { json: 'written', field: 'Written', column: 'written', value: report.writtenCount },
    { json: 'conflicts', field: 'Conflicts', column: 'conflicts', value: report.conflictCount },
    { json: 'revision', field: 'Revision', value: report.revision },
    { json: 'record', field: 'Record', value: isDryRun ? null : record },
  ];
}
