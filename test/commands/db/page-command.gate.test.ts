import { test } from 'node:test';
import { dbPage, dbPageCommand } from '../../../src/commands/db/page-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(dbPageCommand, {
  all: ['db page backup.db', '--all', /^Page ID: +1$/m],
  explain: ['db page backup.db 0', '--explain', /^page 0: meta/m],
  'format-value': ['db page backup.db 5', '--format-value redacted', /<redacted len/],
});
for (const [title, run] of TESTS) test(title, run);

test('dbPage returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(dbPage(path, [0, 5], { explain: true }), ['db', 'page', path, '0', '5', '--explain']);
});
