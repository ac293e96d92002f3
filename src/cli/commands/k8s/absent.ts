/** Messages that tell the user about deleted objects and unknown fields, because the output contains neither. */
import type { Deletions } from '../../../ops/inspect/k8s/objects.ts';
import { flagText } from '../../flags.ts';
import { wrapped } from '../../print/text.ts';

interface Nothing {
  revision: number;
  deletions: Deletions | undefined;
}

/** Returns the message for an empty result, including any matching objects that were deleted. */
export function describeNothing({ revision, deletions }: Nothing): string {
  const none = `There are no such objects at revision ${revision}.`;
  if (!deletions) return `${none}\n`;
  const { count, revision: last, namespace, lastRevision } = deletions;
  const when = namespace?.requestedAt === undefined ? '' : ` at ${namespace.requestedAt}`;
  const what = namespace
    ? `The namespace was deleted${when}, from revision ${namespace.revision} on`
    : `${count} of them were deleted, the last at revision ${last}`;
  const hint =
    lastRevision === undefined ? '' : `: ${flagText('rev')} ${lastRevision} shows the deleted objects`;
  return wrapped('', `${none} ${what}${hint}.`);
}

/** Returns the message about unknown fields, or an empty string. */
export function describeUnknownFields(fields: readonly string[]): string {
  if (fields.length === 0) return '';
  return wrapped('', `A newer Kubernetes wrote fields that are not shown: ${fields.join(', ')}`, 2);
}
