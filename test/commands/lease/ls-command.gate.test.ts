import { test } from 'node:test';
import { leaseLs, leaseLsCommand } from '../../../src/commands/lease/ls-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(leaseLsCommand, {
  'wal-dir': ['lease ls data', '--wal-dir missing', /^exit 0$/m],
  keys: ['lease ls backup.db', '--keys', /key count +keys/i],
  compat: ['lease ls backup.db --json', '--compat 3.6', /"ID":\d+,"grantedTTL"/],
});
for (const [title, run] of TESTS) test(title, run);

test('leaseLs returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(leaseLs(path, { keys: true }), ['lease', 'ls', path, '--keys']);
});
