/** The text of `migrate`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { labeledLines, tookLine } from '../../ui/print/text.ts';
import type { MigrateResult } from './migrate.ts';

export function migrateText(result: MigrateResult): string {
  const { database, from, to, changed, fixes, warnings, notes, dryRun } = result;
  const path = escapeControls(database);
  const done = dryRun ? 'would migrate' : 'migrated';
  return (
    `${changed ? `${done} ${path} from ${from} to ${to}` : `${path} is already at ${to} and was not changed`}\n` +
    labeledLines('fix', fixes) +
    labeledLines('WARNING', warnings) +
    labeledLines('note', notes) +
    tookLine(result.tookMs)
  );
}
