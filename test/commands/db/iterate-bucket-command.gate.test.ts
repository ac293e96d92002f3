import { test } from 'node:test';
import { dbIterateBucket, dbIterateBucketCommand } from '../../../src/commands/db/iterate-bucket-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(dbIterateBucketCommand, {
  limit: ['db iterate-bucket backup.db key', '--limit 1', /^key=.*\nkey=/m],
  decode: ['db iterate-bucket backup.db key', '--decode', /^rev=/m],
});
for (const [title, run] of TESTS) test(title, run);

test('dbIterateBucket returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(dbIterateBucket(path, 'key', { decode: true }), [
    'db',
    'iterate-bucket',
    path,
    'key',
    '--decode',
  ]);
});
