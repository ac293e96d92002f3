import { test } from 'node:test';
import { alarmLsCommand } from '../../../src/commands/alarm/ls-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const TESTS = flagEffectTests(alarmLsCommand, {
  'wal-dir': ['alarm ls data', '--wal-dir missing', /^exit 0$/m],
});
for (const [title, run] of TESTS) test(title, run);
