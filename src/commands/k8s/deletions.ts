/**
 * Finds the deleted objects that a selection asks for: in the history of one input, or in a comparison of two. The
 * objects of a selected namespace or definition always count, because its command depends on them.
 */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { formatTime } from '../../base/text/time.ts';
import { isContainer, type RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import { decodeKubeValue, type KubeValue } from '../../format/kube/value.ts';
import { deleteRequestTime } from '../../recovery/evidence/deletion.ts';
import { type DatedRevision, isLeaseKey, KubeClock, lastChangeTime } from '../../check/kube-clock.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { reasonToLeaveOut } from './apply-ready.ts';
import type { DeletedObject } from './incidents.ts';
import type { KubeOptions } from './input.ts';
import type { Comparison } from './missing-keys.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';
import { isExpiring, RangeDeletions } from './range-deletions.ts';
import type { Selection } from './selection.ts';

export interface DeletionQuery extends Pick<KubeOptions, 'encryptionConfig'> {
  objects: KubeObjects;
  selection: Selection;
}

/** A deletion, with the facts of the object's last value that decide whether it is listed. */
interface Candidate {
  deleted: DeletedObject;
  place: RegistryKey;
  matchesLabels: boolean;
  /** The value, if it has no object. */
  unreadable: KubeValue | undefined;
}

export const toTimeText = (timeMs: number | undefined): string | null =>
  timeMs === undefined ? null : formatTime(timeMs);

/** The objects that expire are listed only by name. */
function isWorthListing(place: RegistryKey, selection: Selection): boolean {
  return !isExpiring(place) || selection.namesResource(qualifiedName(place));
}

/** `value` is undefined if a compaction has dropped it. The caller sets the revisions. */
function describeCandidate(
  { key, place }: StoredObject,
  value: KubeValue | undefined,
  selection: Selection,
): Candidate {
  const object = value?.object;
  const deleted = {
    key,
    namespace: place.namespace ?? null,
    kind: place.kind ?? place.resource,
    resource: qualifiedName(place),
    name: place.name,
    revision: 0,
    deletedAt: null,
    timeExact: false,
    endRevision: null,
    existsAgain: false,
    generated: object !== undefined && reasonToLeaveOut(object, place, { isDeleted: true }) !== undefined,
    encrypted: value?.encoding === 'encrypted',
  };
  const matchesLabels = object ? selection.matchesLabels(object) : !selection.hasLabels;
  return { deleted, place, matchesLabels, unreadable: object ? undefined : value };
}

/** Returns the selected deletions, and reports those whose value is needed but unreadable. */
function select(candidates: readonly Candidate[], query: DeletionQuery): DeletedObject[] {
  const { objects, selection, encryptionConfig } = query;
  // All objects of a custom resource stand for its definition too.
  const isUnrestricted = selection.namespace === undefined && !selection.isNarrowed;
  const matchesKey = ({ place }: Candidate): boolean =>
    selection.matchesKey(place) ||
    (isUnrestricted && place.kind === 'CustomResourceDefinition' && selection.namesResource(place.name));
  const isSelected = (candidate: Candidate): boolean => matchesKey(candidate) && candidate.matchesLabels;
  const containers = candidates.filter((candidate) => isContainer(candidate.place) && isSelected(candidate));
  // The name of a definition has a dot, and that of a namespace has none.
  const names = new Set<string | null>(containers.map(({ place }) => place.name));
  const isContained = ({ deleted, place }: Candidate): boolean =>
    names.has(deleted.namespace) || (place.kind === undefined && names.has(deleted.resource));
  // The key of an encrypted object is enough to list it.
  const needsPlaintext = selection.hasLabels || encryptionConfig !== undefined;
  for (const candidate of candidates) {
    const { deleted, unreadable } = candidate;
    const isNeeded =
      (matchesKey(candidate) || isContained(candidate)) && (needsPlaintext || !deleted.encrypted);
    if (unreadable && isNeeded) objects.reportUnreadable(deleted.key, unreadable);
  }
  return candidates
    .filter((candidate) => isSelected(candidate) || isContained(candidate))
    .map(({ deleted }) => deleted);
}

/** Returns the objects that the newer input lacks. */
export async function listMissing(query: DeletionQuery, newer: Comparison): Promise<DeletedObject[]> {
  const { objects, selection } = query;
  const revision = objects.state.revision + 1;
  const candidates: Candidate[] = [];
  for (const stored of objects.live()) {
    if (objects.pacer.isDue()) await objects.pacer.yieldIfDue();
    const missing = newer.keys.get(stored.entry.key);
    if (!missing || !isWorthListing(stored.place, selection)) continue;
    const candidate = describeCandidate(stored, objects.decode(stored), selection);
    const endRevision = missing.isTerminating
      ? null
      : (missing.rangeRevision ?? Math.max(newer.revision, revision));
    Object.assign(candidate.deleted, { revision, endRevision, existsAgain: missing.existsAgain });
    candidates.push(candidate);
  }
  return select(candidates, query);
}

/**
 * Returns the deletions since the last compaction, and the dated revisions. It decodes only the records of keys with a
 * tombstone, of containers, and of the leases, which serve as the clock. Memory grows with the deleted objects.
 */
export async function listDeleted(
  query: DeletionQuery,
): Promise<{ found: DeletedObject[]; clock: DatedRevision[]; ranges: RangeDeletions }> {
  const { objects, selection } = query;
  const { watched, hasLeases } = await findWatchedKeys(query);
  const times = new KubeClock();
  const ranges = new RangeDeletions(objects);
  const candidates: Candidate[] = [];
  /** The last value of each key that exists. Its revision is set once its deletion has begun. */
  const lives = new Map<string, Candidate>();
  const ended: Array<[key: string, deleted: DeletedObject]> = [];
  // The key directory has reported the malformed records.
  await eachRecord(objects.state.rows, { pacer: objects.pacer, report: () => {} }, (record, row) => {
    const { isTombstone, main } = record;
    const key = latin1(row.value, record.keyStart, record.keyEnd);
    const stored = watched.get(key);
    if (isTombstone) ranges.add(main, key, stored?.place);
    if (!stored && (isTombstone || (hasLeases && !isLeaseKey(key)))) return;
    const value = isTombstone
      ? undefined
      : decodeKubeValue(row.value.subarray(record.valueStart, record.valueEnd));
    const requestedMs = Date.parse(deleteRequestTime(value?.object) ?? '') || undefined;
    times.add(main, Math.max(lastChangeTime(value?.object), requestedMs ?? 0), isLeaseKey(key));
    if (!stored) return;
    const last = lives.get(key);
    const life =
      last && (isTombstone || last.deleted.revision > 0) ? last : describeCandidate(stored, value, selection);
    if (life.deleted.revision === 0 && (isTombstone || requestedMs !== undefined)) {
      const timeExact = requestedMs !== undefined;
      Object.assign(life.deleted, { revision: main, deletedAt: toTimeText(requestedMs), timeExact });
      candidates.push(life);
    }
    if (isTombstone) {
      life.deleted.endRevision = main;
      ended.push([key, life.deleted]);
      lives.delete(key);
    } else lives.set(key, life);
  });
  for (const [key, deleted] of ended) deleted.existsAgain = lives.has(key);
  const clock = times.dated();
  const found = select(candidates, query);
  for (const object of found) {
    const earlierCount = partitionPoint(clock, ({ revision }) => revision <= object.revision);
    object.deletedAt ??= toTimeText(clock[Math.max(0, earlierCount - 1)]?.timeMs);
  }
  return { found, clock, ranges };
}

/** Returns the objects whose records can show a deletion, by `latin1` key, and whether any lease was renewed. */
async function findWatchedKeys({ objects, selection }: DeletionQuery) {
  const watched = new Map<string, StoredObject>();
  let hasLeases = false;
  for (const stored of objects.entries()) {
    if (objects.pacer.isDue()) await objects.pacer.yieldIfDue();
    const { entry, place } = stored;
    hasLeases ||= (entry.version > 1 || entry.putCount > 1) && isLeaseKey(entry.key);
    if ((entry.tombstoneCount > 0 || isContainer(place)) && isWorthListing(place, selection))
      watched.set(entry.key, stored);
  }
  return { watched, hasLeases };
}
