import { test } from 'node:test';
import { authLs, authLsCommand } from '../../../src/commands/auth/ls-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(authLsCommand, {
  'wal-dir': ['auth ls data', '--wal-dir missing', /^exit 0$/m],
  'show-secrets': ['auth ls backup.db', '--show-secrets', /^Password: /m],
  compat: ['auth ls backup.db --json', '--compat 3.6', /"keyPermission"/],
});
for (const [title, run] of TESTS) test(title, run);

test('authLs returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(authLs(path), ['auth', 'ls', path]);
});
