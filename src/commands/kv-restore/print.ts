/** Formats the preview and the report of `kv restore`. */
import { showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { MissReason, RestoreKeysOptions, RestoreKeysReport } from './kv-restore.ts';
import type { KeyAction, KeysPreview } from './plan.ts';
import { flagText } from '../../ui/flags.ts';
import { dataLine, labeledLine as line, stepLines, wrapped } from '../../ui/print/text.ts';

type Options = Pick<RestoreKeysOptions, 'server' | 'guard' | 'record' | 'isDryRun'>;

/** The real run that follows a dry run. */
export interface NextRun {
  command: ShellText;
  /** Revision that the command takes as its guard. Undefined if it has no guard. */
  previewRevision: number | undefined;
  /** Lines to read before running the command. */
  notes: string[];
}

const MISS_REASONS: Readonly<Record<MissReason, readonly [label: string, text: string]>> = {
  conflict: ['skipped', 'changed or deleted by another client since the preview'],
  'too-large': ['too large', "above the server's --max-request-bytes"],
  expired: ['expired', 'written, but the new lease has already ended'],
  lost: ['lost', 'written, but the cluster has an older state'],
};

export function previewText(preview: KeysPreview, path: string, { server }: Options): string {
  const { sourceRevision, clusterRevision, counts, examples, leasedCount, kubernetesCount } = preview;
  const reasons: Record<KeyAction, string> = {
    create: 'absent in the cluster',
    overwrite: 'different in the cluster',
    keep: `different in the cluster; ${flagText('if')} unchanged overwrites`,
    conflict: 'changed or deleted since the reviewed preview',
    same: 'equal in the cluster',
  };
  const endpoints = [server.endpoint, ...(server.fallbacks ?? [])].join(',');
  let text = wrapped(
    '',
    `preview of ${path} at revision ${sourceRevision} against ${endpoints} at revision ${clusterRevision}`,
    2,
  );
  for (const [action, reason] of Object.entries(reasons) as Array<[KeyAction, string]>) {
    if (counts[action] > 0) text += line(action, `${plural(counts[action], 'key')}, ${reason}`);
    const shown = examples.filter((example) => example.action === action);
    for (const { key } of shown) text += dataLine('', `  ${showBytes(key)}`);
    if (shown.length > 0 && counts[action] > shown.length)
      text += dataLine('', `  and ${counts[action] - shown.length} more`);
  }
  if (leasedCount > 0) text += line('leases', `${plural(leasedCount, 'key')} had a lease`);
  if (kubernetesCount === 0) return text;
  const extract = sh`etcdkit k8s extract ${argument(path)} KIND -n NAMESPACE --rev ${sourceRevision} --apply-ready -o DIR`;
  return (
    text +
    line(
      'warning',
      `writing ${plural(kubernetesCount, 'Kubernetes object')} directly bypasses the checks of UIDs and owners`,
    ) +
    line('', `prefer manifests, for kubectl apply: ${extract}`)
  );
}

export function dryRunText({ command, notes }: NextRun): string {
  return (
    ['nothing was written', ...notes].map((note) => wrapped('', note, 2)).join('') +
    stepLines('To write these keys', command)
  );
}

export function restoredKeysText(report: RestoreKeysReport, { record, guard }: Options): string {
  const { writtenCount, revision, equalCount, changedCount, missed } = report;
  const keyCount = Object.values(report.preview.counts).reduce((sum, count) => sum + count);
  let text =
    writtenCount > 0
      ? `wrote ${plural(writtenCount, 'key')}, up to revision ${revision}; the record is ${record}\n`
      : 'no key was written\n';
  const keptCount = keyCount - equalCount - changedCount - missed.length;
  const parts = [`${equalCount} equal`];
  if (keptCount > 0) parts.push(`${keptCount} kept`);
  if (changedCount > 0) parts.push(`${changedCount} changed by a client after the write`);
  text += line('read back', `${plural(keyCount, 'key')}: ${parts.join(', ')}`);
  for (const [reason, [label, why]] of Object.entries(MISS_REASONS)) {
    const keys = missed.filter((miss) => miss.reason === reason);
    if (keys.length > 0) text += line(label, `${plural(keys.length, 'key')}, ${why}`);
    for (const { key } of keys) text += dataLine('', `  ${showBytes(key)}`);
    if (keys.length > 0 && reason === 'too-large' && guard !== 'any')
      text += line(
        '',
        `a value at the limit fits without its guard: restore that key with ${flagText('if')} any`,
      );
  }
  if (missed.length === 0) return text;
  return `${text}PARTIAL: ${missed.length} of ${plural(keyCount, 'key')} not restored\n`;
}

/** Names the kept and missed keys, and the next command, for the formats that show only counts. */
export function keysBesideTable({ preview, missed }: RestoreKeysReport, next: NextRun | undefined): string {
  const kept = preview.examples.filter(({ action }) => action === 'keep');
  return [
    ...kept.map(({ key }) => dataLine('keep', showBytes(key))),
    ...missed.map(({ key, reason }) => dataLine(MISS_REASONS[reason][0], showBytes(key))),
    next ? dryRunText(next) : '',
  ].join('');
}
