/** Formats the report of a backup saved from a data directory: applied, rejected and skipped WAL entries. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { describeAssumption } from '../../recovery/recover-summary.ts';
import type { SaveReport } from './save.ts';
import { BASE_NAMES } from '../../replay/member-replay.ts';
import { labeledLine as line, tookLine, wrapped } from '../../ui/print/text.ts';

/** Maximum number of rejected requests printed. The rest are only counted. */
const SHOWN_REJECTIONS = 10;

const BASES = { ...BASE_NAMES, backup: 'a backup', 'salvaged records': 'the salvaged records' };

/** Returns the text report. */
export function saveText(report: SaveReport, { isVerbose }: { isVerbose: boolean }): string {
  const { from, to, lastIndex, rejected } = report;
  let text = wrapped('', `saved ${report.path} as ${report.output}: ${report.summary}`, 2);
  for (const warning of report.warnings) text += line('warning', warning);
  text += line('base', `${BASES[report.base]}, at entry ${from}, revision ${report.revisionBefore}`);
  text += line(
    'WAL',
    to > from
      ? `entries ${from + 1} to ${to}${isVerbose ? `: ${requestsText(report)}` : ''}`
      : 'nothing to add',
  );
  for (const { index, what, reason } of rejected.slice(0, SHOWN_REJECTIONS))
    text += line('no effect', `entry ${index} (${what}) failed in the cluster too: ${reason}`);
  if (rejected.length > SHOWN_REJECTIONS) text += line('', `and ${rejected.length - SHOWN_REJECTIONS} more`);
  if (lastIndex > to) {
    const why = 'the WAL does not show that they were committed';
    text += line('left out', `entries ${to + 1} to ${lastIndex}: ${why}`);
  }
  for (const sentence of describeAssumption(report)) text += line('assumed', sentence);
  const digest = Buffer.from(report.sha256).toString('hex');
  text += line('backup', `revision ${report.revision}, ${humanizeBytes(report.sizeBytes)}`);
  text += line('SHA-256', digest);
  return text + tookLine(report.tookMs);
}

function requestsText({ counts }: SaveReport): string {
  return [...counts].map(([what, count]) => `${count} ${what}`).join(', ');
}
