/** The text, the rows and the metrics of `backup ls`. */
import { basename } from 'node:path';
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { formatTime } from '../../base/text/time.ts';
import { BACKUP_MARKS } from '../../backups/name.ts';
import { checkGauge } from '../../ui/print/check-gauges.ts';
import { type Gauge, type GaugeSample, toSeconds } from '../../ui/print/metrics.ts';
import { inColumns, labeledLine, stepLines } from '../../ui/print/text.ts';
import { type ReportEntry, toRow } from '../../ui/report-entry.ts';
import type { BackupLsResult } from './list.ts';
import type { ListedGap, ListedPieces, ListedWindow } from './listed-pieces.ts';
import type { ListedSeries, ListedSeriesBackup } from './listed-series.ts';
import type { KeepReason } from '../../backups/retention.ts';

const REASON_TEXTS: Record<KeepReason, string> = {
  newest: 'newest',
  last: 'last',
  daily: 'daily',
  weekly: 'weekly',
  monthly: 'monthly',
  'included-files': 'has the included files',
  fall: 'revision or key count fell',
  'last-of-cluster': 'last with its cluster id',
  'other-cluster': 'two clusters may share the source',
  'first-marked': 'first of the failed runs',
  'newest-is-marked': 'the last run failed',
  future: 'dated in the future',
  'other-rules': 'other rules',
  'no-source': 'of an earlier release',
  'no-rule': 'no rule',
};

const GAP_TEXTS: Record<ListedGap['reason'], string> = {
  lost: 'a piece is missing or altered',
  undated: 'stored late, so pass a revision',
  break: 'the job did not follow',
};

/** Number of the newest windows and gaps in the text. */
const SPANS_SHOWN = 9;
/** Number of similar rows from which only the first and the last are shown. */
const FOLDED_ROWS_MIN = 6;

interface ListStyle {
  /** Whether to add the column with the decision of the rules. */
  showsRetention: boolean;
  /** The only source that was listed. */
  source: string | undefined;
}

export function listText(result: BackupLsResult, { showsRetention, source }: ListStyle): string {
  const { destination, series, pieces, otherCount } = result;
  const blocks = series.map((listed) => seriesText(listed, showsRetention, pieces?.windows));
  if (pieces) blocks.push(piecesText(pieces, showsRetention));
  const ofSource = source === undefined ? '' : ` from source ${source}`;
  if (series.length === 0) blocks.push(`${escapeControls(`${destination}: no backups${ofSource}`)}\n`);
  if (otherCount > 0)
    blocks.push(
      stepLines(
        `Not listed: ${plural(otherCount, 'entry', 'entries')} that etcdkit backup did not write. To check all files`,
        sh`etcdkit verify ${argument(destination)} --summary`,
      ),
    );
  return blocks.join('\n');
}

function piecesText(pieces: ListedPieces, showsRetention: boolean): string {
  const { pieceCount, sizeBytes, expiredCount, windows, gaps } = pieces;
  const totals = [plural(pieceCount, 'piece'), humanizeBytes(sizeBytes)];
  if (showsRetention) totals.push(`${expiredCount} to prune`);
  const spans = [...windows, ...gaps].sort((a, b) => Date.parse(a.startAt) - Date.parse(b.startAt));
  const earlierCount = spans.length - SPANS_SHOWN;
  return [
    `${totals.join(', ')}\n`,
    earlierCount > 0 ? labeledLine('earlier', `${earlierCount} more; see --json`) : '',
    ...spans.slice(-SPANS_SHOWN).map(spanLine),
    windows.length === 0 ? labeledLine('window', 'none, so no time can be passed to --until') : '',
  ].join('');
}

/** The times are rounded inwards to seconds, so that both ends of a window can be restored. */
function spanLine(span: ListedWindow | ListedGap): string {
  const exact = [Date.parse(span.startAt), Date.parse(span.endAt)] as const;
  const rounded = [Math.ceil(exact[0] / 1000) * 1000, Math.floor(exact[1] / 1000) * 1000] as const;
  const period = (rounded[0] <= rounded[1] ? rounded : exact).map(formatTime).join(' to ');
  return 'reason' in span
    ? labeledLine('gap', `${period}: ${GAP_TEXTS[span.reason]}`)
    : labeledLine('window', period);
}

/** A backup within one of the `windows` needs no name, so a long run of those is folded. */
export function seriesText(
  { clusterId, source, backups }: ListedSeries,
  showsRetention: boolean,
  windows: readonly ListedWindow[] = [],
): string {
  const totalBytes = backups.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0);
  const expiredCount = backups.filter(({ keptFor }) => keptFor.length === 0).length;
  const title = `cluster ${clusterId} from ${source ?? 'an earlier release'}`;
  const totals = [plural(backups.length, 'backup'), humanizeBytes(totalBytes)];
  if (showsRetention) totals.push(`${expiredCount} to prune`);
  const header = [
    'TIME (UTC)',
    'REVISION',
    'KEYS',
    'SIZE',
    'STATE',
    ...(showsRetention ? ['RETENTION'] : []),
    'FILE',
  ];
  const toCells = (backup: ListedSeriesBackup): string[] => [
    backup.takenAt.slice(0, 19).replace('T', ' '),
    String(backup.revision),
    String(backup.keyCount),
    backup.sizeBytes === null ? '?' : humanizeBytes(backup.sizeBytes),
    backup.state,
    ...(showsRetention ? [retentionText(backup)] : []),
    basename(backup.path),
  ];
  const rows = groupSimilar(backups, windows, showsRetention).flatMap((run) => {
    if (run.length < FOLDED_ROWS_MIN) return run.map(toCells);
    const folded = header.map((_, column) => (column === 0 ? `… ${run.length - 2} more` : ''));
    return [toCells(run[0]!), folded, toCells(run.at(-1)!)];
  });
  return `${title}: ${totals.join(', ')}\n${inColumns([header, ...rows])}`;
}

/** Groups the adjacent good backups of one window, unless their retention is shown and differs. */
function groupSimilar(
  backups: readonly ListedSeriesBackup[],
  windows: readonly ListedWindow[],
  showsRetention: boolean,
): ListedSeriesBackup[][] {
  const classify = (backup: ListedSeriesBackup): string => {
    const at = windows.findIndex(
      ({ startAt, endAt }) => startAt <= backup.takenAt && backup.takenAt <= endAt,
    );
    if (at < 0 || backup.state !== 'good') return backup.path;
    return `${at} ${showsRetention ? retentionText(backup) : ''}`;
  };
  const runs: ListedSeriesBackup[][] = [];
  for (const [at, backup] of backups.entries()) {
    if (at === 0 || classify(backups[at - 1]!) !== classify(backup)) runs.push([]);
    runs.at(-1)!.push(backup);
  }
  return runs;
}

function retentionText({ keptFor }: ListedSeriesBackup): string {
  if (keptFor.length === 0) return 'PRUNE';
  return `keep: ${keptFor.map((reason) => REASON_TEXTS[reason]).join(', ')}`;
}

/** Returns one row for each backup. */
export const listEntries = ({ series }: BackupLsResult): ReportEntry[] =>
  series.flatMap(({ source, backups }) => backups.map((backup) => toRow({ source, ...backup })));

function hasPassed({ newestBackup, tooOld, alteredPaths, uncheckedPaths, pieces }: BackupLsResult): boolean {
  const faultCount = alteredPaths.length + uncheckedPaths.length + (pieces?.losses.length ?? 0);
  return newestBackup !== null && !tooOld && faultCount === 0;
}

/** `result` is undefined if the destination cannot be listed. The label `check` keeps the samples apart from those of `verify`. */
export function listGauges(result: BackupLsResult | undefined, maxAgeMs: number | undefined): Gauge[] {
  const { series = [], newestBackup: newest, pieces } = result ?? {};
  const window = pieces?.windows.at(-1);
  const backups = series.flatMap((listed) => listed.backups);
  const sample = (value: number | boolean | null | undefined, labels = {}): GaugeSample[] =>
    value === undefined || value === null ? [] : [[{ check: 'ls', ...labels }, Number(value)]];
  return [
    checkGauge(
      'etcdkit_backups',
      BACKUP_MARKS.flatMap((state) =>
        sample(backups.filter((backup) => backup.state === state).length, { state }),
      ),
    ),
    checkGauge('etcdkit_backup_newest_good_timestamp_seconds', sample(toSeconds(newest?.takenAt ?? null))),
    checkGauge('etcdkit_backup_newest_good_size_bytes', sample(newest?.sizeBytes)),
    checkGauge('etcdkit_backup_newest_good_revision', sample(newest?.revision)),
    [
      'etcdkit_backup_series_newest_timestamp_seconds',
      'Time of the newest good backup of each series, or 0.',
      series.flatMap(({ clusterId: cluster, source, newestBackup: own }) =>
        source === null ? [] : sample(toSeconds(own?.takenAt ?? null), { cluster, source }),
      ),
    ],
    [
      'etcdkit_backup_window_start_timestamp_seconds',
      'Start of the last period in which any moment can be restored, or 0.',
      sample(pieces && toSeconds(window?.startAt ?? null)),
    ],
    [
      'etcdkit_backup_window_end_timestamp_seconds',
      'End of that period, or 0.',
      sample(pieces && toSeconds(window?.endAt ?? null)),
    ],
    [
      'etcdkit_backup_piece_losses',
      'Number of places with missing or altered pieces.',
      sample(pieces?.losses.length),
    ],
    checkGauge('etcdkit_backup_max_age_seconds', sample(maxAgeMs && maxAgeMs / 1000)),
    checkGauge('etcdkit_backup_check_success', sample(result !== undefined && hasPassed(result))),
    checkGauge('etcdkit_backup_check_timestamp_seconds', sample(Math.floor(Date.now() / 1000))),
  ];
}
