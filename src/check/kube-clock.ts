/**
 * Maps a time to a revision. etcd stores no times, but Kubernetes objects do: nodes and controllers renew their leases
 * every few seconds, and `managedFields` holds the time of an object's last change.
 */
import { latin1, partitionPoint } from '../base/bytes/order.ts';
import type { Pacer } from '../base/work/pacer.ts';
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

interface ClockEntry extends DatedRevision {
  previous: ClockEntry | undefined;
}

/** The dated revisions on both sides of a time. */
export interface TimeBracket {
  before: DatedRevision | undefined;
  after: DatedRevision | undefined;
}

/** Maximum distance between two lease renewals at which other objects are not decoded. */
const PRECISE_MS = 20_000;

/** Returns whether two times are as close as the renewals of a running Kubernetes. */
export const isPrecise = (before: { timeMs: number }, after: { timeMs: number }): boolean =>
  after.timeMs - before.timeMs <= PRECISE_MS;

export const isLeaseKey = (key: string): boolean => key.includes('/leases/');

/** Collects the times of the records, in the order of their revisions. */
export class KubeClock {
  /** For each length, the last entry of the rising sequence of that length that ends earliest. */
  readonly #ends: ClockEntry[] = [];
  #lastMs = 0;

  add(revision: number, timeMs: number, isLease: boolean): void {
    // A write can keep the old times of its object, so only a new time or a renewal dates a revision.
    if (timeMs <= (isLease ? 0 : this.#lastMs)) return;
    this.#lastMs = timeMs;
    const length = partitionPoint(this.#ends, (end) => end.timeMs < timeMs);
    if (this.#ends[length]?.timeMs === timeMs) return;
    this.#ends[length] = { revision, timeMs, previous: this.#ends[length - 1] };
  }

  /** Returns the longest sequence of rising times. That drops the times of a node whose clock is wrong. */
  dated(): DatedRevision[] {
    const sequence: DatedRevision[] = [];
    for (let link = this.#ends.at(-1); link; link = link.previous) sequence.push(link);
    return sequence.toReversed();
  }
}

/** Returns the last revision dated at or before `timeMs`, and the first one dated after it. */
export async function bracketTime(rows: BackendView, timeMs: number, pacer: Pacer): Promise<TimeBracket> {
  const byLeases = bracket(await readClock(rows, pacer, isLeaseKey), timeMs);
  const { before, after } = byLeases;
  if (before && after && isPrecise(before, after)) return byLeases;
  return bracket(await readClock(rows, pacer), timeMs);
}

/** Returns the dated revisions, from the records of the keys that `isDecoded` selects. */
export async function readClock(
  rows: BackendView,
  pacer: Pacer,
  isDecoded: (key: string) => boolean = () => true,
): Promise<DatedRevision[]> {
  const clock = new KubeClock();
  await eachRecord(rows, { pacer, report: () => {} }, (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    if (record.isTombstone || !isDecoded(key)) return;
    const { object } = decodeKubeValue(value.subarray(record.valueStart, record.valueEnd));
    clock.add(record.main, lastChangeTime(object), isLeaseKey(key));
  });
  return clock.dated();
}

function bracket(dated: readonly DatedRevision[], limitMs: number): TimeBracket {
  const count = partitionPoint(dated, (point) => point.timeMs <= limitMs);
  return { before: dated[count - 1], after: dated[count] };
}

/** Returns the newest time at which the object was changed, or 0 if it has none. */
export function lastChangeTime(object: JsonObject = {}): number {
  const { creationTimestamp, managedFields } = membersOf(object['metadata']);
  const renewal = object['kind'] === 'Lease' ? membersOf(object['spec'])['renewTime'] : undefined;
  const times = [creationTimestamp, renewal, ...itemsOf(managedFields).map(({ time }) => time)];
  return Math.max(...times.map(parseTime));
}

function parseTime(value: JsonValue | undefined): number {
  return (typeof value === 'string' && Date.parse(value)) || 0;
}
