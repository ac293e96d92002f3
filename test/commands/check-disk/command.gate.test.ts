import { test } from 'node:test';
import { checkDiskCommand } from '../../../src/commands/check-disk/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const TESTS = flagEffectTests(checkDiskCommand, {
  duration: 'commands/check-disk/check-disk.test.ts',
  'allow-running': 'commands/check-disk/check-disk.test.ts',
});
for (const [title, run] of TESTS) test(title, run);
