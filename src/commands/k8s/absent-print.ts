/** Messages that tell the user about deleted objects and unknown fields, because the output contains neither. */
import { argument, option, sh } from '../../base/text/shell.ts';
import type { Deletions } from './objects.ts';
import { flagText } from '../../ui/flags.ts';
import { stepLines, wrapped } from '../../ui/print/text.ts';

interface Nothing {
  revision: number;
  deletions: Deletions | null;
}

/** The flags that select objects. */
type Selection = Record<
  'kind' | 'namespace' | 'selector' | 'wal-dir' | 'registry-prefix',
  string | undefined
>;

/** Returns the message for an empty result, including any objects of that kind and namespace that were deleted. */
export function describeNothing({ revision, deletions }: Nothing, path: string, flags: Selection): string {
  const { kind, namespace: name, selector } = flags;
  const none = `There are no such objects at revision ${revision}.`;
  if (!deletions) return `${none}\n`;
  const {
    objectCount: count,
    revision: last,
    namespaceRevision,
    namespaceDeletedAt,
    lastRevision,
  } = deletions;
  const when = namespaceDeletedAt === null ? '' : ` at ${namespaceDeletedAt}`;
  // A tombstone has no labels.
  const labels = selector === undefined ? '' : ', perhaps with other labels';
  const what =
    namespaceRevision !== null
      ? `The namespace was deleted${when}, from revision ${namespaceRevision} on`
      : `${count} ${count === 1 ? 'was' : 'were'} deleted${labels}, the last at revision ${last}`;
  const hint =
    lastRevision === null ? '' : `: ${flagText('rev')} ${lastRevision} shows the state before that`;
  if (deletions.complete) return wrapped('', `${none} ${what}${hint}.`);
  const earlier = hint && ' Some objects were deleted earlier.';
  const words = [
    argument(path),
    ...(kind === undefined ? [] : [argument(kind)]),
    ...(name === undefined ? [] : [sh`-n`, argument(name)]),
  ];
  for (const flag of ['wal-dir', 'registry-prefix'] as const)
    if (flags[flag] !== undefined) words.push(option(flag, flags[flag]));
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
