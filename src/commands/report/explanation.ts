/** Chooses the one fact about space that explains the state of a database, for the top of a report. */
import { plural } from '../../base/text/humanize.ts';
import { sumBytes } from '../../inspect/space/rows.ts';
import type { SpaceFigures } from './figures.ts';
import { type Content, type Markup, markup, sizeData } from './markup.ts';
import type { Redaction } from './redaction.ts';

/** Share of the file from which one key is remarkable in any database, and from which it explains a full one. */
const KEY_SHARE_MIN = { remarkable: 0.5, full: 0.25 };
/** Page overhead alone stays below this share. */
const OTHER_SHARE_MIN = 0.75;

/** A compaction that leaves this share of a full database does not help for long. */
const REMAINING_SHARE_MIN = 0.8;

/** Returns nothing for a database that is not full, unless one key takes most of it. */
export function explainSpace(
  space: SpaceFigures,
  { isFull }: { isFull: boolean },
  redaction: Redaction,
): Content {
  const { largest, total, rows } = space;
  // The quota does not count the space behind the last page.
  const parts = space.parts.filter(({ what }) => what !== 'preallocated');
  const sizeBytes = parts.reduce((sum, { bytes }) => sum + bytes, 0);
  const share = (bytes: number): Markup =>
    markup`${Math.round((100 * bytes) / sizeBytes)} % of the database, ${sizeData(bytes)}`;
  const keyShare = largest ? sumBytes(largest) / sizeBytes : 0;
  if (largest && keyShare >= KEY_SHARE_MIN[isFull ? 'full' : 'remarkable'])
    return markup`One key takes ${share(sumBytes(largest))} in ${plural(largest.recordCount, 'revision')}: <code>${redaction.name('key', largest.name)}</code>. ${forecastText(space)}`;
  if (!isFull) return false;
  const freeBytes = parts.filter(({ use }) => use !== undefined).reduce((sum, { bytes }) => sum + bytes, 0);
  const uses: Array<[bytes: number, words: string]> = [
    [total.liveBytes, 'Live keys take'],
    [total.historyBytes + total.tombstoneBytes, 'Old revisions take'],
    [freeBytes, 'Free pages take'],
  ];
  const otherBytes = uses.reduce((rest, [bytes]) => rest - bytes, sizeBytes);
  if (otherBytes >= OTHER_SHARE_MIN * sizeBytes)
    return markup`Data other than keys, such as leases, takes ${share(otherBytes)}. ${forecastText(space)}`;
  const [bytes, words] = uses.sort(([a], [b]) => b - a)[0]!;
  const prefix =
    rows[0] !== undefined &&
    sumBytes(rows[0]) >= KEY_SHARE_MIN.full * sumBytes(total) &&
    markup` The largest prefix is <code>${redaction.name('prefix', rows[0].name)}</code>, with ${sizeData(sumBytes(rows[0]))}.`;
  const staysFull = (space.forecast?.compacted.etcds ?? 0) >= REMAINING_SHARE_MIN * sizeBytes;
  return markup`${words} ${share(bytes)}.${prefix} ${forecastText(space)}${staysFull && ' Only deleting keys, or a larger quota, makes room.'}`;
}

/** Returns the sizes after a defragmentation by etcd, with and without a compaction before it. */
export function forecastText({ forecast, levelBytes }: SpaceFigures): Content {
  if (!forecast || levelBytes !== undefined) return false;
  return markup`A defragmentation would leave ${sizeData(forecast.defragmented.etcds)}, or ${sizeData(forecast.compacted.etcds)} after a compaction.`;
}
