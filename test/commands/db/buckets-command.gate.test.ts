import { test } from 'node:test';
import { dbBuckets } from '../../../src/commands/db/buckets-command.ts';
import { fixture } from '../../support/fixtures.ts';
import { assertSameJson } from '../../support/same-json.ts';

test('dbBuckets returns the JSON of the command', async () => {
  const path = fixture('snap/snap-3.6.db');
  await assertSameJson(dbBuckets(path), ['db', 'buckets', path]);
});
