/** The text of the preview and the result of `kv restore`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { flagText } from '../../ui/flags.ts';
import { dataLine, labeledLine as line, stepLines, wrapped } from '../../ui/print/text.ts';
import { step } from '../../base/text/step.ts';
import type {
  KeyAction,
  KvRestoreOptions,
  KvRestorePreview,
  KvRestoreResult,
  MissReason,
  NamedKey,
} from './types.ts';

/** The command that follows a dry run, and the lines to read before it. */
export interface NextRun {
  next: [ShellText];
  notes: string[];
}

const MISS_REASONS: Readonly<Record<MissReason, readonly [label: string, text: string]>> = {
  conflict: ['skipped', 'changed or deleted by another client since the preview'],
  'too-large': ['too large', "above the server's --max-request-bytes"],
  expired: ['expired', 'written, but the new lease has already ended'],
  lost: ['lost', 'written, but the cluster has an older state'],
};

const showKey = ({ keyBase64 }: NamedKey): string => showBytes(Buffer.from(keyBase64, 'base64'));
const keyLine = (key: NamedKey): string => dataLine('', `  ${showKey(key)}`);

const describeBypass = (objectCount: number): string =>
  `writing ${plural(objectCount, 'Kubernetes object')} directly bypasses the checks of UIDs and owners`;

/** Returns the parts of a preview that ask for attention. */
export function listPreviewWarnings({
  keepCount,
  kubernetesCount,
  previewedKeys,
}: KvRestorePreview): string[] {
  const { skip: skipped = [], leave: left = [] } = Object.groupBy(previewedKeys, ({ action }) => action);
  return [
    ...left.map((key) => `${showKey(key)} is not deleted, because it has a lease`),
    ...skipped.map((key) => `${showKey(key)} is skipped, because it belongs to a lock or an election`),
    ...(keepCount > 0 ? [`the cluster keeps its own value of ${plural(keepCount, 'key')}`] : []),
    ...(kubernetesCount > 0 ? [describeBypass(kubernetesCount)] : []),
  ];
}

/** `inputFlags` are the flags that another command needs to read the same state. */
export function previewText(preview: KvRestorePreview, inputFlags: readonly ShellText[]): string {
  const { path, sourceRevision, clusterRevision, previewedKeys, leasedCount, kubernetesCount } = preview;
  const reasons: Record<KeyAction, string> = {
    create: 'missing from the cluster',
    overwrite: 'with another value in the cluster',
    delete: 'in the cluster but not in the input',
    keep: `with another value in the cluster; to overwrite that, add ${flagText('if')} unchanged`,
    conflict: 'changed or deleted since the reviewed preview',
    same: 'equal in the cluster',
    skip: 'of a lock or an election, which no client would release',
    leave: previewedKeys.some(({ action }) => action === 'leave')
      ? 'not in the input, but with a lease'
      : 'in the cluster but not in the input',
  };
  const endpoints = preview.endpoints.join(',');
  let text = wrapped(
    '',
    `preview of ${path} at revision ${sourceRevision} against ${endpoints} at revision ${clusterRevision}`,
    2,
  );
  for (const [action, reason] of Object.entries(reasons) as Array<[KeyAction, string]>) {
    const count = action === 'leave' ? (preview.extraCount ?? 0) : preview[`${action}Count`];
    if (count > 0) text += line(action, `${plural(count, 'key')}, ${reason}`);
    const shown = previewedKeys.filter((key) => key.action === action);
    text += shown.map(keyLine).join('');
    if (shown.length > 0 && count > shown.length) text += dataLine('', `  and ${count - shown.length} more`);
  }
  if (leasedCount > 0) text += line('leases', `${plural(leasedCount, 'key')} had a lease`);
  if (kubernetesCount === 0) return text;
  const extract = sh`etcdkit k8s extract ${[argument(path), inputFlags]} KIND -n NAMESPACE --rev ${sourceRevision} --apply-ready -o DIR`;
  return (
    text +
    line('warning', describeBypass(kubernetesCount)) +
    line('', 'that is right if they were deleted in etcd itself; then restart each kube-apiserver') +
    line('', step('otherwise prefer manifests, for kubectl apply', extract))
  );
}

export function dryRunText({ next, notes }: NextRun): string {
  const lines = ['nothing was written', ...notes].map((note) => wrapped('', note, 2));
  return lines.join('') + stepLines('To make these changes', next[0]);
}

export function outcomeText(result: KvRestoreResult, guard: KvRestoreOptions['if']): string {
  const { writtenCount, revision, equalCount, changedCount, missedKeys: missed, record } = result;
  const { deletedCount, createCount, overwriteCount, keepCount, conflictCount, sameCount } = result;
  const judgedCount = equalCount + changedCount + missed.length;
  // Only a run that deletes judges keys beyond those of the input, and it keeps none.
  const keyCount =
    keepCount > 0 ? createCount + overwriteCount + keepCount + conflictCount + sameCount : judgedCount;
  const deeds = `wrote ${plural(writtenCount, 'key')}${deletedCount > 0 ? ` and deleted ${deletedCount}` : ''}`;
  let text =
    revision === null
      ? 'no key was written\n'
      : `${deeds}, up to revision ${revision}; the record is ${escapeControls(String(record))}\n`;
  const keptCount = keyCount - judgedCount;
  const parts = [`${equalCount} equal`];
  if (keptCount > 0) parts.push(`${keptCount} kept`);
  if (changedCount > 0) parts.push(`${changedCount} changed by a client after the write`);
  if (revision !== null || missed.length > 0)
    text += line('read back', `${plural(keyCount, 'key')}: ${parts.join(', ')}`);
  for (const [reason, [label, why]] of Object.entries(MISS_REASONS)) {
    const keys = missed.filter((miss) => miss.reason === reason);
    if (keys.length > 0) text += line(label, `${plural(keys.length, 'key')}, ${why}`);
    text += keys.map(keyLine).join('');
    if (keys.length > 0 && reason === 'too-large' && guard !== 'any')
      text += line(
        '',
        `a value at the limit can fit in a smaller request: restore it with ${flagText('if')} any`,
      );
  }
  if (result.deleteCount > 0 && missed.some(({ reason }) => reason === 'too-large'))
    text += line('', 'so no key was deleted');
  if (missed.length === 0) return text;
  return `${text}PARTIAL: ${missed.length} of ${plural(keyCount, 'key')} not restored\n`;
}
