/** The `backup prune` command. */
import { plural } from '../../base/text/humanize.ts';
import { askToContinue } from '../../ui/confirm.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { labeledLine, wrapped } from '../../ui/print/text.ts';
import { seriesText } from './print-list.ts';
import { oldVersionsLine } from './print.ts';
import type { BackupPrunePlan, BackupPruneResult } from './prune.ts';
import { RETENTION_FLAGS } from './retention-flags.ts';

export const backupPruneCommand = defineOperation({
  name: 'backup prune',
  summary: 'Remove old backups of one source, whatever rules they were stored under',
  detail: [
    'A run of backup prunes only what was stored under its own rules. This command applies the --keep flags to all backups of the source, also to those of other jobs and of earlier releases. It shows the plan, and asks.',
    'The pinned backups stay, such as the one before a loss of data. To remove one, name it.',
    'The pieces of --follow stay as far back as the backups of --keep.',
    'For the backups of a release before 0.3.0, the source is the cluster id.',
  ],
  operands: {
    usage: '<destination> [<backup>...]',
    min: 1,
    max: Infinity,
    isNotInput: true,
    upstream: 'own',
  },
  flags: {
    ...RETENTION_FLAGS,
    source: { kind: 'text', text: 'Prune the backups of this source (default: the only one)' },
    names: { kind: 'list', text: 'Backups to remove, whatever keeps them', position: 1 },
    'dry-run': { kind: 'boolean', text: 'Show the plan, but remove nothing' },
    yes: { kind: 'boolean', text: 'Do not ask before the first removal' },
  },
  unusedFlags: ['identity'],
  examples: [
    ['backup prune /var/backups/etcd --keep-daily 14 --keep-monthly 12', 'apply new rules to all backups'],
    ['backup prune s3://backups/etcd --source prod --keep 3 --dry-run', 'show the plan'],
  ],
  callbacks: ['onPlan', 'onConfirm'],
  load: async () => (await import('./prune.ts')).backupPrune,
  text: resultText,
  async run(call, { perform, print }) {
    const { flags } = call;
    const { signal } = await call.context();
    const result = await perform({
      onPlan(plan) {
        if (!flags.yes || !flags.quiet) writeError(planText(plan));
      },
      async onConfirm() {
        await askToContinue(signal);
        return true;
      },
    });
    return print(result);
  },
});

/**
 * Removes old backups of one source from a directory or an `s3://` prefix. It needs the option `yes` or `onConfirm`, and
 * never prompts. Throws `declined`, `backup.choice`, and `io.` and `s3.` errors.
 */
export const backupPrune = backupPruneCommand.call;

function planText({ series, expiredPieceCount, warnings }: BackupPrunePlan): string {
  const tables = series.map((listed) => seriesText(listed, true));
  if (expiredPieceCount > 0) tables.push(`${plural(expiredPieceCount, 'piece')} to prune\n`);
  return [...tables, ...warnings.map((warning) => wrapped('Warning: ', warning, 2))].join('');
}

function resultText(result: BackupPruneResult): string {
  const { series, prunedPaths, expiredPieceCount, hasOldVersions, dryRun } = result;
  if (dryRun || prunedPaths.length + expiredPieceCount === 0)
    return `${planText(result)}${dryRun ? 'dry run: ' : ''}nothing was removed\n`;
  const keptCount = series.flatMap(({ backups }) => backups).length - prunedPaths.length;
  const pieces = expiredPieceCount > 0 ? ` and ${plural(expiredPieceCount, 'piece')}` : '';
  return [
    `removed ${plural(prunedPaths.length, 'backup')}${pieces}\n`,
    hasOldVersions ? oldVersionsLine() : '',
    labeledLine('kept', plural(keptCount, 'backup')),
  ].join('');
}
