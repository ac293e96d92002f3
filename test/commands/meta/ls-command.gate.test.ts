import { test } from 'node:test';
import { metaLs, metaLsCommand } from '../../../src/commands/meta/ls-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(metaLsCommand, {
  'wal-dir': ['meta ls data', '--wal-dir missing', /^exit 0$/m],
  compat: ['meta ls backup.db --json', '--compat 3.6', /"voters":\[\d/],
});
for (const [title, run] of TESTS) test(title, run);

test('metaLs returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(metaLs(path), ['meta', 'ls', path]);
});
