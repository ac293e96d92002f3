/** Prints the result of `verify --recursive`: one row for each folder, and the totals. */
import { PIECES_FOLDER } from '../../backups/piece-name.ts';
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import { childPath } from '../../input/folder-entry.ts';
import type { CommandCall } from '../../ui/command.ts';
import { writeNotice, writeReport } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import type { Format } from '../../ui/print/printer.ts';
import { wrapped } from '../../ui/print/text.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import type { ReportEntry, ReportValue } from '../../ui/report-entry.ts';
import type { VerifiedFleet, VerifiedSeries } from './series-row.ts';

type Call = Pick<CommandCall, 'flags' | 'environment'>;

const VERDICT_WIDTH = 'UNCHECKED'.length;

const isShown = ({ flags }: Call, series: VerifiedSeries): boolean =>
  !flags.quiet || series.verdict !== 'good' || series.warnings.length > 0;

const verdictWords = ({ verdict }: VerifiedSeries): string => verdict.replace('-', ' ');

/** Prints one folder while the check runs, in the formats that allow it. */
export function printSeries(call: Call, format: Format | 'prometheus', series: VerifiedSeries): void {
  if (!isShown(call, series)) return;
  if (format === 'jsonl') writeReport(`${encodeJson(series as object as ReportValue)}\n`);
  if (format === 'simple') {
    const verdict = verdictWords(series).toUpperCase().padEnd(VERDICT_WIDTH);
    const start = `${verdict}  ${escapeControls(series.path)} `;
    const text = wrapped(start, ` ${describeSeries(series)}`, VERDICT_WIDTH + 2);
    writeVerdicts(call, { text, verdict: series.verdict });
  }
  for (const warning of series.warnings) writeNotice(`Warning: ${warning}`);
}

/** Returns the rows for `table` and `fields`. */
export function fleetEntries(call: Call, { series }: VerifiedFleet): ReportEntry[] {
  return series
    .filter((row) => isShown(call, row))
    .map((row) => [
      { field: 'verdict', column: 'verdict', value: row.verdict },
      { field: 'path', column: 'path', value: row.path },
      { field: 'detail', column: 'detail', value: describeSeries(row) },
    ]);
}

function describeSeries(series: VerifiedSeries): string {
  const { goodCount, failures, newestAt, revision, alarms } = series;
  const [worst] = failures;
  if (worst?.path === series.path && goodCount === 0) return worst.reason;
  const failed = failures.filter(({ path }) => path !== childPath(series.path, PIECES_FOLDER));
  const backups = plural(goodCount + failed.length, 'backup');
  const figures = [
    worst ? `${goodCount} of ${backups} good` : backups,
    newestAt === null ? [] : `newest ${timeText(newestAt)}`,
    worst && series.tooOld ? 'too old' : [],
    worst || revision === null ? [] : `revision ${revision}`,
    alarms.map((name) => `alarm ${name}`),
  ];
  return figures.flat().join(', ') + (worst ? `; ${worst.path}: ${worst.reason}` : '');
}

/** Returns the last line, such as `50 of 200 folders in shard 0/4: 49 good, 1 too old`. */
export function seriesCountLine({ shard, foundCount, series }: VerifiedFleet): string {
  const counts = new Map([['good', 0]]);
  for (const words of series.map(verdictWords)) counts.set(words, (counts.get(words) ?? 0) + 1);
  const found = plural(foundCount, 'folder');
  const subject = shard === null ? found : `${series.length} of ${found} in shard ${shard}`;
  return `${subject}: ${Array.from(counts, ([words, count]) => `${count} ${words}`).join(', ')}\n`;
}
