import { test } from 'node:test';
import { backupLsCommand } from '../../../src/commands/backup/ls-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const TESTS = flagEffectTests(backupLsCommand, {
  keep: 'commands/backup/list.test.ts',
  'keep-daily': 'commands/backup/list.test.ts',
  'keep-weekly': 'commands/backup/list.test.ts',
  'keep-monthly': 'commands/backup/list.test.ts',
  source: 'commands/backup/list.test.ts',
  'max-age': 'commands/backup/list.test.ts',
  output: 'commands/backup/list.test.ts',
});
for (const [title, run] of TESTS) test(title, run);
