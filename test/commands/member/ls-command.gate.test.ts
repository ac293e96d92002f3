import { test } from 'node:test';
import { memberLs, memberLsCommand } from '../../../src/commands/member/ls-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(memberLsCommand, {
  'wal-dir': ['member ls data', '--wal-dir missing', /^exit 0$/m],
  compat: ['member ls backup.db --json', '--compat 3.6', /"ID":\d+,.*"peerURLs"/],
});
for (const [title, run] of TESTS) test(title, run);

test('memberLs returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(memberLs(path), ['member', 'ls', path]);
});
