import { test } from 'node:test';
import { checkV2storeCommand } from '../../../src/commands/check-v2store/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const TESTS = flagEffectTests(checkV2storeCommand, {
  'wal-dir': ['check v2store data', '--wal-dir absent', /^exit 0/],
  quiet: ['check v2store data', '--quiet', /^No custom/m],
});
for (const [title, run] of TESTS) test(title, run);
