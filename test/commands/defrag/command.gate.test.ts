import { test } from 'node:test';
import { defragCommand } from '../../../src/commands/defrag/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { withoutFlock } from '../../support/shared-effects.ts';

const TESTS = flagEffectTests(defragCommand, {
  output: ['defrag backup.db', '-o small.db', /^file small\.db$/m],
  'in-place': ['defrag backup.db', '--in-place', /^defragmented backup\.db$/m],
  'dry-run': ['defrag backup.db -o small.db', '--dry-run', /^file small\.db$/m],
  'no-lock': ['defrag data', '--no-lock', /^exit 0/, withoutFlock],
  quiet: ['defrag data', '--quiet', /^defragmented/m],
});
for (const [title, run] of TESTS) test(title, run);
