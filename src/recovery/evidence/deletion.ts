/**
 * Finds when a key was deleted. For a Kubernetes object this is when its deletion was requested. The objects in a
 * namespace are deleted after that request, and before the key of the namespace.
 */
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { membersOf } from '../../format/kube/members.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { eachRecord } from '../../store/mvcc/records.ts';

export interface Deletion {
  /** Revision at which the deletion began. */
  revision: number;
  /** Revision at which the key was removed. Absent while a finalizer delays that. */
  endRevision?: number;
  /** Set if the version before that revision is lost, so that the deletion may have begun earlier. */
  mayBeEarlier?: true;
  /** Time of the delete request in RFC 3339 format. Undefined if compaction removed the record that held the time. */
  requestedAt: string | undefined;
}

/** Returns the last deletion of a `latin1` key, or undefined if the records have none. */
export async function findDeletion(
  rows: BackendView,
  key: string,
  pacer: Pacer,
): Promise<Deletion | undefined> {
  let found: Deletion | undefined;
  let last: Deletion | undefined;
  let isGone = false;
  let version = 0;
  // Malformed records were already reported when the keys were read.
  await eachRecord(rows, { pacer, report: () => {} }, (record, { value }) => {
    if (record.keyEnd - record.keyStart !== key.length) return;
    if (latin1(value, record.keyStart, record.keyEnd) !== key) return;
    if (isGone) [last, found] = [found, undefined];
    isGone = record.isTombstone;
    const requestedAt = isGone
      ? undefined
      : deleteRequestTime(decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object);
    if (isGone || requestedAt !== undefined)
      found ??= {
        revision: record.main,
        requestedAt,
        ...(record.version > version + 1 && !isGone && { mayBeEarlier: true }),
      };
    else found = undefined;
    if (isGone) found!.endRevision = record.main;
    version = isGone ? 0 : record.version;
  });
  return found ?? last;
}

/** Returns the time of the delete request. Kubernetes stores the end of the grace period instead. */
export function deleteRequestTime(object: JsonObject | undefined): string | undefined {
  const { deletionTimestamp, deletionGracePeriodSeconds } = membersOf(object?.['metadata']);
  if (typeof deletionTimestamp !== 'string') return undefined;
  const time = new Date(Date.parse(deletionTimestamp) - Number(deletionGracePeriodSeconds ?? 0) * 1000);
  return Number.isNaN(time.getTime()) ? deletionTimestamp : time.toISOString().replace('.000', '');
}
