/** The text of `bundle create`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { detectOutputForm } from '../../output/name.ts';
import { labeledLine as line } from '../../ui/print/text.ts';
import { holdsOnlyDatabase } from './container.ts';
import type { BundleCreateResult } from './create.ts';

export function bundleText(result: BundleCreateResult): string {
  const { output, wal, parts } = result;
  const target =
    output !== null && detectOutputForm(output) === 'stdout' ? 'stdout' : (output ?? result.toCommand);
  let text = `${escapeControls(`bundled ${result.paths[0] ?? result.endpoint} as ${target}`)}\n`;
  text += line('content', describeKind(result));
  text += line('revision', describeRevision(result));
  const isAlone = holdsOnlyDatabase(result.container);
  if (wal && !isAlone) {
    const { firstIndex, lastIndex, lastTerm } = wal;
    const applied = result.consistentIndex ?? 0;
    const beyond = lastIndex > applied ? `, ${lastIndex - applied} beyond the database` : '';
    text += line('WAL', `entries ${firstIndex} to ${lastIndex} of term ${lastTerm}${beyond}`);
  }
  for (const { name, sizeBytes, cutBytes, cutReason } of isAlone ? parts.slice(0, 1) : parts) {
    const without = cutBytes === null ? '' : `; without ${humanizeBytes(cutBytes)}: ${cutReason}`;
    text += line('part', `${name}, ${humanizeBytes(sizeBytes)}${without}`);
  }
  for (const { code, message } of result.recordedDamage) text += line('DAMAGED', `${code}: ${message}`);
  if (isAlone)
    text += line('note', `a .${result.container} has no manifest: verify the database after the transfer`);
  text += line('bundle', humanizeBytes(result.sizeBytes));
  text += line('note', 'it holds all secrets of the cluster');
  return text + line('SHA-256', result.sha256);
}

function describeKind({ kind, storageVersion, name, memberId, clusterId }: BundleCreateResult): string {
  const parts = [`${kind} of ${storageVersion === null ? 'an unknown version' : `etcd ${storageVersion}`}`];
  if (memberId !== null) parts.push(`member ${[name, memberId].filter(Boolean).join(' ')}`);
  if (clusterId !== null) parts.push(`cluster ${clusterId}`);
  return parts.join(', ');
}

function describeRevision({ revision, compactRevision, hashKv }: BundleCreateResult): string {
  if (revision === null || hashKv === null) return 'unknown, because the database is damaged';
  const compacted =
    compactRevision === null || compactRevision < 0 ? '' : ` (compacted at ${compactRevision})`;
  return `${revision}${compacted}, hashKV ${hashKv}`;
}
