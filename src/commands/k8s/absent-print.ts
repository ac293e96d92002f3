/** Messages that tell the user about deleted objects and unknown fields, because the output contains neither. */
import { flagText } from '../../ui/flags.ts';
import { stepLines, wrapped } from '../../ui/print/text.ts';
import type { Deletions } from './absence.ts';

export const OLDER_BACKUP_STEP =
  'to find what was deleted before the last compaction, compare with an older backup';

/** Returns the message for an empty selection, with the way to the objects that were deleted. */
export function describeNothing(
  revision: number,
  deletions: Deletions,
  selector: string | undefined,
): string {
  const { lastRevision, compacted, next } = deletions;
  const hint =
    lastRevision === null ? '' : `: ${flagText('rev')} ${lastRevision} shows the state before that`;
  // A tombstone has no labels.
  const labels = selector === undefined ? '' : ', perhaps with other labels';
  const deleted = deletions.objectCount === 0 ? '' : ` ${describeDeletions(deletions)}${labels}${hint}.`;
  const text = wrapped('', `There are no such objects at revision ${revision}.${deleted}`);
  if (next.length === 0) return text;
  return text + stepLines(compacted ? OLDER_BACKUP_STEP : 'To list all deletions', next[0]);
}

function describeDeletions({
  objectCount,
  revision,
  namespaceRevision,
  namespaceDeletedAt,
}: Deletions): string {
  if (namespaceRevision === null)
    return `${objectCount} ${objectCount === 1 ? 'was' : 'were'} deleted, the last at revision ${revision}`;
  const when = namespaceDeletedAt === null ? '' : ` at ${namespaceDeletedAt}`;
  return `The namespace was deleted${when}, from revision ${namespaceRevision} on`;
}

/** Returns the message about unknown fields, or an empty string. */
export function describeUnknownFields(fields: readonly string[]): string {
  if (fields.length === 0) return '';
  return wrapped('', `A newer Kubernetes wrote fields that are not shown: ${fields.join(', ')}`, 2);
}
