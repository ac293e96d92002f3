/** Chooses the one fact about space that explains the state of a database, for the top of a report. */
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { sumBytes } from '../../inspect/space/rows.ts';
import type { Figures, SpaceFigures } from './figures.ts';
import { type Content, type Markup, markup, sizeData } from './markup.ts';
import type { Redaction } from './redaction.ts';
import { countedBytes, countedParts, isNearlyFull, quotaShareText } from './quota.ts';

/** Share of the file from which one key is remarkable in any database, and from which it explains a full one. */
const KEY_SHARE_MIN = { remarkable: 0.5, full: 0.25 };
/** Page overhead alone stays below this share. */
const OTHER_SHARE_MIN = 0.75;

/** A compaction that leaves this share of a full database does not help for long. */
const REMAINING_SHARE_MIN = 0.8;

/** Returns nothing for a database that is far from its quota, unless one key takes most of it. */
export function explainState({ verified, space, quota }: Figures, redaction: Redaction): Content {
  if (typeof space !== 'object') return false;
  const hasAlarm = verified.facts.alarms?.includes('NOSPACE') ?? false;
  if (hasAlarm || !isNearlyFull(space, quota)) return explainSpace(space, { isFull: hasAlarm }, redaction);
  const share = `${quotaShareText(space, quota)} of ${quota.isAssumed ? "etcd's default" : 'its'} quota`;
  return markup`The database has reached ${share}. ${explainSpace(space, { isFull: true }, redaction)}`;
}

function explainSpace(space: SpaceFigures, { isFull }: { isFull: boolean }, redaction: Redaction): Content {
  const { total, rows } = space;
  const [largest] = space.largest;
  const parts = countedParts(space);
  const sizeBytes = countedBytes(space);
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
  const [defragmented, compacted] = [forecast.defragmented.etcds, forecast.compacted.etcds];
  const helps = humanizeBytes(compacted) !== humanizeBytes(defragmented);
  return markup`A defragmentation would leave ${sizeData(defragmented)}${helps && markup`, or ${sizeData(compacted)} after a compaction`}.`;
}
