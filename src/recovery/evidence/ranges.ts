/** Sets of revisions, as ascending lists of disjoint ranges. */

/** The revisions from `first` to `last`, inclusive. */
export interface RevisionRange {
  /** The lowest number in the range. */
  first: number;
  /** The highest number in the range. */
  last: number;
}

/** Appends a range that does not begin before the previous one. Joins adjacent ranges and ignores an empty one. */
export function appendRange(ranges: RevisionRange[], first: number, last: number): void {
  if (first > last) return;
  const previous = ranges.at(-1);
  if (previous && first <= previous.last + 1) previous.last = Math.max(previous.last, last);
  else ranges.push({ first, last });
}

export const ALL_REVISIONS: RevisionRange = { first: 0, last: Infinity };

/** Returns the revisions of `ranges` that are not in `removed`. */
export function subtractRanges(
  ranges: readonly RevisionRange[],
  removed: readonly RevisionRange[],
): RevisionRange[] {
  const rest: RevisionRange[] = [];
  let at = 0;
  for (const { first, last } of ranges) {
    while (at < removed.length && removed[at]!.last < first) at++;
    let next = first;
    for (let i = at; i < removed.length && removed[i]!.first <= last; i++) {
      appendRange(rest, next, removed[i]!.first - 1);
      next = removed[i]!.last + 1;
    }
    appendRange(rest, next, last);
  }
  return rest;
}

/** Returns whether a range includes the revision. */
export function includesRevision(ranges: readonly RevisionRange[], revision: number): boolean {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ranges[middle]!.last < revision) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]!.first <= revision;
}

const SHOWN_RANGES = 5;

/** Formats ranges for a message, such as `revisions 4 to 9, 12`. */
export function describeRanges(ranges: readonly RevisionRange[]): string {
  const shown = ranges
    .slice(0, SHOWN_RANGES)
    .map(({ first, last }) => (first === last ? `${first}` : `${first} to ${last}`));
  const rest = ranges.length > SHOWN_RANGES ? ` and ${ranges.length - SHOWN_RANGES} more ranges` : '';
  return `${countRevisions(ranges) === 1 ? 'revision' : 'revisions'} ${shown.join(', ')}${rest}`;
}

export function countRevisions(ranges: readonly RevisionRange[]): number {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
