/** Breaks the size of a database file down into labelled parts. */
import { plural } from '../../base/text/humanize.ts';
import type { PageBytes } from './pages.ts';
import { sumBytes, type SpaceSums } from './rows.ts';

export interface SpacePart {
  what: string;
  /** Set for bytes that hold no data, or none that is reachable. */
  use?: 'none' | 'unknown';
  bytes: number;
  /** Broader category that this part belongs to. Undefined for key data, which the report lists in separate rows. */
  kind?: string;
}

export const OVERHEAD = 'page overhead';
export const LEASES = 'leases';
export const PREALLOCATED = 'preallocated';
export const FREE_PAGES = 'free pages';

/** Returns the non-empty parts. `total` holds the sums over all keys. */
export function listParts(bytes: PageBytes, total: SpaceSums, isIncomplete: boolean): SpacePart[] {
  const part = (what: string, size: number, kind = what): SpacePart => ({ what, bytes: size, kind });
  return [
    { what: 'live records', bytes: total.liveBytes },
    { what: 'history', bytes: total.historyBytes },
    { what: 'tombstones', bytes: total.tombstoneBytes },
    // These bytes belong to unreadable records and to the marker record that a revision bump writes.
    part('other records', bytes.records - sumBytes(total)),
    part('headers and elements', bytes.elements, OVERHEAD),
    part('unused ends of pages', bytes.unusedEnds, OVERHEAD),
    part('branch pages', bytes.branches, OVERHEAD),
    part('meta pages', bytes.metas, OVERHEAD),
    part('freelist', bytes.freelist, OVERHEAD),
    part('SHA-256 trailer', bytes.trailer, OVERHEAD),
    ...Array.from(bytes.largeBuckets, ([name, { bytes: size, rowCount }]) =>
      name === 'lease' ? part(plural(rowCount, 'lease'), size, LEASES) : part(`bucket ${name}`, size),
    ),
    part('other buckets', bytes.otherBuckets),
    part('damaged pages', bytes.damaged),
    // If damage made part of a tree unreachable, the pages in that part cannot be distinguished from free pages.
    {
      ...part(isIncomplete ? 'free or lost pages' : FREE_PAGES, bytes.free),
      use: isIncomplete ? 'unknown' : 'none',
    } as const,
    { ...part(PREALLOCATED, bytes.preallocated), use: 'none' } as const,
  ].filter((part) => part.bytes !== 0);
}

/** Returns the sum of each category. One with a single part has the name of that part. */
export function sumCategories(parts: readonly SpacePart[]): Array<Required<Omit<SpacePart, 'use'>>> {
  const groups = Map.groupBy(parts, ({ kind }) => kind);
  return [...groups].flatMap(([kind, group]) => {
    const bytes = group.reduce((sum, part) => sum + part.bytes, 0);
    return kind === undefined ? [] : { kind, what: group.length > 1 ? kind : group[0]!.what, bytes };
  });
}
