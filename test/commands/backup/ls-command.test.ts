import { test } from 'node:test';
import { backupLsCommand } from '../../../src/commands/backup/ls-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addOldBackups } from './job.ts';

const LINE = 'backup ls backups';

const storedUnder = (rules: string) => (directory: string) => addOldBackups(directory, rules);

const TESTS = flagEffectTests(
  backupLsCommand,
  {
    keep: [LINE, '--keep 2', /, 1 to prune$/m, storedUnder('n2')],
    'keep-daily': [LINE, '--keep-daily 2', /, 1 to prune$/m, storedUnder('d2')],
    'keep-weekly': [LINE, '--keep-weekly 2', /, 1 to prune$/m, storedUnder('w2')],
    'keep-monthly': [LINE, '--keep-monthly 2', /, 1 to prune$/m, storedUnder('m2')],
    source: [LINE, '--source other', /no backups from source other/],
    check: [`${LINE} --json`, '--check', /"compared":"digest"/],
    'max-age': [LINE, '--max-age 1h', /^exit 0/],
    output: [`${LINE} -w prometheus`, '-o ls.prom', /^file ls\.prom$/m],
  },
  { prepare: (directory) => addOldBackups(directory) },
);
for (const [title, run] of TESTS) test(title, run);
