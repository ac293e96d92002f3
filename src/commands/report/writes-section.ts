/** The section of a report on the writes since the last compaction. */
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import type { SpaceFigures } from './figures.ts';
import { collapsed, countData, htmlTable, type Markup, markup, sizeData } from './markup.ts';
import type { WriteBin } from './writes.ts';

const BYTES_BASE = 112;
const DELETES_BASE = 172;

export function writesSection({ writes: { axis, bins, undatedCount } }: SpaceFigures): Markup {
  const [first, last] = [bins[0], bins.at(-1)];
  if (!first || !last)
    return markup`<p class="note">No readable write is newer than the last compaction.</p>`;
  const isTime = axis === 'time';
  const pointText = (position: number): string => (isTime ? timeText(position) : `revision ${position}`);
  const rangeText = ({ from, to }: WriteBin): string => {
    if (isTime) return timeText(from);
    return from === to ? String(from) : `${from}–${to}`;
  };
  const step = 100 / bins.length;
  const series = (type: string, base: number, height: number, of: (bin: WriteBin) => number): Markup => {
    const most = Math.max(...bins.map(of));
    const show = type === 'leaf' ? humanizeBytes : (count: number) => plural(count, 'deletion');
    const bars = bins.map((bin, i) => {
      const size = Math.max(1, (height * of(bin)) / most);
      return (
        of(bin) > 0 &&
        markup`<rect class="${type}" x="${i * step}%" y="${base - size}" width="${step * 0.85}%" height="${size}"><title>from ${pointText(bin.from)}: ${show(of(bin))}</title></rect>`
      );
    });
    const peak = bins.find((bin) => of(bin) === most)!;
    return markup`<text y="${base - height - 6}">${type === 'leaf' ? 'Bytes written' : 'Deleted keys'}</text>
      <text x="100%" y="${base - height - 6}" text-anchor="end">${most === 0 ? 'none' : `most: ${show(most)} from ${pointText(peak.from)}`}</text>
      ${bars}<line class="axis" x2="100%" y1="${base}" y2="${base}"/>`;
  };
  const rows = bins.map((bin) => [
    rangeText(bin),
    countData(bin.putCount),
    countData(bin.deleteCount),
    sizeData(bin.bytes),
  ]);
  const width = isTime
    ? plural((first.to - first.from) / 1000 + 1, 'second')
    : plural(first.to - first.from + 1, 'revision');
  return markup`<p class="note">Since the last compaction, ${width} in each bar.${isTime && ' The times are estimated from those in the Kubernetes objects.'}
    ${undatedCount > 0 && ` The last bar includes ${plural(undatedCount, 'write')} without a time, which can be much later.`}</p>
    <svg class="chart" height="${DELETES_BASE + 20}" role="img" aria-label="Writes by ${axis}">
    ${series('leaf', BYTES_BASE, 92, (bin) => bin.bytes)}
    ${series('branch', DELETES_BASE, 34, (bin) => bin.deleteCount)}
    <text y="${DELETES_BASE + 16}">${pointText(first.from)}</text>
    <text x="100%" y="${DELETES_BASE + 16}" text-anchor="end">${pointText(last.to)}</text></svg>
    ${collapsed('Table of the writes', htmlTable('write-bins', [isTime ? 'from' : 'revisions', 'puts', 'deletions', 'size'], rows))}`;
}
