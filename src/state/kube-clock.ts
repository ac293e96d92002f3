/**
 * Maps a time to a revision. etcd stores no times, but Kubernetes objects do: nodes and controllers renew their leases
 * every few seconds, and `managedFields` holds the time of an object's last change.
 */
import { latin1 } from '../bytes/memory/order.ts';
import type { Pacer } from '../bytes/work/pacer.ts';
import { itemsOf, membersOf } from '../format/kube/members.ts';
import { decodeKubeValue } from '../format/kube/value.ts';
import type { JsonObject, JsonValue } from '../format/proto/json-ids.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { eachRecord } from '../store/mvcc/records.ts';

/** The time that the object of a revision holds. */
export interface DatedRevision {
  revision: number;
  timeMs: number;
}

/** The dated revisions on both sides of a time. */
export interface TimeBracket {
  before: DatedRevision | undefined;
  after: DatedRevision | undefined;
}

/** Maximum distance between two lease renewals at which other objects are not decoded. */
const PRECISE_MS = 20_000;

/** Returns the last revision dated at or before `timeMs`, and the first one dated after it. */
export async function bracketTime(rows: BackendView, timeMs: number, pacer: Pacer): Promise<TimeBracket> {
  const byLeases = await bracket(rows, timeMs, pacer, (key) => key.includes('/leases/'));
  const { before, after } = byLeases;
  if (before && after && after.timeMs - before.timeMs <= PRECISE_MS) return byLeases;
  return await bracket(rows, timeMs, pacer, () => true);
}

async function bracket(
  rows: BackendView,
  limitMs: number,
  pacer: Pacer,
  isDecoded: (key: string) => boolean,
): Promise<TimeBracket> {
  const found: TimeBracket = { before: undefined, after: undefined };
  await eachRecord(rows, { pacer, report: () => {} }, (record, { value }) => {
    if (record.isTombstone || !isDecoded(latin1(value, record.keyStart, record.keyEnd))) return true;
    const timeMs = newestTimeOf(decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object);
    // A write can keep the old times of its object, so only a new time dates a revision.
    if (timeMs <= (found.before?.timeMs ?? 0)) return true;
    found[timeMs > limitMs ? 'after' : 'before'] = { revision: record.main, timeMs };
    return timeMs <= limitMs;
  });
  return found;
}

/** Returns the newest time at which the object was changed, or 0 if it has none. */
export function newestTimeOf(object: JsonObject = {}): number {
  const { creationTimestamp, managedFields } = membersOf(object['metadata']);
  const renewal = object['kind'] === 'Lease' ? membersOf(object['spec'])['renewTime'] : undefined;
  const times = [creationTimestamp, renewal, ...itemsOf(managedFields).map(({ time }) => time)];
  return Math.max(...times.map(parseTime));
}

function parseTime(value: JsonValue | undefined): number {
  return (typeof value === 'string' && Date.parse(value)) || 0;
}
