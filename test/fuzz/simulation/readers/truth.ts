/** Derives the answers of a simulated member from its entries alone. */
import { latin1 } from '../../../../src/base/bytes/order.ts';
import { crc32c } from '../../../../src/base/hash/crc32c.ts';
import { keyValue } from '../../../../src/format/proto/mvccpb.ts';
import type { Pair } from '../../../../src/store/backend/backend.ts';
import { RENEWAL_PREFIX } from '../requests.ts';
import { ancestorsOf, mainOf, REVISION_SIZE, type TrueEntry } from '../state.ts';

/** A put or a deletion. */
export interface Change {
  row: Pair;
  key: string;
  revision: number;
  isDeletion: boolean;
  version: number;
  sizeBytes: number;
}

const CHANGES = new WeakMap<TrueEntry, Change[]>();

function changesOf(entry: TrueEntry): Change[] {
  return CHANGES.getOrInsertComputed(entry, ({ records }) =>
    records.map((row) => {
      const { key, version, value } = keyValue.decode(row.value);
      const place = { revision: mainOf(row.key), isDeletion: row.key.length > REVISION_SIZE };
      return { row, key: latin1(key), ...place, version, sizeBytes: value.length };
    }),
  );
}

/** Returns all changes that have led to an entry, oldest first. */
export const changesUpTo = (entry: TrueEntry): Change[] => ancestorsOf(entry).toReversed().flatMap(changesOf);

/** Returns the last change of each key that exists after `changes`. */
export function liveAmong(changes: readonly Change[]): Set<Change> {
  const last = new Map(changes.map((change) => [change.key, change]));
  return new Set(last.values().filter(({ isDeletion }) => !isDeletion));
}

/** Returns etcd's answer to HashKV at an entry, for a store that is compacted at `compactRevision`. */
export function hashAt(entry: TrueEntry, compactRevision: number): number {
  const changes = changesUpTo(entry);
  const live = liveAmong(changes);
  // Without a live key, etcd hashes all records that the compaction has left.
  const kept =
    live.size > 0 ? live : liveAmong(changes.filter(({ revision }) => revision <= compactRevision));
  const hashed = changes.filter((change) => change.revision > compactRevision || kept.has(change));
  return crc32c(Buffer.concat([Buffer.from('key'), ...hashed.flatMap(({ row }) => [row.key, row.value])]));
}

/** Returns whether one of the entries follows the other, without a restore or a forced start between them. */
export function isOfOneHistory(a: TrueEntry, b: TrueEntry): boolean {
  return a.history === b.history && (ancestorsOf(a).includes(b) || ancestorsOf(b).includes(a));
}

export const isRenewal = (entry: TrueEntry): boolean =>
  changesOf(entry).some(({ key }) => key.startsWith(RENEWAL_PREFIX));

/** Returns the last renewal at or before a time, among `last` and its ancestors. */
export const renewalBefore = (last: TrueEntry, timeMs: number): TrueEntry | undefined =>
  ancestorsOf(last).find((entry) => entry.timeMs <= timeMs && isRenewal(entry));

/** Returns the first renewal after a time, among `last` and its ancestors. */
export const renewalAfter = (last: TrueEntry, timeMs: number): TrueEntry | undefined =>
  ancestorsOf(last).findLast((entry) => entry.timeMs > timeMs && isRenewal(entry));

/** Returns the entries up to `last` that the renewals cannot tell from the one that was current at a time. */
export function entriesAround(last: TrueEntry, timeMs: number): TrueEntry[] {
  const fromMs = renewalBefore(last, timeMs)?.timeMs ?? Infinity;
  const toMs = renewalAfter(last, timeMs)?.timeMs ?? Infinity;
  return ancestorsOf(last).filter((entry) => fromMs <= entry.timeMs && entry.timeMs < toMs);
}

/** Returns the entry whose state a read at `revision` shows, unless that revision is after `last`. */
export function entriesAt(last: TrueEntry, revision: number): TrueEntry[] {
  if (revision > last.state.revision) return [];
  return [ancestorsOf(last).find(({ state }) => state.revision <= revision)!];
}
