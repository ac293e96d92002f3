/** Formats the report of `bundle create`. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { formatId } from '../../format/ids.ts';
import type { Manifest } from '../../input/manifest.ts';
import type { CreateReport } from './bundle.ts';
import { labeledLine as line, tookLine } from '../../ui/print/text.ts';

/** Returns the text report. `output` names the bundle's destination. */
export function bundleText(report: CreateReport, output: string): string {
  const { source, manifest, container, sizeBytes, sha256, tookMs } = report;
  let text = `bundled ${source} as ${output}\n`;
  text += line('content', describeKind(manifest));
  text += line('revision', describeRevision(manifest));
  const isAlone = container === 'db.gz';
  if (manifest.log && !isAlone) {
    const { firstIndex, lastIndex, lastTerm } = manifest.log;
    const applied = manifest.consistentIndex ?? 0;
    const beyond = lastIndex > applied ? `, ${lastIndex - applied} beyond the database` : '';
    text += line('WAL', `entries ${firstIndex} to ${lastIndex} of term ${lastTerm}${beyond}`);
  }
  for (const { name, sizeBytes: size, cut } of isAlone ? manifest.parts.slice(0, 1) : manifest.parts) {
    const without = cut ? `; without ${humanizeBytes(cut.sizeBytes)}: ${cut.reason}` : '';
    text += line('part', `${name}, ${humanizeBytes(size)}${without}`);
  }
  for (const { code, message } of manifest.damage) text += line('DAMAGED', `${code}: ${message}`);
  if (isAlone) text += line('note', 'a .db.gz has no manifest: verify the database after the transfer');
  text += line('bundle', humanizeBytes(sizeBytes));
  text += line('note', 'it holds all secrets of the cluster');
  text += line('SHA-256', sha256.toString('hex'));
  return text + tookLine(tookMs);
}

function describeKind({ kind, storageVersion, memberName, memberId, clusterId }: Manifest): string {
  const parts = [
    `${kind} of ${storageVersion === undefined ? 'an unknown version' : `etcd ${storageVersion}`}`,
  ];
  if (memberId !== undefined)
    parts.push(`member ${[memberName, formatId(memberId)].filter(Boolean).join(' ')}`);
  if (clusterId !== undefined) parts.push(`cluster ${formatId(clusterId)}`);
  return parts.join(', ');
}

function describeRevision({ revision, compactRevision = -1, hashKv }: Manifest): string {
  if (revision === undefined || !hashKv) return 'unknown, because the database is damaged';
  const compacted = compactRevision < 0 ? '' : ` (compacted at ${compactRevision})`;
  return `${revision}${compacted}, hashKV ${hashKv.hash}`;
}
