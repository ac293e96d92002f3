/** Explains an empty selection: whether its objects were deleted, and which command leads to them. */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { type Deletion, findDeletion } from '../../recovery/evidence/deletion.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import { findBackupsOfMember } from '../../host/member-backups.ts';
import type { State } from '../../state/state.ts';
import type { KubeOptions } from './input.ts';
import { decodingFlags, type Selection } from './selection.ts';

/** The placeholder for a backup from before a deletion. */
const OLDER_BACKUP = sh`OLDER-BACKUP`;

/** The deleted objects of a selection that has no live ones. */
export interface Deletions {
  /** Number of deleted objects that the input still records. A tombstone has no labels, so it counts for any. */
  objectCount: number;
  /** Revision of the last deletion, or null if none is recorded. */
  revision: number | null;
  /** Revision at which the deletion of the namespace began, if the last of the objects was deleted with it. */
  namespaceRevision: number | null;
  /** Time of the request to delete that namespace. */
  namespaceDeletedAt: string | null;
  /** Last revision before the deletion of the namespace, or of the only object. Null if it is compacted. */
  lastRevision: number | null;
  /** Whether a compaction may have dropped the objects, so that only an older backup has them. */
  compacted: boolean;
  /** The command that lists the deletions. Empty if `lastRevision` has all the objects, or nothing was ever deleted. */
  next: ShellText[];
}

/** Returns the command that lists the deletions of a selection. With `isCompacted`, it compares with an older backup. */
export function deletedCommand(
  { state }: KubeObjects,
  selection: Selection,
  options: KubeOptions & { isCompacted: boolean },
): ShellText {
  const words = [
    olderInput(state, options.isCompacted),
    argument(state.path),
    selection.toWords(),
    decodingFlags(options),
  ];
  return sh`etcdkit k8s deleted ${words}${state.ownFlags}`;
}

function olderInput({ base, path }: State, isCompacted: boolean): ShellText {
  if (!isCompacted) return base && base.path !== path ? sh`${argument(base.path)}` : sh``;
  // The folder would lead to the backup that is too new again.
  const folder = base ? undefined : findBackupsOfMember(path);
  return folder === undefined ? OLDER_BACKUP : sh`${argument(folder)}`;
}

export async function findDeletions(
  objects: KubeObjects,
  selection: Selection,
  options: KubeOptions,
): Promise<Deletions> {
  const { state, pacer } = objects;
  let [objectCount, firstRevision, revision, lastKey] = [0, Infinity, 0, ''];
  for (const { place, entry } of objects.entries()) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    if (!entry.isDeleted || !selection.matchesKey(place)) continue;
    objectCount++;
    lastKey = entry.key;
    firstRevision = Math.min(firstRevision, entry.modRevision);
    revision = Math.max(revision, entry.modRevision);
  }
  const find = (key: string): Promise<Deletion | undefined> => findDeletion(state.rows, key, pacer);
  const asksNamespace = objectCount > 0 && selection.namespace !== undefined;
  const whole = asksNamespace ? await find(objects.toKey(`namespaces/${selection.namespace}`)) : undefined;
  const isWithin = whole && whole.revision <= revision && revision <= (whole.endRevision ?? Infinity);
  const namespace = isWithin ? whole : undefined;
  const start = namespace ?? (objectCount === 1 ? await find(lastKey) : undefined);
  const lastRevision =
    start && start.revision > Math.max(state.compactRevision, 0) ? start.revision - 1 : null;
  const compacted = state.compactRevision > 0 && (start?.revision ?? revision) <= state.compactRevision;
  const needsList = compacted || (objectCount > 0 && (lastRevision ?? Infinity) >= firstRevision);
  return {
    objectCount,
    revision: objectCount > 0 ? revision : null,
    namespaceRevision: namespace?.revision ?? null,
    namespaceDeletedAt: namespace?.requestedAt ?? null,
    lastRevision,
    compacted,
    next: needsList ? [deletedCommand(objects, selection, { ...options, isCompacted: compacted })] : [],
  };
}
