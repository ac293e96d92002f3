import { test } from 'node:test';
import { backupLsCommand } from '../../../src/commands/backup/ls-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addOldBackups } from './job.ts';

const LINE = 'backup ls backups';

const TESTS = flagEffectTests(
  backupLsCommand,
  {
    keep: [LINE, '--keep 2', /, 1 to prune$/m],
    'keep-daily': [LINE, '--keep-daily 2', /, 1 to prune$/m],
    'keep-weekly': [LINE, '--keep-weekly 2', /, 1 to prune$/m],
    'keep-monthly': [LINE, '--keep-monthly 2', /, 1 to prune$/m],
    source: [LINE, '--source other', /no backups from source other/],
    'max-age': [LINE, '--max-age 1h', /^exit 0/],
    output: [`${LINE} -w prometheus`, '-o ls.prom', /^file ls\.prom$/m],
  },
  { prepare: addOldBackups },
);
for (const [title, run] of TESTS) test(title, run);
