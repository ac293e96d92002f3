import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareOldData } from '../../../src/commands/member/rescue-check.ts';
import { plainContext } from '../../../src/context.ts';
import { put } from '../../store/apply/state-machine.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';

const SOURCE = { clusterId: 'c2', members: [], term: 2, index: 3, revision: 2, hostname: 'h2', paths: [] };

test('keys of another history refuse a rescue, and give a warning for a backup', async (t) => {
  const member = await SimulatedMember.start(t);
  const compare = async (isRescue: boolean): Promise<string[]> =>
    compareOldData(
      { dataDir: await member.directory() },
      { source: { ...SOURCE, isRescue }, refusal: { start: '', override: '' } },
      plainContext(),
    );
  assert.deepEqual(await compare(true), []);
  member.apply(put('a'));
  await assert.rejects(compare(true), { code: 'member.refused' });
  assert.match((await compare(false)).join(), /another history .* they are given up/);
});
