/**
 * Fills the holes of a damaged database from its WAL.
 *
 * A hole above the compaction is filled if the WAL, replayed from the complete state before it, reaches the intact
 * records behind it. Below the compaction, the earlier versions of a key are gone, so a hole stays a loss.
 */
import type { Pacer } from '../../../base/work/pacer.ts';
import { certainEntries, type EffectiveWal, type WalEntry } from '../../../datadir/effective-wal.ts';
import type { BackendView } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { placeState } from '../comparison.ts';
import { certainPuts, type HashedSpan } from '../hashed-puts.ts';
import { isInHole, type LocatedDamage } from '../located-damage.ts';
import { appendRange, type RevisionRange, subtractRanges } from '../ranges.ts';
import { canFollow, findAnchorsAmong, walFloor } from './anchors.ts';
import { rebuildRecords } from './records.ts';

/** The WAL in the directory of the database. */
export interface FillingWal {
  wal: EffectiveWal;
  hashSpans: () => Promise<readonly HashedSpan[]>;
}

/**
 * Returns the rows of the database with every lost record. Returns undefined unless its own WAL supplies each of them, by a
 * replay that starts from a complete state and agrees with the intact records.
 */
export async function fillHoles(
  { intactRows, holes, buckets }: LocatedDamage,
  { wal, hashSpans }: FillingWal,
  pacer: Pacer,
): Promise<BackendView | undefined> {
  if (!intactRows || buckets.length > 0) return undefined;
  const { revision, compactRevision, schema } = placeState(intactRows, 'the database');
  const index = schema.consistentIndex;
  if (index === undefined) return undefined;
  const isOpen = holes.at(-1)?.last === Infinity;
  const end = { index, revision };
  const floor = isOpen ? 0 : walFloor(end, wal.spans()[0]?.firstIndex ?? 0);
  // A compaction has removed the records that the versions in a hole below it follow from.
  if (holes.some(({ first }) => first <= Math.max(compactRevision, floor))) return undefined;
  const entries = (after: number): Iterable<WalEntry> =>
    certainEntries([wal], { after: Math.max(after, wal.lastForcedIndex), upTo: index });
  const puts = certainPuts(await hashSpans()).filter(
    (put) => put.index > wal.lastForcedIndex && put.index <= index,
  );
  const found = await findAnchorsAmong(puts, intactRows, { pacer, floor });
  const anchors = isOpen ? found : [...found.filter((anchor) => canFollow(anchor, end)), end];
  const job = {
    rows: intactRows,
    entries,
    wanted: holes,
    anchors,
    openEnd: isOpen ? index : undefined,
    compactRevision,
    hasCompactedHoles: false,
    pacer,
  };
  const rows = new Overlay(intactRows);
  const proven: RevisionRange[] = [];
  for await (const { steps, records, isExact } of rebuildRecords(job)) {
    if (!isExact) continue;
    const last = steps.at(-1)!;
    appendRange(proven, steps[0]!.revision + 1, last.index === index ? Infinity : last.revision);
    for (const { key, value } of records)
      if (holes.some((hole) => isInHole(key, hole))) rows.put('key', key, value);
  }
  return subtractRanges(holes, proven).length === 0 ? rows : undefined;
}
