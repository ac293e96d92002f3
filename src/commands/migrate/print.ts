/** The text of `migrate`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { labeledLine, tookLine } from '../../ui/print/text.ts';
import type { MigrateReport } from './migrate.ts';

export function migrateText(report: MigrateReport): string {
  const { path, from, to, steps, fixes, remaining, notes, isDryRun } = report;
  const isChanged = steps.length > 0 || fixes.length > 0;
  const done = isDryRun ? 'would migrate' : 'migrated';
  return (
    `${isChanged ? `${done} ${escapeControls(path)} from ${from} to ${to}` : `${escapeControls(path)} is already at ${to} and was not changed`}\n` +
    fixes.map((fix) => labeledLine('fix', fix)).join('') +
    remaining.map((obstacle) => labeledLine('WARNING', `etcd ${to} will not start: ${obstacle}`)).join('') +
    notes.map((note) => labeledLine('note', note)).join('') +
    tookLine(report.tookMs)
  );
}
