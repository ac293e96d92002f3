import { test } from 'node:test';
import { compareCommand } from '../../../src/commands/compare/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const TESTS = flagEffectTests(compareCommand, {
  quiet: ['compare data backup.db', '--quiet', /^Keep/m],
});
for (const [title, run] of TESTS) test(title, run);
