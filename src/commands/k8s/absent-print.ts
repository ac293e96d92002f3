/** Messages that tell the user about deleted objects and unknown fields, because the output contains neither. */
import { argument, option, sh } from '../../base/text/shell.ts';
import type { Deletions, ObjectsOptions } from './objects.ts';
import { flagText } from '../../ui/flags.ts';
import { stepLines, wrapped } from '../../ui/print/text.ts';

interface Nothing {
  revision: number;
  deletions: Deletions | undefined;
}

/** Returns the message for an empty result, including any objects of that kind and namespace that were deleted. */
export function describeNothing(
  { revision, deletions }: Nothing,
  path: string,
  { kind, namespace: name, selector, walDir, registryPrefix }: ObjectsOptions,
): string {
  const none = `There are no such objects at revision ${revision}.`;
  if (!deletions) return `${none}\n`;
  const { count, revision: last, namespace, lastRevision, hasAll } = deletions;
  const when = namespace?.requestedAt === undefined ? '' : ` at ${namespace.requestedAt}`;
  // A tombstone has no labels.
  const labels = selector === undefined ? '' : ', perhaps with other labels';
  const what = namespace
    ? `The namespace was deleted${when}, from revision ${namespace.revision} on`
    : `${count} ${count === 1 ? 'was' : 'were'} deleted${labels}, the last at revision ${last}`;
  const hint =
    lastRevision === undefined ? '' : `: ${flagText('rev')} ${lastRevision} shows the state before that`;
  if (hasAll) return wrapped('', `${none} ${what}${hint}.`);
  const earlier = hint && ' Some objects were deleted earlier.';
  const words = [
    argument(path),
    ...(kind === undefined ? [] : [argument(kind)]),
    ...(name === undefined ? [] : [sh`-n`, argument(name)]),
  ];
  for (const [flag, value] of Object.entries({ 'wal-dir': walDir, 'registry-prefix': registryPrefix }))
    if (value !== undefined) words.push(option(flag, value));
  return stepLines(
    `${none} ${what}${hint}.${earlier} To list the deletions`,
    sh`etcdkit k8s deleted ${words}`,
  );
}

/** Returns the message about unknown fields, or an empty string. */
export function describeUnknownFields(fields: readonly string[]): string {
  if (fields.length === 0) return '';
  return wrapped('', `A newer Kubernetes wrote fields that are not shown: ${fields.join(', ')}`, 2);
}
