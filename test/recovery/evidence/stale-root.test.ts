import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { text } from '../../store/database-builder.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

test('does not take the last commit of a restore for a stale root page', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3));
  await member.commit();
  for (const name of ['consistent_index', 'term']) member.backend.put('meta', text(name), encodeIndex(1));
  const { warnings } = await recover([await member.directory()], {}, plainContext());
  assert.doesNotMatch(warnings.join(), /previous commit/);
});
