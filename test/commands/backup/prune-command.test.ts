import { test } from 'node:test';
import { backupPruneCommand } from '../../../src/commands/backup/prune-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addOldBackups } from './job.ts';

const LINE = 'backup prune backups --dry-run';

const TESTS = flagEffectTests(
  backupPruneCommand,
  {
    keep: [LINE, '--keep 2', /, 1 to prune$/m],
    'keep-daily': [LINE, '--keep-daily 2', /, 1 to prune$/m],
    'keep-weekly': [LINE, '--keep-weekly 2', /, 1 to prune$/m],
    'keep-monthly': [LINE, '--keep-monthly 2', /, 1 to prune$/m],
    source: [`${LINE} --keep 2`, '--source other', /no backup from source other/],
    'dry-run': ['backup prune backups --keep 2 --yes', '--dry-run', /nothing was removed/],
    yes: ['backup prune backups --keep 2', '--yes', /removed 1 backup/],
  },
  { prepare: (directory) => addOldBackups(directory) },
);
for (const [title, run] of TESTS) test(title, run);
