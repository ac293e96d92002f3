import { test } from 'node:test';
import { walLs, walLsCommand } from '../../../src/commands/wal/ls-command.ts';
import { memberDir } from '../../support/fixtures.ts';
import { flagEffectTests, keepsAnswer } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(walLsCommand, {
  'wal-dir': ['wal ls data', '--wal-dir missing', /^exit 0$/m],
  quiet: keepsAnswer('wal ls data'),
});
for (const [title, run] of TESTS) test(title, run);

test('walLs returns the JSON of the command', async () => {
  const path = memberDir('3.6');
  await assertSameJson(walLs(path), ['wal', 'ls', path]);
});
